package apitest

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/partstore/partstore/internal/checksum"
)

func appendAt(key string, offset int, body string, header ...string) request {
	return call("PUT", "/"+key, body, append(slices.Clone(header), fmt.Sprint("X-Amz-Write-Offset-Bytes: ", offset))...)
}

func TestAppendToEveryKindOfObject(t *testing.T) {
	s := newServer(t)
	s.must(call("PUT", "", ""), 200)
	customer := []string{ownKey + "Algorithm: AES256", ownKey + "Key: " + keyX, ownKey + "Key-Md5: " + keyXMD5}
	s.must(appendAt("created", 0, "old"), 200)
	s.must(call("PUT", "/plain", "old"), 200)
	s.must(call("PUT", "/empty", ""), 200)
	s.must(appendAt("empty", 0, "old"), 200)
	s.must(call("PUT", "/customer", "old", customer...), 200)
	s.must(call("PUT", "/shared", "old", "X-Amz-Meta-A: b", "X-Amz-Tagging: c=d", "X-Amz-Server-Side-Encryption: AES256"), 200)
	s.must(call("PUT", "/copy", "", "X-Amz-Copy-Source: /mybucket/shared"), 200)
	s.askQingStor(call("POST", "/qingstor?append&position=0", "old"))
	for key, numbers := range map[string][]string{"parts": {"7"}, "leftover": {"8", "7"}, "full": {"10000"}} {
		upload := "/" + key + "?uploadId=" + decode[struct {
			ID string `xml:"UploadId"`
		}](t, s.must(call("POST", "/"+key+"?uploads", ""), 200)).ID
		var last string
		for _, n := range numbers {
			last = "<PartNumber>" + n + "</PartNumber><ETag>" + s.must(call("PUT", upload+"&partNumber="+n, "old"), 200).header.Get("ETag") + "</ETag>"
		}
		s.must(call("POST", upload, "<CompleteMultipartUpload><Part>"+last+"</Part></CompleteMultipartUpload>"), 200)
	}
	for key, header := range map[string][]string{"created": nil, "plain": nil, "empty": nil, "customer": customer, "shared": nil, "qingstor": nil, "parts": nil, "leftover": nil, "full": nil} {
		s.refuses(appendAt(key, 3, "x", append(withMD5("y"), header...)...), 400, "BadDigest")
		s.refuses(appendAt(key, 3, "x", append(header, "X-Amz-Checksum-Crc32: AAAAAQ==")...), 400, "BadDigest")
		won := s.succeeding(appendAt(key, 3, "a", header...), appendAt(key, 3, "b", header...))
		if len(won) != 1 {
			t.Fatalf("%s: %d appends at the same offset succeeded", key, len(won))
		}
		want := "old" + won[0].body + "end"
		if size := s.must(appendAt(key, 4, "end", header...), 200).header.Get("X-Amz-Object-Size"); size != strconv.Itoa(len(want)) {
			t.Errorf("%s: size %q", key, size)
		}
		h, crc := s.hasContent(key, want, append(header, "X-Amz-Checksum-Mode: ENABLED")...).header, checksum.CRC64NVME.New()
		crc.Write([]byte(want))
		hadNone := key == "qingstor" || key == "parts" || key == "leftover"
		if got := h.Get("X-Amz-Checksum-Crc64nvme"); got != checksum.Encode(crc.Sum(nil)) && (got != "" || !hadNone) {
			t.Errorf("%s: checksum %q", key, got)
		}
		if key == "shared" && h.Get("X-Amz-Meta-A")+h.Get("X-Amz-Tagging-Count")+h.Get("X-Amz-Server-Side-Encryption") != "b1AES256" {
			t.Errorf("headers after the append: %v", h)
		}
	}
	s.hasContent("copy", "old")
	if a := s.must(call("GET", "/plain?partNumber=3", ""), 206); a.body != "end" {
		t.Errorf("the append is not a part of its own: %q", a.body)
	}
	s.refuses(appendAt("customer", 7, "x"), 400, "EncryptionTypeMismatch")
}

func TestAppendRefusals(t *testing.T) {
	s := newServer(t)
	s.must(call("PUT", "", ""), 200)
	etag := s.must(call("PUT", "/log", "old"), 200).header.Get("ETag")
	s.refuses(appendAt("log", 0, "x"), 400, "InvalidWriteOffset")
	s.refuses(appendAt("log", 4, "x"), 400, "InvalidWriteOffset")
	s.refuses(appendAt("log", -1, "x"), 400, "InvalidArgument")
	s.refuses(appendAt("log", 3, ""), 400, "InvalidRequest")
	s.refuses(appendAt("missing", 3, "x"), 404, "NoSuchKey")
	s.refuses(appendAt("log", 3, "x", "X-Amz-Meta-A: b"), 400, "InvalidRequest")
	s.refuses(appendAt("log", 3, "x", "X-Amz-Tagging: a=b"), 400, "InvalidRequest")
	s.refuses(appendAt("log", 3, "x", lockHold+"ON"), 400, "InvalidRequest")
	s.refuses(appendAt("log", 3, "x", "X-Amz-Server-Side-Encryption: AES256"), 400, "EncryptionTypeMismatch")
	s.refuses(appendAt("log", 3, "x", "If-None-Match: *"), 412, "PreconditionFailed")
	s.refuses(appendAt("copy", 0, "", "X-Amz-Copy-Source: /mybucket/log"), 501, "NotImplemented")
	s.must(appendAt("log", 3, "x", "If-Match: "+etag), 200)
	s.refuses(appendAt("log", 4, "x", "If-Match: "+etag), 412, "PreconditionFailed")
	s.must(call("PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"), 200)
	s.refuses(appendAt("log", 4, "x"), 400, "InvalidRequest")
	s.hasContent("log", "oldx")
}

func TestAppendMustBeAllowedWithTheTagsThatItKeeps(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	allow := rule("Allow", l.user.id, "PutObject:*", "")
	expect := func(key string, offset, status int) {
		t.Helper()
		if a := l.send(l.user, viaS3, appendAt(key, offset, "x")); a.status != status {
			t.Errorf("append to %s = %d %s, want %d", key, a.status, a.body, status)
		}
	}
	l.setPolicy(l.bucket, allow, rule("Deny", "*", "PutObjectTagging:*", ""))
	expect("tagged", 7, 403)
	expect("object", 7, 200)
	l.setPolicy(l.bucket, allow, rule("Deny", "*", "PutObject:*", `"StringEquals":{"s3:RequestObjectTag/k":"old"}`))
	expect("tagged", 7, 403)
	expect("object", 8, 200)
	l.setPolicy(l.bucket, allow)
	expect("tagged", 7, 200)
}
