package apitest

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
)

const (
	encrypt    = "X-Amz-Server-Side-Encryption"
	encryptAll = `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>` +
		`</ApplyServerSideEncryptionByDefault><BucketKeyEnabled>true</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>`
)

func (r request) encrypted() request {
	r.header = append(r.header[:len(r.header):len(r.header)], encrypt+": AES256")
	return r
}

func (r request) copies(source string) request {
	r.header = append(r.header[:len(r.header):len(r.header)], "X-Amz-Copy-Source: "+source)
	return r
}

// byQingStor sends a request in the other dialect, through another node.
func (s *server) byQingStor(r qsclient.Request, body string) string {
	s.T.Helper()
	r.Bucket, r.Body, r.Size = "mybucket", strings.NewReader(body), int64(len(body))
	resp, err := s.qingstor.Do(s.T.Context(), r)
	s.Must(err)
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	s.Must(err)
	if resp.StatusCode >= 300 {
		s.T.Fatalf("%s %s by QingStor: %s %s", r.Method, r.Key, resp.Status, got)
	}
	return string(got)
}

// reads expects an object that both dialects read as it was written.
func (s *server) reads(key, body string, encrypted bool) {
	s.T.Helper()
	want := map[bool]string{true: "AES256"}[encrypted]
	for _, method := range []string{"GET", "HEAD"} {
		a := s.must(request{method: method, target: "/mybucket/" + key}, 200)
		if got := a.header.Get(encrypt); got != want || method == "GET" && a.body != body {
			s.T.Errorf("%s %s = %d bytes, encryption %q; want %d, %q", method, key, len(a.body), got, len(body), want)
		}
	}
	if got := s.byQingStor(qsclient.Request{Method: "GET", Key: key}, ""); got != body {
		s.T.Errorf("QingStor reads %d bytes of %s; want %d", len(got), key, len(body))
	}
}

func TestEncryption(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	put := func(key, body string) request {
		return request{method: "PUT", target: "/mybucket/" + key, body: body}
	}
	long := strings.Repeat("0123456789abcdef", 10_000) // of several sealed blocks
	for key, body := range map[string]string{"long": long, "short": "payload", "empty": ""} {
		a := s.must(put(key, body).encrypted(), 200)
		if sum := md5.Sum([]byte(body)); a.header.Get(encrypt) != "AES256" || a.header.Get("ETag") != `"`+hex.EncodeToString(sum[:])+`"` {
			t.Errorf("%s: %v", key, a.header)
		}
		s.reads(key, body, true)
	}
	piece := request{target: "/mybucket/long", header: []string{"Range: bytes=65530-65545"}}
	if got := s.must(piece, 206).body; got != long[65530:65546] {
		t.Errorf("a range is %q", got)
	}
	s.refuses(request{target: "/mybucket/long"}.withKey(ownKey, keyX), 400, "InvalidRequest")

	s.must(put("plain", "open"), 200)
	s.must(put("customer", "his").withKey(ownKey, keyX), 200)
	s.must(put("copy1", "").copies("mybucket/long"), 200)
	s.reads("copy1", long, true)
	s.must(put("copy2", "").copies("mybucket/plain"), 200)
	s.reads("copy2", "open", false)
	s.must(put("copy2", "").copies("mybucket/plain").encrypted(), 200)
	s.reads("copy2", "open", true)
	s.must(put("copy3", "").copies("mybucket/customer").withKey(sourceKey, keyX).encrypted(), 200)
	s.reads("copy3", "his", true)
	s.must(put("copy4", "").copies("mybucket/short").withKey(ownKey, keyX), 200)
	if a := s.must(request{target: "/mybucket/copy4"}.withKey(ownKey, keyX), 200); a.body != "payload" || a.header.Get(encrypt) != "" {
		t.Errorf("a copy with a customer's key: %q, %v", a.body, a.header)
	}
	s.must(put("plain", "").copies("mybucket/plain").encrypted(), 200) // as people encrypt what they have
	s.reads("plain", "open", true)
	s.byQingStor(qsclient.Request{Method: "PUT", Key: "moved", Header: map[string][]string{"X-Qs-Move-Source": {"/mybucket/short"}}}, "")
	s.reads("moved", "payload", true)
	s.must(signedForm(`,["eq","$x-amz-server-side-encryption","AES256"]`, time.Now().Add(time.Hour), map[string]string{encrypt: "AES256", "key": "user/form"}), 204)
	s.reads("user/form", "payload", true)
}

