package console

import (
	"bytes"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/partstore/partstore/internal/test/testnodes"
)

const uploadPartSize = 16 << 20

// localFile writes a file, with the directories above it.
func (b *browser) localFile(path string, content io.Reader) string {
	b.t.Helper()
	b.must(os.MkdirAll(filepath.Dir(path), 0o755))
	f, err := os.Create(path)
	b.must(err)
	_, err = io.Copy(f, content)
	b.must(err)
	b.must(f.Close())
	return path
}

func (b *browser) randomFile(name string, size int64) string {
	b.t.Helper()
	return b.localFile(filepath.Join(b.t.TempDir(), name), io.LimitReader(rand.NewChaCha8(sha256.Sum256([]byte(name))), size))
}

// blockParts makes the browser's requests for these parts fail until the next call. The console retries them,
// so the upload cannot finish, and with three blocked parts it gets no further.
func (b *browser) blockParts(numbers ...int) {
	patterns := []string{}
	for _, n := range numbers {
		patterns = append(patterns, fmt.Sprintf("*partNumber=%d", n))
	}
	b.call("Network.setBlockedURLs", object{"urls": patterns}, nil)
}

// partsRequested returns the numbers of the parts that the browser has tried to send since its nth request.
func (b *browser) partsRequested(n int) (numbers []int) {
	for _, address := range b.requests[n:] {
		u, err := url.Parse(address)
		b.must(err)
		if number, err := strconv.Atoi(u.Query().Get("partNumber")); err == nil {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// uploadTarget looks at the bucket "files" through the S3 API, to see what the console has stored.
type uploadTarget struct {
	b      *browser
	client testnodes.S3
	prefix string // of the multipart uploads that belong to the test
}

func (u uploadTarget) do(method, target string, header ...string) response {
	u.b.t.Helper()
	r, err := u.client.OK(u.b.t.Context(), method, target, "", header...)
	u.b.must(err)
	return r
}

type uploadListing struct {
	Keys      []string `xml:"Contents>Key"`
	UploadIDs []string `xml:"Upload>UploadId"`
	Parts     []int    `xml:"Part>PartNumber"`
}

func (u uploadTarget) list(target string) (l uploadListing) {
	u.b.t.Helper()
	u.b.must(xml.Unmarshal([]byte(u.do("GET", target).Body), &l))
	return l
}

func (u uploadTarget) openUploads() []string {
	return u.list("/files?uploads&prefix=" + u.prefix).UploadIDs
}

func (u uploadTarget) awaitNoUploads() {
	u.b.t.Helper()
	u.b.until(func() bool { return len(u.openUploads()) == 0 }, func() string { return "a multipart upload is still open" })
}

// awaitParts waits until the one open upload has at least n parts, and returns its ID and their numbers.
func (u uploadTarget) awaitParts(key string, n int) (id string, parts []int) {
	u.b.t.Helper()
	u.b.until(func() bool {
		u.b.eval("0") // reads the browser's events
		ids := u.openUploads()
		if len(ids) == 1 {
			id, parts = ids[0], u.list(objectPath("files", key)+"?uploadId="+ids[0]).Parts
		}
		return len(parts) >= n
	}, func() string { return fmt.Sprintf("%s has parts %v, want %d", key, parts, n) })
	return id, parts
}

// expectFile checks that an object has the bytes of a file.
func (u uploadTarget) expectFile(key, path string) {
	u.b.t.Helper()
	f, err := os.Open(path)
	u.b.must(err)
	defer f.Close()
	got, want := sha256.New(), sha256.New()
	_, err = io.Copy(want, f)
	u.b.must(err)
	size, err := strconv.Atoi(u.do("HEAD", objectPath("files", key)).Header.Get("Content-Length"))
	u.b.must(err)
	for at := 0; at < size; at += uploadPartSize { // the whole object may not fit in memory
		io.WriteString(got, u.do("GET", objectPath("files", key), "Range", fmt.Sprintf("bytes=%d-%d", at, at+uploadPartSize-1)).Body)
	}
	if !bytes.Equal(got.Sum(nil), want.Sum(nil)) {
		u.b.t.Errorf("the object %q differs from %s", key, path)
	}
}
