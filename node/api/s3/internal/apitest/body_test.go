package apitest

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
)

// chunks writes a body in pieces, each with its signature if there is a chain.
func chunks(chain *signature.Chain, trailer string, pieces ...string) string {
	var b strings.Builder
	for _, piece := range append(pieces, "") {
		fmt.Fprintf(&b, "%x", len(piece))
		if chain != nil {
			mac := chain.Chunk(sha256.Sum256([]byte(piece)))
			fmt.Fprintf(&b, ";chunk-signature=%s", mac[:])
		}
		b.WriteString("\r\n")
		if piece != "" {
			b.WriteString(piece + "\r\n")
		}
	}
	if trailer != "" {
		b.WriteString(trailer + "\r\n")
		if chain != nil {
			mac := chain.Trailer(sha256.Sum256([]byte(trailer + "\n")))
			fmt.Fprintf(&b, "x-amz-trailer-signature:%s\r\n", mac[:])
		}
	}
	return b.String() + "\r\n"
}

// A chunked body is stored without its framing, and only if all declared values match.
func TestChunkedBodies(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	const crc = "x-amz-checksum-crc32:NhCmhg==" // of hello
	tests := []struct {
		name, content string
		header        []string
		trailer       string
		change        func(body string) string
		status        int
		code          string
	}{
		{"signed", signature.SignedChunks, []string{"5"}, "", nil, 200, ""},
		{"signed, with a trailer", signature.SignedChunksTrailer, []string{"5", "x-amz-checksum-crc32"}, crc, nil, 200, ""},
		{"with a trailer", signature.UnsignedChunksTrailer, []string{"5", "x-amz-checksum-crc32"}, crc, nil, 200, ""},
		{"with an XXHASH trailer", signature.UnsignedChunksTrailer, []string{"5", "x-amz-checksum-xxhash3"}, "x-amz-checksum-xxhash3:lVXoVVxi3P0=", nil, 200, ""},
		{"with a wrong XXHASH trailer", signature.UnsignedChunksTrailer, []string{"5", "x-amz-checksum-xxhash64"}, "x-amz-checksum-xxhash64:lVXoVVxi3P0=", nil, 400, "BadDigest"},
		{"of unknown length", signature.UnsignedChunksTrailer, []string{"", "x-amz-checksum-crc32"}, crc, nil, 200, ""},
		{"of no length", signature.SignedChunks, []string{""}, "", nil, 411, "MissingContentLength"},
		{"changed", signature.SignedChunks, []string{"5"}, "", func(b string) string { return strings.Replace(b, "lo", "LO", 1) }, 403, "SignatureDoesNotMatch"},
		{"changed, with a trailer", signature.UnsignedChunksTrailer, []string{"5", "x-amz-checksum-crc32"}, crc, func(b string) string { return strings.Replace(b, "lo", "LO", 1) }, 400, "BadDigest"},
		{"too long", signature.UnsignedChunksTrailer, []string{"4", "x-amz-checksum-crc32"}, crc, nil, 400, "InvalidRequest"},
		{"too short", signature.UnsignedChunksTrailer, []string{"6", "x-amz-checksum-crc32"}, crc, nil, 400, "IncompleteBody"},
		{"another trailer", signature.UnsignedChunksTrailer, []string{"5", "x-amz-checksum-sha1"}, crc, nil, 400, "MalformedTrailerError"},
		{"another request behind", signature.UnsignedChunksTrailer, []string{"5", "x-amz-checksum-crc32"}, crc,
			func(b string) string { return b + "DELETE /bucket HTTP/1.1\r\n\r\n" }, 400, "InvalidRequest"},
		{"cut", signature.SignedChunks, []string{"5"}, "", func(b string) string { return b[:len(b)-90] }, 400, "IncompleteBody"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			s.T = t
			const key = "/bucket/object"
			s.must(request{method: "DELETE", target: key}, 204)
			req, err := http.NewRequestWithContext(t.Context(), "PUT", s.endpoint+key, nil)
			s.Must(err)
			req.Header.Set("Content-Encoding", "aws-chunked")
			if tc.header[0] != "" {
				req.Header.Set("X-Amz-Decoded-Content-Length", tc.header[0])
			}
			if len(tc.header) > 1 {
				req.Header.Set("X-Amz-Trailer", tc.header[1])
			}
			chain := (signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "r"}).Sign(req, tc.content, time.Now())
			if tc.content == signature.UnsignedChunksTrailer {
				chain = nil
			}
			body := chunks(chain, tc.trailer, "hel", "lo")
			if tc.change != nil {
				body = tc.change(body)
			}
			req.Body, req.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
			resp, err := client.Do(req)
			s.Must(err)
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			s.Must(err)
			if got := (answer{body: string(text)}).code(); resp.StatusCode != tc.status || got != tc.code {
				t.Errorf("%d %s, want %d %s", resp.StatusCode, text, tc.status, tc.code)
			}
			if tc.status != 200 {
				s.refuses(request{target: key}, 404, "NoSuchKey")
			} else if got := s.must(request{target: key}, 200); got.body != "hello" || got.header.Get("Content-Encoding") != "" {
				t.Errorf("stored %q, %v", got.body, got.header)
			}
		})
	}
}

