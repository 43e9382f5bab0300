package apitest

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/object"
)

const (
	splitSize  = 100_000 // not a multiple of the blocks of encryption
	maxPutSize = 5 * splitSize
)

// splitLab serves "mybucket" with small parts and a small MaxPutSize.
type splitLab struct{ *stubLab }

func newSplitLab(t *testing.T, v metadata.Version, bucketHeaders ...string) splitLab {
	t.Parallel()
	l := &stubLab{server: &server{T: t}, registry: metadatatest.New(t, v), splitSize: splitSize}
	l.objects = l.newService()
	api := httptest.NewServer(s3.NewHandler(s3.Config{Registry: l.registry, Objects: l.objects, Keys: rootKey{}, MaxPutSize: maxPutSize}))
	t.Cleanup(api.Close)
	l.endpoint = api.URL
	l.must(call("PUT", "", "", bucketHeaders...), 200)
	return splitLab{l}
}

// counted returns text of a size in which no piece repeats.
func counted(size int) string {
	var b []byte
	for i := 0; len(b) < size; i++ {
		b = strconv.AppendInt(append(b, ' '), int64(i), 10)
	}
	return string(b[:size])
}

// streamed is a PUT in aws-chunked framing that does not state the length of its payload.
func streamed(key, payload, crc string) request {
	r := call("PUT", key, chunks(nil, "x-amz-checksum-crc32:"+crc, payload), "Content-Encoding: aws-chunked", "X-Amz-Trailer: x-amz-checksum-crc32")
	r.content = signature.UnsignedChunksTrailer
	return r
}

// has checks the bytes, the ETag and the number of stored parts of an object.
func (l splitLab) has(get request, payload string) answer {
	l.T.Helper()
	get.header = append(get.header, checksumMode)
	a := l.must(get, 200)
	if want := fmt.Sprintf(`"%x"`, md5.Sum([]byte(payload))); a.body != payload || a.header.Get("ETag") != want {
		l.T.Errorf("GET %s: %d bytes with the ETag %s, want %d with %s", get.target, len(a.body), a.header.Get("ETag"), len(payload), want)
	}
	if got, want := l.row(strings.TrimPrefix(get.target, "/mybucket/"), "").Parts, max(1, (len(payload)+splitSize-1)/splitSize); got != want {
		l.T.Errorf("%s has %d parts, want %d", get.target, got, want)
	}
	return a
}

// hidden returns the hidden uploads that have been idle since a time.
func (l splitLab) hidden(since time.Time) []metadata.UploadRef {
	l.T.Helper()
	idle, err := l.registry.IdleHiddenUploads(l.T.Context(), since)
	l.Must(err)
	return idle
}

func (l splitLab) wantNoUpload() {
	l.T.Helper()
	if left := l.hidden(time.Now().Add(time.Hour)); len(left) > 0 {
		l.T.Errorf("hidden uploads are left: %v", left)
	}
	if corrected, err := l.registry.Recount(l.T.Context()); corrected != 0 || err != nil {
		l.T.Errorf("Recount = %d, %v", corrected, err)
	}
}

func TestLargePutsAreSplit(t *testing.T) {
	l := newSplitLab(t, metadata.Known)
	get := call("GET", "/user/k", "")
	for _, size := range []int{splitSize - 1, splitSize, splitSize + 1, 2 * splitSize, 2*splitSize + 7, maxPutSize} {
		payload := counted(size)
		upload := signedForm("", time.Now().Add(time.Hour), map[string]string{"key": "user/k"})
		upload.body = strings.Replace(upload.body, "\npayload", "\n"+payload, 1)
		for _, tc := range []struct {
			put, get request
			sum      checksum.Algorithm
		}{
			{call("PUT", "/user/k", payload, withMD5(payload)...), get, checksum.CRC64NVME},
			{call("PUT", "/user/k", payload, "X-Amz-Checksum-Sha256: "+sumOf(checksum.SHA256, payload)).encrypted(), get, checksum.SHA256},
			{call("PUT", "/user/k", payload).withKey(ownKey, keyX), get.withKey(ownKey, keyX), checksum.CRC64NVME},
			{streamed("/user/k", payload, sumOf(checksum.CRC32, payload)), get, checksum.CRC32},
			{streamed("/user/k", payload, sumOf(checksum.CRC32, payload)).encrypted(), get, checksum.CRC32},
			{upload, get, checksum.CRC64NVME},
		} {
			l.must(call("DELETE", "/user/k", ""), 204)
			put := l.do(tc.put)
			got := l.has(tc.get, payload)
			if want := tc.sum.String() + " " + sumOf(tc.sum, payload) + " FULL_OBJECT"; got.sums() != want || put.header.Get("ETag") != got.header.Get("ETag") {
				t.Errorf("%d bytes with %q: checksum %q, want %q; the PUT returned the ETag %s", size, tc.put.header, got.sums(), want, put.header.Get("ETag"))
			}
			if encrypted := got.header.Get(encrypt) != ""; encrypted != slices.Contains(tc.put.header, encrypt+": AES256") {
				t.Errorf("%d bytes with %q: encrypted = %v", size, tc.put.header, encrypted)
			}
		}
	}
	l.wantNoUpload()
}

