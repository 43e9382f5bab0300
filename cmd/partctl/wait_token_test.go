package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/server"
)

// A node that requires a token creates its own only after the cluster has formed.
func TestWaitOutlastsANodeThatHasNoTokenYet(t *testing.T) {
	dir := t.TempDir()
	token, err := datadir.Token(dir)
	if err != nil {
		t.Fatal(err)
	}
	node := testadmin.Handler(newFakeCluster(), server.Config{Access: server.Access{
		Own: func() (string, string) { return token, filepath.Join(dir, datadir.TokenName) },
	}})
	for given, want := range map[string]int{"": 0, "a wrong token": 4} {
		var probes atomic.Int32
		listener := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/readyz" && probes.Add(1) == 1:
				http.Error(w, `{"code":"unavailable"}`, http.StatusServiceUnavailable)
			case probes.Load() < 2:
				http.Error(w, `{"code":"unauthorized"}`, http.StatusUnauthorized)
			default:
				node.ServeHTTP(w, r)
			}
		}))
		var out bytes.Buffer
		status := run(t.Context(), []string{"wait", "--admin", listener.URL}, &out, &out, func(name string) string { return map[string]string{tokenEnv: given}[name] })
		listener.Close()
		if status != want || given != "" && probes.Load() != 1 {
			t.Errorf("with the token %q: status %d after %d probes, want %d: %s", given, status, probes.Load(), want, &out)
		}
	}
}
