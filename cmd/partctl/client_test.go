package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/server"
)

// Partctl finds the token of a node on its own machine, and reads no other file that
// what listens there names.
func TestTheTokenIsFound(t *testing.T) {
	dir := t.TempDir()
	token, err := datadir.Token(dir)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, datadir.TokenName)
	elsewhere := filepath.Join(dir, "id_ed25519")
	if err := os.WriteFile(elsewhere, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	noToken := filepath.Join(t.TempDir(), datadir.TokenName)
	if err := os.WriteFile(noToken, []byte("another secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ named, sent string }{
		{file, "Bearer " + token},
		{elsewhere, ""},
		{noToken, ""},
		{filepath.Join(dir, "none", datadir.TokenName), ""},
	} {
		node := testadmin.Handler(newFakeCluster(), server.Config{Access: server.Access{Own: func() (string, string) { return token, tc.named }}})
		var sent []string
		listener := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sent = append(sent, r.Header.Get("Authorization"))
			node.ServeHTTP(w, r)
		}))
		var out, errs bytes.Buffer
		status := run(t.Context(), []string{"status", "--admin", listener.URL}, &out, &errs, func(string) string { return "" })
		listener.Close()
		if status != 0 || strings.Join(sent, ",") != ","+tc.sent {
			t.Errorf("%s: status %d, sent %q, want %q: %s", tc.named, status, sent, tc.sent, errs.String())
		}
	}
}

// The next node is asked if one does not answer; what changes something is sent again
// only if nothing reached the first.
func TestTheFirstNodeThatAnswersIsAsked(t *testing.T) {
	changes := 0
	half := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			changes++
		}
		http.Error(w, `{"code":"unavailable"}`, http.StatusServiceUnavailable)
	}))
	defer half.Close()
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	sound := httptest.NewServer(testadmin.Handler(newFakeCluster(), server.Config{}))
	defer sound.Close()
	for _, tc := range []struct {
		command, nodes string
		want           int
	}{
		{"status", gone.URL + "," + half.URL + "," + sound.URL, 0},
		{"repair pause", gone.URL + ", " + sound.URL, 0},
		{"repair pause", half.URL + "," + sound.URL, 4},
		{"status", gone.URL + "," + gone.URL, 4},
		{"object inspect photos none", sound.URL + "," + gone.URL, 0},
	} {
		var out, errs bytes.Buffer
		if got := run(t.Context(), append(strings.Fields(tc.command), "--admin", tc.nodes), &out, &errs, func(string) string { return "" }); got != tc.want {
			t.Errorf("%s by %s: status %d, want %d: %s", tc.command, tc.nodes, got, tc.want, errs.String())
		}
	}
	if changes != 1 {
		t.Errorf("%d changes reached the node that was half there, want 1", changes)
	}
}
