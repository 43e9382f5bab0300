package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// What is watched is shown again until somebody interrupts it, a document a line.
func TestWatchShowsItAgain(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	looks, api := 0, testadmin.Handler(newFakeCluster(), server.Config{})
	listener := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/status" {
			if looks++; looks == 4 {
				cancel()
			}
		}
		api.ServeHTTP(w, r)
	}))
	defer listener.Close()
	var out, errs bytes.Buffer
	run(ctx, []string{"status", "--watch=1ms", "-o", "json", "--admin", listener.URL}, &out, &errs, func(string) string { return "" })
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 3 {
		t.Fatalf("%d lines, want 3: %s%s", len(lines), out.String(), errs.String())
	}
	for _, line := range lines {
		if s := (admin.Status{}); json.Unmarshal([]byte(line), &s) != nil || s.Health != admin.HealthOK {
			t.Errorf("%q is no status", line)
		}
	}
}
