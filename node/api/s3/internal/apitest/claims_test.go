package apitest

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/checksum"
)

// A checksum that first appears at completion is verified against the stored data.
func TestChecksumGivenOnlyAtCompletion(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	key := bytes.Repeat([]byte{7}, 32)
	const customer = "X-Amz-Server-Side-Encryption-Customer-"
	for name, tc := range map[string]struct {
		pieces      []string
		create, key []string
	}{
		"plain":  {pieces: []string{strings.Repeat("a", 4<<20), "tail"}},
		"SSE-S3": {pieces: []string{"hello"}, create: []string{"X-Amz-Server-Side-Encryption: AES256"}},
		"SSE-C": {pieces: []string{"hello"}, key: []string{
			customer + "Algorithm: AES256", customer + "Key: " + base64.StdEncoding.EncodeToString(key), customer + "Key-Md5: " + sumOf(checksum.MD5, string(key)),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s.T = t
			created := s.must(request{method: "POST", target: "/bucket/" + name + "?uploads", header: append(tc.create, tc.key...)}, 200)
			upload := "/bucket/" + name + "?uploadId=" + decode[createdUpload](t, created).ID
			var parts string
			for i, piece := range tc.pieces {
				etag := s.must(request{method: "PUT", target: fmt.Sprint(upload, "&partNumber=", i+1), body: piece, header: tc.key}, 200).header.Get("ETag")
				parts += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag)
			}
			complete := func(inFirstPart string, header ...string) request {
				body := "<CompleteMultipartUpload>" + strings.Replace(parts, "</Part>", inFirstPart+"</Part>", 1) + "</CompleteMultipartUpload>"
				return request{method: "POST", target: upload, body: body, header: append(header, tc.key...)}
			}
			right := "X-Amz-Checksum-Crc64nvme: " + sumOf(checksum.CRC64NVME, strings.Join(tc.pieces, ""))
			wrong := "X-Amz-Checksum-Crc64nvme: " + sumOf(checksum.CRC64NVME, "other")
			rightPart := "<ChecksumSHA256>" + sumOf(checksum.SHA256, tc.pieces[0]) + "</ChecksumSHA256>"
			s.refuses(complete("", wrong), 400, "BadDigest")
			s.refuses(complete("", right+"-9"), 400, "BadDigest")
			s.refuses(complete("", right, "X-Amz-Checksum-Type: COMPOSITE"), 400, "BadDigest")
			s.refuses(complete("", "X-Amz-Checksum-Xxhash32: AAAAAAAAAAA="), 400, "InvalidRequest")
			s.refuses(complete("<ChecksumCRC32>AAAAAA==</ChecksumCRC32>"), 400, "InvalidPart")
			s.refuses(complete("<ChecksumXXHASH32>AAAAAAAAAAA=</ChecksumXXHASH32>"), 400, "InvalidRequest")
			s.refuses(complete("<ChecksumCRC32>AAAAAA==</ChecksumCRC32>"+rightPart), 400, "InvalidRequest")
			outside := complete("")
			outside.body = strings.Replace(outside.body, "<Part>", "<ChecksumCRC32>AAAAAA==</ChecksumCRC32><Part>", 1)
			s.refuses(outside, 400, "MalformedXML")
			if tc.key != nil {
				withoutKey := complete("")
				withoutKey.header = []string{right}
				s.refuses(withoutKey, 400, "InvalidRequest")
			}
			s.refuses(request{method: "HEAD", target: "/bucket/" + name}, 404, "")
			for range 2 {
				s.must(complete(rightPart, right, "X-Amz-Checksum-Type: FULL_OBJECT"), 200)
			}
			s.refuses(complete("", wrong), 400, "BadDigest")
		})
	}
}

func TestNoChecksumIsIgnored(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/source", body: "hello"}, 200)
	upload := "/bucket/new?uploadId=" + decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/new?uploads"}, 200)).ID
	const source, crc = "X-Amz-Copy-Source: bucket/source", "X-Amz-Checksum-Crc32"
	for _, r := range []request{
		{method: "POST", target: "/bucket/new?uploads", header: []string{crc + ": AAAAAQ=="}},
		{method: "PUT", target: "/bucket/new", header: []string{source, crc + ": AAAAAQ=="}},
		{method: "PUT", target: upload + "&partNumber=1", header: []string{source, "Content-MD5: " + sumOf(checksum.MD5, "other")}},
	} {
		s.refuses(r, 400, "BadDigest")
	}
	s.must(request{method: "POST", target: "/bucket/new?uploads", header: []string{"Content-MD5: " + sumOf(checksum.MD5, "")}}, 200)

	put := request{method: "PUT", target: "/bucket/new", body: "hello"}
	unframed, repeated, trailing := put, put, put
	unframed.header = []string{"X-Amz-Trailer: " + crc}
	repeated.header = []string{crc + ": NhCmhg==,AAAAAA=="} // signed like two header lines
	repeated.spoil = func(r *http.Request) { r.Header[crc] = []string{"NhCmhg==", "AAAAAA=="} }
	trailing.spoil = func(r *http.Request) { r.ContentLength, r.Trailer = -1, http.Header{crc: {"AAAAAA=="}} }
	for _, r := range []request{unframed, repeated, trailing} {
		s.refuses(r, 400, "InvalidRequest")
	}
	s.refuses(request{target: "/bucket/new"}, 404, "NoSuchKey")
}

func TestDefaultChecksum(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	for _, payload := range []string{"", "hello", strings.Repeat("x", 1<<20)} {
		for header, want := range map[string]checksum.Algorithm{
			"Content-Type: text/plain": checksum.CRC64NVME, "X-Amz-Server-Side-Encryption: AES256": checksum.CRC64NVME, "X-Amz-Checksum-Algorithm: SHA1": checksum.SHA1,
		} {
			put := s.must(request{method: "PUT", target: "/bucket/object", body: payload, header: []string{header}}, 200)
			head := s.must(request{method: "HEAD", target: "/bucket/object", header: []string{checksumMode}}, 200)
			if sum := want.String() + " " + sumOf(want, payload) + " FULL_OBJECT"; put.sums() != sum || head.sums() != sum {
				t.Errorf("%d bytes, %s: PUT has %q, HEAD has %q, want %q", len(payload), header, put.sums(), head.sums(), sum)
			}
		}
	}
	s.must(request{method: "PUT", target: "/bucket/object", body: "hello"}, 200)
	inPlace := s.must(request{method: "PUT", target: "/bucket/object", header: []string{"X-Amz-Copy-Source: bucket/object", "X-Amz-Checksum-Algorithm: SHA512"}}, 200)
	if !strings.Contains(inPlace.body, sumOf(checksum.SHA512, "hello")) {
		t.Errorf("a copy in place did not change the algorithm: %s", inPlace.body)
	}
}
