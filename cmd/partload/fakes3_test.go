package main

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api/s3/chunked"
)

// s3Page is how many parts fakeS3 lists at a time, whatever it is asked for.
const s3Page = 2

// fakeS3 keeps uploads and objects as fakeServer does and speaks S3. It refuses
// what is not signed as S3 wants it.
type fakeS3 struct {
	t        *testing.T
	verifier signature.Verifier
	payload  string // that the bytes of parts must come in, "" for any
	encrypts bool   // as with SSE-KMS, an ETag is then not the MD5
	fakeServer
}

func startFakeS3(t *testing.T, f *fakeS3) string {
	t.Helper()
	f.t, f.uploads, f.objects = t, map[string]map[int][]byte{}, map[string][]byte{}
	server := httptest.NewServer(f)
	t.Cleanup(server.Close)
	return server.URL
}

func failS3(w http.ResponseWriter, status int, code string) {
	w.Header().Set("X-Amz-Request-Id", "feedfeedfeedfeed")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>no</Message></Error>", code)
}

func (f *fakeS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	body, err = f.unwrap(r, body)
	if err != nil {
		f.t.Errorf("%s %s: %v", r.Method, r.URL, err)
		failS3(w, http.StatusForbidden, "SignatureDoesNotMatch")
		return
	}
	if f.encrypts {
		w.Header().Set("X-Amz-Server-Side-Encryption", "aws:kms")
	}
	if f.fault != nil && f.fault(w, r) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	key, q := r.URL.Path, r.URL.Query()
	id := q.Get("uploadId")
	parts, open := f.uploads[id]
	switch {
	case q.Has("prefix"):
		page := f.keys(key, q.Get("prefix"), q.Get("continuation-token"), q.Get("max-keys"))
		type ListBucketResult struct {
			Contents              []qsclient.Key
			IsTruncated           bool
			NextContinuationToken string
		}
		xml.NewEncoder(w).Encode(ListBucketResult{page.Keys, page.Next != "", page.Next})
	case strings.Count(key, "/") == 1:
		failS3(w, http.StatusConflict, "BucketAlreadyOwnedByYou")
	case q.Has("uploads"):
		f.serial++
		id := fmt.Sprintf("%032x", f.serial)
		f.uploads[id] = map[int][]byte{}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case id != "" && !open:
		failS3(w, http.StatusNotFound, "NoSuchUpload")
	case id != "" && r.Method == http.MethodDelete:
		delete(f.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	case q.Has("partNumber"):
		f.putPart(w, parts, q.Get("partNumber"), body)
	case id != "" && r.Method == http.MethodGet:
		f.listParts(w, parts, q.Get("part-number-marker"))
	case id != "":
		f.complete(w, parts, key, body)
		delete(f.uploads, id)
	case r.Method == http.MethodDelete:
		delete(f.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPut:
		f.objects[key] = append([]byte{}, body...)
	case f.objects[key] == nil:
		failS3(w, http.StatusNotFound, "NoSuchKey")
	default:
		f.get(w, r, key)
	}
}

// unwrap checks the signature of a request and takes its body out of the form it is
// said to have.
func (f *fakeS3) unwrap(r *http.Request, body []byte) ([]byte, error) {
	signed, err := f.verifier.Verify(r, "", func(id string) (string, bool, error) { return "hidden-secret", id == "ID", nil })
	if err != nil {
		return nil, err
	}
	form, said := signed.Body, r.Header.Get("X-Amz-Content-Sha256")
	if form.SHA256 != nil {
		said = "signed"
	}
	if f.payload != "" && r.URL.Query().Has("partNumber") && f.payload != said {
		return nil, fmt.Errorf("the body is %s", said)
	}
	if sum := sha256.Sum256(body); form.SHA256 != nil && *form.SHA256 != sum {
		return nil, fmt.Errorf("the sum of the body is %x", sum)
	}
	if !form.Chunked {
		return body, nil
	}
	size, err := strconv.ParseInt(r.Header.Get("X-Amz-Decoded-Content-Length"), 10, 64)
	if err != nil {
		return nil, err
	}
	chunks := chunked.NewReader(bytes.NewReader(body), form, size, r.Header.Get("X-Amz-Trailer"))
	payload, err := io.ReadAll(chunks)
	crc := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(payload))
	if err == nil && form.Trailer && chunks.Trailer() != base64.StdEncoding.EncodeToString(crc) {
		err = fmt.Errorf("the trailer is %q", chunks.Trailer())
	}
	return payload, err
}

func (f *fakeS3) putPart(w http.ResponseWriter, parts map[int][]byte, number string, body []byte) {
	n, err := strconv.Atoi(number)
	if err != nil || n < 1 || n > 10_000 {
		failS3(w, http.StatusBadRequest, "InvalidArgument")
		return
	}
	parts[n] = body
	w.Header().Set("ETag", `"`+f.etag(body)+`"`)
}

func (f *fakeS3) etag(part []byte) string {
	sum := md5.Sum(part)
	if f.encrypts {
		sum[0]++
	}
	return hex.EncodeToString(sum[:])
}

func (f *fakeS3) listParts(w http.ResponseWriter, parts map[int][]byte, marker string) {
	after, _ := strconv.Atoi(marker) // "" is 0
	var numbers []int
	for n := range parts {
		if n > after {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	truncated := len(numbers) > s3Page
	numbers = numbers[:min(len(numbers), s3Page)]
	fmt.Fprintf(w, "<ListPartsResult><IsTruncated>%v</IsTruncated>", truncated)
	for _, n := range numbers {
		fmt.Fprintf(w, "<NextPartNumberMarker>%d</NextPartNumberMarker>", n)
		fmt.Fprintf(w, "<Part><PartNumber>%d</PartNumber><Size>%d</Size><ETag>&quot;%s&quot;</ETag></Part>", n, len(parts[n]), f.etag(parts[n]))
	}
	io.WriteString(w, "</ListPartsResult>")
}

func (f *fakeS3) complete(w http.ResponseWriter, parts map[int][]byte, key string, body []byte) {
	var list struct {
		Part []struct{ PartNumber int }
	}
	if err := xml.Unmarshal(body, &list); err != nil {
		failS3(w, http.StatusBadRequest, "MalformedXML")
		return
	}
	whole := []byte{}
	for _, p := range list.Part {
		part, ok := parts[p.PartNumber]
		if !ok {
			failS3(w, http.StatusBadRequest, "InvalidPart")
			return
		}
		whole = append(whole, part...)
	}
	f.objects[key] = whole
	io.WriteString(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
}

func s3Load(t *testing.T, url string, args ...string) (status int, r report.Report, stderr string) {
	t.Helper()
	return partload(t, url, append([]string{"--api", "s3", "--region", "nowhere-1"}, args...)...)
}

func TestEveryWorkloadPassesOnAGoodS3Store(t *testing.T) {
	for _, name := range load.Classic() {
		t.Run(name, func(t *testing.T) {
			f := &fakeS3{}
			status, r, stderr := s3Load(t, startFakeS3(t, f), "--workload", name, "--ops", "50", "--clients", "4",
				"--part-size", "0:10,1:10,7000:20,5MiB:1", "--parts", "5")
			if status != 0 || r.Errors != 0 || r.Failed != 0 || r.Dialect != "s3" {
				t.Fatalf("status %d, report %+v, stderr %q", status, r, stderr)
			}
			if len(f.uploads) != 0 || len(f.objects) != 0 {
				t.Errorf("left behind: %d uploads, %d objects", len(f.uploads), len(f.objects))
			}
		})
	}
}

func TestPartsComeInTheFormThatIsAskedFor(t *testing.T) {
	for form, content := range map[string]string{
		"unsigned": signature.UnsignedPayload, "signed": "signed", "signed-chunks": signature.SignedChunks, "unsigned-crc32": signature.UnsignedChunksTrailer,
	} {
		t.Run(form, func(t *testing.T) {
			for _, workload := range []string{"mixed", "put"} { // the second sends contents again
				f := &fakeS3{payload: content}
				status, r, stderr := s3Load(t, startFakeS3(t, f), "--workload", workload, "--payload", form, "--ops", "60", "--clients", "4",
					"--part-size", "0,1,64KiB,65537,200000")
				if status != 0 || r.Errors != 0 || r.Failed != 0 {
					t.Errorf("%s: status %d, report %+v, stderr %q", workload, status, r, stderr)
				}
			}
		})
	}
}

func TestBrokenPromisesOfAnS3StoreAreFound(t *testing.T) {
	known := func(r *http.Request) bool {
		return strings.HasPrefix(r.URL.Query().Get("uploadId"), "00000000000000000000000000")
	}
	for name, tc := range map[string]struct {
		kind string
		set  func(f *fakeS3)
	}{
		"flipped bit": {report.WrongBytes, func(f *fakeS3) {
			f.alter = func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
		}},
		"404 for a known upload": {report.False404, func(f *fakeS3) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if !known(r) || r.Method != http.MethodGet || f.faults.Add(-1) < 0 {
					return false
				}
				failS3(w, http.StatusNotFound, "NoSuchUpload")
				return true
			}
		}},
		"part missing from the list": {report.LostPart, func(f *fakeS3) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if !known(r) || r.Method != http.MethodGet {
					return false
				}
				io.WriteString(w, "<ListPartsResult><IsTruncated>false</IsTruncated></ListPartsResult>")
				return true
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fakeS3{}
			tc.set(f)
			f.faults.Store(1)
			status, r, stderr := s3Load(t, startFakeS3(t, f), "--ops", "60", "--clients", "2", "--part-size", "3000")
			if status != 1 || r.Findings[tc.kind] == 0 {
				t.Errorf("status %d, findings %v, stderr %q; want status 1 and %s", status, r.Findings, stderr, tc.kind)
			}
		})
	}
}

// TestS3ErrorsAreTriedAgainByUs: the library must not hide how often.
func TestS3ErrorsAreTriedAgainByUs(t *testing.T) {
	f := &fakeS3{}
	f.fault = func(w http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("partNumber") || f.faults.Add(-1) < 0 {
			return false
		}
		failS3(w, http.StatusServiceUnavailable, "SlowDown")
		return true
	}
	f.faults.Store(3)
	status, r, stderr := s3Load(t, startFakeS3(t, f), "--workload", "put", "--ops", "20", "--clients", "1", "--part-size", "100")
	if n := r.Operations["put_part"].Errors["503 SlowDown"]; status != 0 || n != 3 {
		t.Errorf("status %d, %d errors, stderr %q; want 0 and 3", status, n, stderr)
	}
}
