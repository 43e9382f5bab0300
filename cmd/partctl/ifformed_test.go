package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/node/admin"
)

func TestIfFormedPassesOnlyWithoutAnyMember(t *testing.T) {
	unready := func(body string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, body, http.StatusServiceUnavailable)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	const stopped = "http://127.0.0.1:1"
	waiting, member := unready(`{"code": "not_ready", "unformed": true}`), unready(`{"code": "not_ready"}`)
	for name, c := range map[string]struct {
		nodes  []string
		status int
	}{"failed install": {[]string{stopped, waiting}, 0}, "no quorum": {[]string{stopped, waiting, member}, 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, out, errs := partctl(t, newFakeCluster(), "wait", "--timeout=0", "--if-formed", "--admin", strings.Join(c.nodes, ","))
			if status != c.status {
				t.Errorf("exit status %d, want %d: %s%s", status, c.status, out, errs)
			}
		})
	}
}

func TestTheHoldIsOnlyForAnotherRelease(t *testing.T) {
	for release, holds := range map[string]bool{version.String(): false, "v0.7.0": true} {
		f := newFakeCluster()
		f.version = admin.Upgrade{Members: []admin.UpgradeMember{{Program: release}, {}}}
		status, out, _ := partctl(t, f, "upgrade", "--hold", "--if-other-release")
		if status != 0 || strings.Contains(out, "keeps its version") != holds {
			t.Errorf("%s: exit status %d: %s", release, status, out)
		}
	}
}
