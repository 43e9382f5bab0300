package qingstor

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testwait"
)

// Each kind of body stalls after each of its bytes. The result does not depend on when the timeout strikes.
func TestAStalledBodyGetsRequestTimeout(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""))
	of := b.startUpload(testKey, byS3("POST", "/mybucket/k?uploads", ""))
	chunked := func(r apiRequest) apiRequest { r.chunked = true; return r }
	form := formRequest("key", "k")
	form.body = form.body[:strings.Index(form.body, "payload\r\n--XX")+len("payload\r\n--XX")] // the rest is ignored
	const awsChunks = "4\r\ntext\r\n0\r\nx-amz-checksum-crc32:O4unxw==\r\n\r\n"
	awsChunked := []string{
		"X-Amz-Content-Sha256: " + signature.UnsignedChunksTrailer, "X-Amz-Decoded-Content-Length: 4", "X-Amz-Trailer: x-amz-checksum-crc32",
	}
	b.must(testKey, byS3("PUT", "/mybucket?policy",
		`{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::mybucket/*"}]}`))
	addrs := map[bool]string{true: serveImpatiently(t, b.s3), false: serveImpatiently(t, b.qs)}
	codes := map[bool]string{true: "<Code>RequestTimeout<", false: `"request_timeout"`}
	var clients errgroup.Group
	clients.SetLimit(64)
	for name, r := range map[string]apiRequest{
		"S3 PUT":                byS3("PUT", "/mybucket/k", "text"),
		"S3 PUT, chunked":       chunked(byS3("PUT", "/mybucket/k", "text")),
		"S3 PUT, encrypted":     byS3("PUT", "/mybucket/k", "text", encrypted),
		"S3 PUT, aws-chunked":   byS3("PUT", "/mybucket/k", awsChunks, awsChunked...),
		"S3 part":               of(byS3("PUT", "/mybucket/k?uploadId=UPLOAD&partNumber=1", "text")),
		"S3 part, aws-chunked":  chunked(of(byS3("PUT", "/mybucket/k?uploadId=UPLOAD&partNumber=1", awsChunks, awsChunked...))),
		"S3 append":             byS3("PUT", "/mybucket/k", "text", "X-Amz-Write-Offset-Bytes: 0"),
		"S3 form":               {form, true},
		"S3 complete":           of(byS3("POST", "/mybucket/k?uploadId=UPLOAD", "<CompleteMultipartUpload>")),
		"QingStor PUT":          byQingStor("PUT", "/mybucket/k", "text"),
		"QingStor PUT, chunked": chunked(byQingStor("PUT", "/mybucket/k", "text")),
		"QingStor part":         of(byQingStor("PUT", "/mybucket/k?upload_id=UPLOAD&part_number=1", "text")),
		"QingStor append":       byQingStor("POST", "/mybucket/k?append&position=0", "text"),
		"QingStor form":         {form, false},
		"QingStor complete":     of(byQingStor("POST", "/mybucket/k?upload_id=UPLOAD", `{"object_parts":[]}`)),
	} {
		text := r.wireText()
		for sent := strings.Index(text, "\r\n\r\n") + 4; sent < len(text); sent++ {
			clients.Go(func() error {
				if a, err := sendAndWait(addrs[r.s3], text[:sent]); a.status != 400 || !strings.Contains(a.body, codes[r.s3]) || !a.closes {
					t.Errorf("%s, stalled before %.20q: %v, closes=%t, %v", name, text[sent:], a, a.closes, err)
				}
				return nil
			})
		}
	}
	b.registry.check(clients.Wait())
	if stored := b.registry.stored(testBucket); len(stored) > 0 {
		t.Errorf("stored %v", stored)
	}
}

// serveImpatiently returns the address of a server with a short stall timeout.
func serveImpatiently(t *testing.T, h http.Handler) string {
	server := httptest.NewUnstartedServer(h)
	server.Listener = front.NewListener(patientWrites{server.Listener}, 10*time.Millisecond, front.NewPlaces(), nil)
	server.Config.ConnContext = front.ConnContext
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// patientWrites accepts connections without a write deadline. On a busy machine, the short stall timeout can pass before
// the response's first write is even tried.
type patientWrites struct{ net.Listener }

func (l patientWrites) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return patientConn{conn.(*net.TCPConn)}, nil
}

type patientConn struct{ *net.TCPConn }

func (patientConn) SetWriteDeadline(time.Time) error { return nil }

// wireText is request.text for either API.
func (r apiRequest) wireText() string {
	if !r.s3 || r.unsigned {
		return r.text()
	}
	signed := httptest.NewRequest(r.method, "http://pek3a.qs.test"+r.target, nil)
	signed.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	for _, line := range r.header {
		name, value, _ := strings.Cut(line, ": ")
		signed.Header.Set(name, value)
	}
	signer := signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "us-east-1"}
	signer.Sign(signed, signed.Header.Get("X-Amz-Content-Sha256"), testNow)
	r.header, r.unsigned = nil, true
	for name := range signed.Header {
		r.header = append(r.header, fmt.Sprintf("%s: %s", name, signed.Header.Get(name)))
	}
	return r.text()
}

func sendAndWait(addr, text string) (answer, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return answer{}, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testwait.Timeout))
	io.WriteString(conn, text)
	return readAnswer(bufio.NewReader(conn), "PUT")
}