func TestLargePutInSignedChunks(t *testing.T) {
	l, payload := newSplitLab(t, metadata.Known), counted(2*splitSize+7)
	req, err := http.NewRequestWithContext(t.Context(), "PUT", l.endpoint+"/mybucket/k", nil)
	l.Must(err)
	req.Header.Set("X-Amz-Decoded-Content-Length", strconv.Itoa(len(payload)))
	chain := (signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "r"}).Sign(req, signature.SignedChunks, time.Now())
	req.Body = io.NopCloser(strings.NewReader(chunks(chain, "", payload[:splitSize+9], payload[splitSize+9:])))
	resp, err := client.Do(req)
	l.Must(err)
	l.Must(resp.Body.Close())
	l.has(call("GET", "/k", ""), payload)
}

func TestFailedLargePutsChangeNothing(t *testing.T) {
	l := newSplitLab(t, metadata.Known)
	payload, tooLarge := counted(3*splitSize), counted(maxPutSize+1)
	l.must(call("PUT", "/k", "old"), 200)
	otherHash := call("PUT", "/k", payload)
	otherHash.content = strings.Repeat("0", 64)
	l.refuses(otherHash, 400, "XAmzContentSHA256Mismatch")
	l.refuses(call("PUT", "/k", payload, withMD5("other")...), 400, "BadDigest")
	l.refuses(call("PUT", "/k", payload, "X-Amz-Checksum-Sha1: "+sumOf(checksum.SHA1, "other")).encrypted(), 400, "BadDigest")
	l.refuses(streamed("/k", payload, sumOf(checksum.CRC32, "other")), 400, "BadDigest")
	l.refuses(streamed("/k", tooLarge, sumOf(checksum.CRC32, tooLarge)), 400, "EntityTooLarge")
	l.refuses(call("PUT", "/k", tooLarge), 400, "EntityTooLarge")
	l.refuses(call("PUT", "/k", payload, "If-None-Match: *"), 412, "PreconditionFailed")
	l.has(call("GET", "/k", ""), "old")
	l.wantNoUpload()
}

// interrupted is a reader that calls a function and ends.
type interrupted func()

func (f interrupted) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// putAround puts three parts, and calls meanwhile when two of them are committed.
func (l splitLab) putAround(ctx context.Context, d object.Draft, meanwhile func()) error {
	payload := counted(3 * splitSize)
	const at = 2*splitSize + splitSize/2
	d.Bucket, d.Key, d.Attributes, d.MaxSize = "mybucket", cmp.Or(d.Key, "k"), object.Attributes{}, maxPutSize
	body := io.MultiReader(strings.NewReader(payload[:at]), interrupted(meanwhile), strings.NewReader(payload[at:]))
	_, err := l.objects.Put(ctx, d, object.Payload{Body: body, Size: int64(len(payload))})
	return err
}

func TestLargePutIsDecidedAtItsEnd(t *testing.T) {
	l := newSplitLab(t, metadata.Known)
	err := l.putAround(t.Context(), object.Draft{If: metadata.Condition{Kind: metadata.IfAbsent}}, func() {
		if seen := l.do(call("GET", "", "")).body + l.do(call("GET", "?uploads", "")).body; strings.Contains(seen, "<Key>") {
			t.Errorf("an unfinished PUT is listed: %s", seen)
		}
		l.do(call("PUT", "/k", "winner"))
	})
	if !errors.Is(err, metadata.ErrPrecondition) {
		t.Errorf("a PUT whose condition stopped holding: %v", err)
	}
	l.has(call("GET", "/k", ""), "winner")

	ctx, leave := context.WithCancel(t.Context())
	if err := l.putAround(ctx, object.Draft{}, leave); err == nil {
		t.Error("a PUT whose client left succeeded")
	}
	l.has(call("GET", "/k", ""), "winner")

	quota := &metadata.Quota{Bytes: 2 * splitSize}
	err = l.putAround(t.Context(), object.Draft{}, func() {
		_ = l.registry.ConfigureBucket(t.Context(), metadata.BucketChange{Bucket: "mybucket", Quota: quota}) // or the PUT succeeds
	})
	if !errors.Is(err, metadata.ErrQuotaExceeded) {
		t.Errorf("a PUT above a new quota: %v", err)
	}
	l.wantNoUpload()
}

