package remote

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestVirtualHostWithSessionToken(t *testing.T) {
	const token = "the+session/token"
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if signed := r.Header.Get("Authorization"); !strings.Contains(signed, "x-amz-security-token") || strings.Contains(signed, "accept-encoding") {
			t.Errorf("Authorization: %s", signed)
		}
		if r.URL.Path == "/refused" {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, "<Error><Code>ExpiredToken</Code><Message>%s has expired</Message></Error>", r.Header.Get("X-Amz-Security-Token"))
			return
		}
		fmt.Fprint(w, r.Host, r.RequestURI, " ", r.Header.Get("Accept-Encoding"))
	}))
	defer s.Close()
	host := strings.Replace(s.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	c, err := New(Config{Endpoint: "http://" + host, Bucket: "my.photos", VirtualHost: true, AccessKeyID: "id", Secret: "secret", SessionToken: token})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for key, path := range map[string]string{"": "/", "a b": "/a%20b", "/x": "//x", "../x": "/../x", "@a.localhost": "/%40a.localhost"} {
		resp, err := c.Do(t.Context(), Request{Method: http.MethodGet, Key: key, Header: http.Header{"Accept-Encoding": {"gzip"}}})
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if want := "my.photos." + host + path + " gzip"; string(got) != want {
			t.Errorf("key %q was sent to %s, want %s", key, got, want)
		}
	}
	if err := c.XML(t.Context(), Request{Method: http.MethodGet, Key: "refused"}, nil); fmt.Sprint(err) != "400 ExpiredToken: [redacted] has expired" {
		t.Errorf("the error is %v", err)
	}
}

func TestBucketsThatCannotBeVirtualHosts(t *testing.T) {
	for _, c := range [][2]string{
		{"http://127.0.0.1:1", "b"}, {"http://[::1]", "b"}, {"http://localhost", "Upper"}, {"http://localhost", "a_b"}, {"http://localhost", "a..b"},
		{"http://localhost", "localhost:1#"}, {"http://localhost", "a@b"}, {"http://localhost", "a."}, {"http://localhost", strings.Repeat("a", 64)},
	} {
		if _, err := New(Config{Endpoint: c[0], Bucket: c[1], VirtualHost: true, AccessKeyID: "id", Secret: "secret"}); err == nil {
			t.Errorf("bucket %q at %s was accepted", c[1], c[0])
		}
	}
}
