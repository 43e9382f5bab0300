package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestWrongDialectSuggestsTheRightOne(t *testing.T) {
	for _, c := range []struct{ dialect, header, want string }{
		{"qingstor", "X-Amz-Request-Id", "--api s3"},
		{"s3", "X-Qs-Request-Id", "--api qingstor"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(c.header, "1")
			w.WriteHeader(http.StatusBadRequest)
		}))
		status, _, stderr := partload(t, server.URL, "--api", c.dialect)
		server.Close()
		if status != 1 || !strings.Contains(stderr, c.want) {
			t.Errorf("--api %s: status %d, %q; want %q", c.dialect, status, stderr, c.want)
		}
	}
}
