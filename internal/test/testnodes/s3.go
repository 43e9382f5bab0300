package testnodes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/signature"
)

// S3 sends signed requests to one endpoint. It never retries.
type S3 struct {
	URL  string           // such as http://127.0.0.1:9000
	Key  signature.Signer // without an access key, requests are anonymous; the default region is us-east-1
	HTTP *http.Client     // default http.DefaultClient
}

// Response is a complete HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

// As returns a client that signs with another key.
func (s S3) As(accessKeyID, secret string) S3 {
	s.Key = signature.Signer{AccessKeyID: accessKeyID, Secret: secret}
	return s
}

// Do sends a request, and accepts any status. target is escaped and includes the query; header has
// alternating names and values.
func (s S3) Do(ctx context.Context, method, target, body string, header ...string) (Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, s.URL+target, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	for pair := range slices.Chunk(header, 2) {
		r.Header.Add(pair[0], pair[1])
	}
	if s.Key.AccessKeyID != "" {
		s.Key.Region = cmp.Or(s.Key.Region, "us-east-1")
		s.Key.Sign(r, signature.UnsignedPayload, time.Now())
	}
	resp, err := cmp.Or(s.HTTP, http.DefaultClient).Do(r)
	if err != nil {
		return Response{}, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return Response{resp.StatusCode, resp.Header, string(b)}, err
}

// OK is like Do, but also returns an error for a status of 300 or more.
func (s S3) OK(ctx context.Context, method, target, body string, header ...string) (Response, error) {
	r, err := s.Do(ctx, method, target, body, header...)
	if err == nil && r.Status >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: status %d: %s", method, target, r.Status, r.Body)
	}
	return r, err
}
