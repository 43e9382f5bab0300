package apitest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/signature"
)

// request is a request as it will be signed.
type request struct {
	method, target string
	header         []string // "Name: value"
	body           string
	host           string

	signer  *signature.Signer // default: the root's
	content string            // x-amz-content-sha256; default: the SHA-256 of the body
	at      time.Time         // default: now
	spoil   func(*http.Request)
}

type answer struct {
	status int
	header http.Header
	body   string
}

// code is that of an error.
func (a answer) code() string {
	var e struct{ Code string }
	_ = xml.Unmarshal([]byte(a.body), &e)
	return e.Code
}

func (r request) build(t testing.TB, endpoint string) *http.Request {
	t.Helper()
	method := r.method
	if method == "" {
		method = "GET"
	}
	req, err := http.NewRequestWithContext(t.Context(), method, endpoint+r.target, strings.NewReader(r.body))
	if err != nil {
		t.Fatal(err)
	}
	req.Host = r.host
	for _, line := range r.header {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Set(name, value)
	}
	if r.content == "" {
		sum := sha256.Sum256([]byte(r.body))
		r.content = hex.EncodeToString(sum[:])
	}
	if r.at.IsZero() {
		r.at = time.Now()
	}
	if r.signer == nil {
		r.signer = &signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "eu-anywhere"}
	}
	r.signer.Sign(req, r.content, r.at)
	if r.spoil != nil {
		r.spoil(req)
	}
	return req
}

// client takes answers as they are.
var client = &http.Client{
	Transport:     &http.Transport{DisableCompression: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func (s *server) do(r request) answer {
	s.T.Helper()
	resp, err := client.Do(r.build(s.T, s.endpoint))
	if err != nil {
		s.T.Fatalf("%s %s: %v", r.method, r.target, err)
	}
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" { // it never ends
		return answer{resp.StatusCode, resp.Header, ""}
	}
	var body bytes.Buffer
	if _, err := io.Copy(&body, resp.Body); err != nil {
		s.T.Fatalf("%s %s: %v", r.method, r.target, err)
	}
	a := answer{resp.StatusCode, resp.Header, body.String()}
	a.check(s.T, r)
	return a
}

// check verifies the properties that every response must have.
func (a answer) check(t testing.TB, r request) {
	t.Helper()
	id := a.header.Get("X-Amz-Request-Id")
	if len(id) != 16 || strings.Trim(id, "0123456789ABCDEF") != "" || a.header.Get("X-Amz-Id-2") == "" || a.header.Get("Date") == "" {
		t.Errorf("%s %s: headers %v", r.method, r.target, a.header)
	}
	if strings.Contains(a.body, `xmlns=""`) {
		t.Errorf("%s %s: an element has no namespace: %s", r.method, r.target, a.body)
	}
	if a.status < 400 {
		return
	}
	var e struct {
		XMLName                  xml.Name
		Code, Message, RequestId string //nolint:revive // as it is on the wire
	}
	err := xml.Unmarshal([]byte(a.body), &e)
	switch {
	case r.method == "HEAD":
		if a.body != "" {
			t.Errorf("HEAD %s has a body: %s", r.target, a.body)
		}
	case err != nil || e.XMLName != (xml.Name{Local: "Error"}) || e.Code == "" || e.Message == "" || e.RequestId != id:
		t.Errorf("%s %s: %d %s", r.method, r.target, a.status, a.body)
	}
}

// must sends a request and expects a status.
func (s *server) must(r request, status int) answer {
	s.T.Helper()
	a := s.do(r)
	if a.status != status {
		s.T.Fatalf("%s %s = %d %s, want %d", r.method, r.target, a.status, a.body, status)
	}
	return a
}

// refuses sends a request and expects an error.
func (s *server) refuses(r request, status int, code string) {
	s.T.Helper()
	if a := s.do(r); a.status != status || r.method != "HEAD" && a.code() != code {
		s.T.Errorf("%s %s = %d %s, want %d %s", r.method, r.target, a.status, a.body, status, code)
	}
}

// unsigned takes the signature away.
func unsigned(r *http.Request) { r.Header.Del("Authorization") }

// askQingStor sends a request in the other dialect.
func (s *server) askQingStor(r request) answer {
	s.T.Helper()
	target, err := url.Parse(r.target)
	s.Must(err)
	bucket, key, _ := strings.Cut(target.Path[1:], "/")
	header := http.Header{}
	for _, line := range r.header {
		name, value, _ := strings.Cut(line, ": ")
		header.Set(name, value)
	}
	resp, err := s.qingstor.Do(s.T.Context(), qsclient.Request{
		Method: r.method, Bucket: bucket, Key: key, Query: target.Query(), Header: header, Body: strings.NewReader(r.body), Size: int64(len(r.body)),
	})
	s.Must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	s.Must(err)
	return answer{resp.StatusCode, resp.Header, string(body)}
}

func (s *server) getByQingStor(bucket, setting string) answer {
	s.T.Helper()
	return s.askQingStor(request{target: "/" + bucket + "?" + setting})
}

func (s *server) setByQingStor(bucket, setting, document string) {
	s.T.Helper()
	if a := s.askQingStor(request{method: "PUT", target: "/" + bucket + "?" + setting, body: document}); a.status != 200 {
		s.T.Fatalf("%s: %d %s", setting, a.status, a.body)
	}
}

func decode[T any](t testing.TB, a answer) (v T) {
	t.Helper()
	if err := xml.Unmarshal([]byte(a.body), &v); err != nil {
		t.Fatalf("%v: %s", err, a.body)
	}
	return v
}