// The other declared values of a body must match too.
func TestDigests(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	for _, tc := range []struct {
		header, code string
	}{
		{"Content-MD5: XUFAKrxLKna5cZ2REBfFkg==", ""},
		{"Content-MD5: 1B2M2Y8AsgTpgAmY7PhCfg==", "BadDigest"},
		{"Content-MD5: 5d41402abc4b2a76b9719d911017c592", "InvalidDigest"},
		{"X-Amz-Checksum-Sha256: LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=", ""},
		{"X-Amz-Checksum-Crc64nvme: M3eFcAZSQlc=", ""},
		{"X-Amz-Checksum-Crc32c: AAAAAA==", "BadDigest"},
		{"X-Amz-Checksum-Crc32c: AAAAAAAA", "InvalidRequest"},
		{"X-Amz-Checksum-Xxhash32: AAAAAAAA", "InvalidRequest"},
	} {
		r := request{method: "PUT", target: "/bucket/object", body: "hello", header: []string{tc.header}}
		if tc.code == "" {
			s.must(r, 200)
		} else {
			s.refuses(r, 400, tc.code)
		}
	}
	for _, r := range []request{
		{target: "/bucket/object", body: "hello"},
		{target: "/bucket/object", body: strings.Repeat("hello", 100_000)},
		{target: "/bucket/object"},
		request{target: "/bucket/object", body: "hello"}.withKey(ownKey, keyX),
		request{target: "/bucket/object"}.withKey(ownKey, keyX),
		{target: "/bucket?tagging", body: "<Tagging><TagSet/></Tagging>"},
	} {
		r.method, r.content = "PUT", fmt.Sprintf("%x", sha256.Sum256([]byte("other")))
		s.refuses(r, 400, "XAmzContentSHA256Mismatch")
	}
	if got := s.must(request{target: "/bucket/object"}, 200).body; got != "hello" {
		t.Errorf("object is %q", got)
	}
}

// A client that waits for 100 Continue receives a refusal before it sends the body.
func TestContinueComesAfterTheChecks(t *testing.T) {
	s := newServer(t)
	r := request{method: "PUT", target: "/missing/object", header: []string{"Expect: 100-continue"}, content: signature.UnsignedPayload}.build(t, s.endpoint)
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.endpoint, "http://"))
	s.Must(err)
	defer conn.Close()
	fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 1000000\r\n", r.URL.Path, r.URL.Host)
	s.Must(r.Header.Write(conn))
	io.WriteString(conn, "\r\n")
	resp, err := http.ReadResponse(bufio.NewReader(conn), r)
	s.Must(err)
	resp.Body.Close()
	if resp.StatusCode != 404 {
		t.Errorf("answered %d", resp.StatusCode)
	}
}
