package main

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestUnwritableFilesAreRefusedBeforeTheRun(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.Mkdir("dir.html", 0o700), os.Symlink("new.json", "link.json"), os.WriteFile("old.html", []byte("old"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	address := startFake(t, &fakeServer{fault: func(_ http.ResponseWriter, r *http.Request) bool {
		t.Errorf("the run began: %s %s", r.Method, r.URL)
		return false
	}})
	t.Setenv("TMPDIR", "missing")
	for _, c := range []struct {
		args, want string
		status     int
	}{
		{"--report missing/r.html", "--report: cannot write /", 2},
		{"--report old.html --report new.html --report dir.html", "dir.html: is a directory", 2},
		{"--report link.json --ledger new.json", "would overwrite the ledger", 2},
		{"--ledger missing/ledger", "--ledger: cannot write /", 1},
		{"--ledger old.html", "--ledger: old.html: not a ledger", 1},
		{"--ledger missing/ledger --report old.html", "old.html is from an earlier run", 1},
		{"--verify", "add --ledger FILE", 1},
	} {
		status, _, stderr := partload(t, address, strings.Fields("--api qingstor --ops 1 "+c.args)...)
		if status != c.status || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: status %d, %q; want %d and %q", c.args, status, stderr, c.status, c.want)
		}
	}
	left, _ := os.ReadDir(".")
	if old, _ := os.ReadFile("old.html"); len(left) != 3 || left[1].Name() != "link.json" || string(old) != "old" {
		t.Errorf("the checks left %v, and %q in the old report", left, old)
	}
}
