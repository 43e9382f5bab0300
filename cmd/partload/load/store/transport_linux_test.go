package store

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

func TestEveryAddressOfANameGetsRequests(t *testing.T) {
	var mu sync.Mutex
	got, port := map[string]int{}, "0"
	for _, address := range []string{"127.0.0.2", "127.0.0.3"} {
		listener, err := net.Listen("tcp", net.JoinHostPort(address, port))
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ = net.SplitHostPort(listener.Addr().String())
		handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			got[address+" "+strings.TrimSuffix(r.Host, ":"+port)+r.URL.Path]++
		})
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
		server.Start()
		t.Cleanup(server.Close)
	}
	stores, hangUp := Target{
		Endpoints: []string{"http://store.invalid:" + port}, Dialect: "s3", Region: "r", VirtualHost: true,
		AccessKeyID: "a", SecretAccessKey: "b",
		LookUp: func(context.Context, string) ([]string, error) {
			return []string{"127.0.0.4", "127.0.0.2", "127.0.0.3"}, nil
		},
	}.Open(1)
	defer hangUp()
	for range 15 {
		if err := errors.Join(stores[0].DeleteObject(t.Context(), "bucket", "k"), stores[0].Abort(t.Context(), "bucket", "k", "id")); err != nil {
			t.Fatal(err)
		}
	}
	// The address that refuses connections leaves its share to the next.
	if got["127.0.0.2 bucket.store.invalid/k"] != 20 || got["127.0.0.3 bucket.store.invalid/k"] != 10 {
		t.Errorf("requests: %v", got)
	}
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A transport may still read a request's body while the response is being read.
func TestTheBodyOfACompleteOutlivesTheResponseHeaders(t *testing.T) {
	var body io.Reader
	client := &http.Client{Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
		body = r.Body
		return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader("<CompleteMultipartUploadResult/>"))}, nil
	})}
	to := openS3(Target{Region: "r", AccessKeyID: "a", SecretAccessKey: "b"}, "http://store.invalid", client)
	if err := to.Complete(t.Context(), "bucket", "k", "id", nil); err != nil {
		t.Fatal(err)
	}
	if sent, err := io.ReadAll(body); err != nil || !strings.Contains(string(sent), "CompleteMultipartUpload") {
		t.Errorf("the transport can read %q, %v", sent, err)
	}
}