func TestEncryptedUploads(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	s.must(request{method: "PUT", target: "/mybucket/source", body: "copied"}.encrypted(), 200)
	first := strings.Repeat("first part", 500_000)
	created := s.must(request{method: "POST", target: "/mybucket/object?uploads"}.encrypted(), 200)
	if created.header.Get(encrypt) != "AES256" {
		t.Errorf("Initiate answers %v", created.header)
	}
	id := decode[createdUpload](t, created).ID
	target := "/mybucket/object?uploadId=" + id
	s.byQingStor(qsclient.Request{Method: "PUT", Key: "object", Query: url.Values{"upload_id": {id}, "part_number": {"1"}}}, first)
	s.must(request{method: "PUT", target: target + "&partNumber=2"}.copies("mybucket/source").encrypted(), 200)
	parts := decode[struct {
		Parts []struct {
			PartNumber, ETag string
		} `xml:"Part"`
	}](t, s.must(request{target: target}, 200)).Parts
	list := ""
	for _, p := range parts {
		list += "<Part><PartNumber>" + p.PartNumber + "</PartNumber><ETag>" + p.ETag + "</ETag></Part>"
	}
	if a := s.must(request{method: "POST", target: target, body: "<CompleteMultipartUpload>" + list + "</CompleteMultipartUpload>"}, 200); a.header.Get(encrypt) != "AES256" {
		t.Errorf("Complete answers %v", a.header)
	}
	s.reads("object", first+"copied", true)

	plain := decode[createdUpload](t, s.must(request{method: "POST", target: "/mybucket/plain?uploads"}, 200)).ID
	s.refuses(request{method: "PUT", target: "/mybucket/plain?partNumber=1&uploadId=" + plain, body: "x"}.encrypted(), 400, "InvalidRequest")
}

func TestBucketEncryption(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	setting := request{target: "/mybucket?encryption"}
	set := func(body string) request {
		return request{method: "PUT", target: "/mybucket?encryption", body: body}
	}
	s.refuses(setting, 404, "ServerSideEncryptionConfigurationNotFoundError")
	s.refuses(set(strings.Replace(encryptAll, "AES256", "aws:kms:dsse", 1)), 501, "NotImplemented")
	s.refuses(set("<ServerSideEncryptionConfiguration/>"), 400, "MalformedXML")
	s.refuses(set(strings.Replace(encryptAll, "AES256", "", 1)), 400, "MalformedXML")
	s.must(set(encryptAll), 200)
	if got := s.must(setting, 200).body; !strings.Contains(got, "<SSEAlgorithm>AES256</SSEAlgorithm>") || !strings.Contains(got, "<BucketKeyEnabled>true</BucketKeyEnabled>") {
		t.Error(got)
	}
	// It applies on every node once it is acknowledged.
	for key, write := range map[string]func(){
		"by-s3":       func() { s.must(request{method: "PUT", target: "/mybucket/by-s3", body: "payload"}, 200) },
		"by-qingstor": func() { s.byQingStor(qsclient.Request{Method: "PUT", Key: "by-qingstor"}, "payload") },
	} {
		write()
		s.reads(key, "payload", true)
	}
	s.byQingStor(qsclient.Request{Method: "POST", Key: "log", Query: url.Values{"append": {""}, "position": {"0"}}}, "one ")
	s.byQingStor(qsclient.Request{Method: "POST", Key: "log", Query: url.Values{"append": {""}, "position": {"4"}}}, "two")
	s.reads("log", "one two", true)
	s.must(request{method: "PUT", target: "/mybucket/copy"}.copies("mybucket/log"), 200)
	s.reads("copy", "one two", true)

	for range 2 {
		s.must(request{method: "DELETE", target: "/mybucket?encryption"}, 204)
	}
	s.refuses(setting, 404, "ServerSideEncryptionConfigurationNotFoundError")
	s.reads("by-s3", "payload", true)
}

func TestEncryptedPayloadsAreOnNoDrive(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	onDrives := func(text string) (found bool) {
		s.Must(filepath.WalkDir(cluster.dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || found || !d.Type().IsRegular() {
				return ignoreMissing(err)
			}
			b, err := os.ReadFile(path)
			found = bytes.Contains(b, []byte(text))
			return ignoreMissing(err)
		}))
		return found
	}
	for text, encrypted := range map[string]bool{"seen by whoever takes a drive. ": false, "sealed before it gets anywhere. ": true} {
		r := request{method: "PUT", target: "/mybucket/object", body: strings.Repeat(text, 10_000)}
		if encrypted {
			r = r.encrypted()
		}
		s.must(r, 200)
		if onDrives(text) == encrypted {
			t.Errorf("%q, encrypted %t, is on a drive: %t", text, encrypted, encrypted)
		}
	}
}

// ignoreMissing is for files that go while others look.
func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
