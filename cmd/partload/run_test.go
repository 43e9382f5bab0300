package main

import (
	"bytes"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/internal/terminal"
)

func TestBothDialectsGiveTheSameRows(t *testing.T) {
	ours, theirs := &fakeServer{}, &fakeS3{}
	args := []string{"--workload", file(t, smallMix), "--ops", "300"}
	status, a, stderr := partload(t, startFake(t, ours), args...)
	status3, b, stderr3 := s3Load(t, startFakeS3(t, theirs), append(args, "--verify", "--payload", "signed-chunks")...)
	if status != 0 || status3 != 0 || len(ours.objects)+len(ours.uploads)+len(theirs.objects)+len(theirs.uploads) != 0 {
		t.Fatalf("status %d and %d, stderr %q and %q; or something is left behind", status, status3, stderr, stderr3)
	}
	if x, y := slices.Sorted(maps.Keys(a.Operations)), slices.Sorted(maps.Keys(b.Operations)); !slices.Equal(x, y) || len(x) != 14 {
		t.Errorf("rows %v and %v", x, y)
	}
}

func TestABrokenConnectionOfS3IsTriedAgain(t *testing.T) {
	f := &fakeS3{}
	f.fault = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost && f.faults.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		return false
	}
	status, r, stderr := s3Load(t, startFakeS3(t, f), "--workload", "initiate-abort", "--ops", "4")
	if status != 0 || r.Operations["initiate"].Errors["connection"] != 1 {
		t.Errorf("status %d, errors %v, stderr %q", status, r.Operations["initiate"].Errors, stderr)
	}
}

func TestBoundsAreNeverExceeded(t *testing.T) {
	for bound, cost := range map[string]func(*http.Request) int64{
		"max-bytes":    func(r *http.Request) int64 { return r.ContentLength },
		"max-requests": func(*http.Request) int64 { return 1 },
	} {
		var spent atomic.Int64
		f := &fakeServer{fault: func(_ http.ResponseWriter, r *http.Request) bool {
			if q := r.URL.Query(); r.Method != http.MethodDelete && !q.Has("versions") && !q.Has("uploads") { // the cleanup
				spent.Add(cost(r))
			}
			return false
		}}
		status, r, stderr := partload(t, startFake(t, f), "--workload", file(t, "mix: [{do: put, size: 5}]"), "--duration", "1h", "--"+bound, "100")
		if status != 0 || r.EndedBy != bound || spent.Load() != 100 || len(f.objects) != 0 {
			t.Errorf("%s: status %d, ended by %q, %d spent, %d left, stderr %q", bound, status, r.EndedBy, spent.Load(), len(f.objects), stderr)
		}
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	other := startFake(t, &fakeServer{fault: func(http.ResponseWriter, *http.Request) bool {
		t.Error("a server that was not named got a request")
		return false
	}})
	named := httptest.NewServer(http.RedirectHandler(other, http.StatusTemporaryRedirect))
	defer named.Close()
	if status, _, stderr := partload(t, named.URL); status != 1 || !strings.Contains(stderr, "307") {
		t.Errorf("status %d, stderr %q", status, stderr)
	}
}

func TestReportsAreSavedEvaluatedAndCompared(t *testing.T) {
	saved := filepath.Join(t.TempDir(), "r")
	status, _, stderr := partload(t, startFake(t, &fakeServer{}), "--ops", "50", "--part-size", "10",
		"--slo", "put.p99<1us,lost==0", "--report", saved+".json", "--report", saved+".html")
	page, _ := os.ReadFile(saved + ".html")
	if status != 3 || !bytes.Contains(page, []byte("Objective missed")) || bytes.Contains(page, []byte("hidden-secret")) {
		t.Errorf("status %d, stderr %q, page %s", status, stderr, page)
	}
	if status, _, stderr := command[any](t, "report", saved+".json", "--slo", "put.p99>=1us,errors<0.1%"); status != 0 {
		t.Errorf("evaluated again: status %d, stderr %q", status, stderr)
	}
	if status, c, stderr := command[analysis.Comparison](t, "cmp", saved+".json", filepath.Dir(saved)); status != 0 || c.Differences[0].Percent != 0 {
		t.Errorf("cmp: status %d, %+v, stderr %q", status, c, stderr)
	}
}

func TestAgentsMakeOneReportAndOneLedger(t *testing.T) {
	one := asProgram + "=1 " + terminal.Word(os.Args[0]) + " agent"
	address, puts := startFake(t, &fakeServer{}), file(t, "mix: [{do: put, size: 100}]")
	status, r, stderr := partload(t, address, "--workload", puts, "--agent", one, "--agent", one, "--clients", "5", "--rate", "101/s", "--duration", "1s", "--verify")
	const preloaded = 2 * 4
	if status != 0 || len(r.Hosts) != 2 || r.Clients != 5 || r.Operations["put_object"].Count != 101 || r.Ledger.Acknowledged != 101+preloaded {
		t.Errorf("status %d, %+v, ledger %+v, stderr %q", status, r, r.Ledger, stderr)
	}
	for _, bad := range []string{"exit 7", "echo welcome", "cat"} {
		if status, _, stderr := partload(t, address, "--workload", puts, "--agent", one, "--agent", bad); status != 1 || !strings.Contains(stderr, "agent 2") {
			t.Errorf("agent %q: status %d, stderr %q", bad, status, stderr)
		}
	}
}