func TestLargePutOfUnknownLengthStopsAtTheQuota(t *testing.T) {
	l := newSplitLab(t, metadata.Known)
	l.Must(l.registry.ConfigureBucket(t.Context(), metadata.BucketChange{Bucket: "mybucket", Quota: &metadata.Quota{Bytes: splitSize + 10}}))
	body := io.MultiReader(strings.NewReader(counted(3*splitSize)), iotest.ErrReader(errors.New("it was read far beyond the quota")))
	_, err := l.objects.Put(t.Context(), object.Draft{Bucket: "mybucket", Key: "k", Attributes: object.Attributes{}, MaxSize: maxPutSize}, object.Payload{Body: body, Size: -1})
	if !errors.Is(err, metadata.ErrQuotaExceeded) {
		t.Error(err)
	}
	l.wantNoUpload()
}

func TestPartsOfALargePutExpireWhenItsNodeRestarts(t *testing.T) {
	l, before := newSplitLab(t, metadata.Known), time.Now().Add(-time.Hour)
	var running, restarted []metadata.UploadRef
	err := l.putAround(t.Context(), object.Draft{}, func() {
		running, _ = l.registry.IdleHiddenUploads(t.Context(), before)
		_, _ = l.registry.StartNode(t.Context(), metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}})
		restarted, _ = l.registry.IdleHiddenUploads(t.Context(), before)
	})
	if err == nil || len(running) != 0 || len(restarted) != 1 {
		t.Errorf("Put = %v; idle before the restart: %v, and after it: %v", err, running, restarted)
	}
}

func TestLargePutsAndCopiesAreOrdinaryVersions(t *testing.T) {
	l, payload := newSplitLab(t, metadata.Known, "X-Amz-Bucket-Object-Lock-Enabled: true"), counted(2*splitSize+7)
	events := l.registry.Listen("mybucket")
	defer events.Close()
	l.must(call("PUT", "/k", "old"), 200)
	<-events.C
	put := l.must(call("PUT", "/k", payload, "X-Amz-Tagging: a=b", "X-Amz-Meta-By: me", "X-Amz-Object-Lock-Legal-Hold: ON"), 200)
	if e := <-events.C; e.Type != metadata.ChangePut || e.Size != int64(len(payload)) {
		t.Errorf("the PUT is reported as %+v", e)
	}
	version := put.header.Get("X-Amz-Version-Id")
	if h := l.has(call("GET", "/k", ""), payload).header; version == "" || h.Get("X-Amz-Version-Id") != version || h.Get("X-Amz-Tagging-Count") != "1" || h.Get("X-Amz-Meta-By") != "me" {
		t.Errorf("version %q has %v", version, h)
	}
	l.refuses(call("DELETE", "/k?versionId="+version, ""), 403, "AccessDenied")
	if got := l.must(call("GET", "/k", "", "Range: bytes=99990-100009"), 206).body; got != payload[99990:100010] {
		t.Errorf("a range across two parts is %q", got)
	}

	l.must(call("PUT", "/shared", "").copies("mybucket/k"), 200)
	l.has(call("GET", "/shared", ""), payload)
	l.must(call("PUT", "/rewritten", "").copies("mybucket/k").withKey(ownKey, keyX), 200)
	l.has(call("GET", "/rewritten", "").withKey(ownKey, keyX), payload)
	l.must(call("PUT", "/again", "").copies("mybucket/rewritten").withKey(sourceKey, keyX).encrypted(), 200)
	l.has(call("GET", "/again", ""), payload)
	l.wantNoUpload()

	_, err := l.objects.Put(t.Context(), object.Draft{Bucket: "mybucket", Key: "huge", Attributes: object.Attributes{}}, object.Payload{Body: strings.NewReader(counted(maxPutSize + 1)), Size: -1})
	l.Must(err)
	l.refuses(call("PUT", "/copy", "").copies("mybucket/huge"), 400, "EntityTooLarge")
}

func TestNewFormsWaitForVersion9(t *testing.T) {
	l, payload := newSplitLab(t, metadata.Version8), counted(splitSize+1)
	for _, r := range []request{
		call("PUT", "/k", payload), streamed("/k", payload, sumOf(checksum.CRC32, payload)),
		call("PUT", "/k", "hello", "X-Amz-Checksum-Xxhash3: "+sumOf(checksum.XXHASH3, "hello")),
		call("POST", "/k?uploads", "", "X-Amz-Checksum-Algorithm: XXHASH64"),
		blocking("SSE-C", ""), blocking("SSE-C", defaultRule),
	} {
		l.refuses(r, 503, "ServiceUnavailable")
	}
	l.refuses(call("GET", "?encryption", ""), 404, "ServerSideEncryptionConfigurationNotFoundError")
	l.must(streamed("/k", payload[1:], sumOf(checksum.CRC32, payload[1:])), 200)
	l.must(blocking("NONE", defaultRule), 200)
	l.wantEncryption("NONE", true)
	l.wantNoUpload()
}
