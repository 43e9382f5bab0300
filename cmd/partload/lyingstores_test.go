package main

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/test/testtier"
)

// truth is what a store has really done. It shares no code with the report.
type truth struct {
	requests int64 // that the store could serve
	writes   int64 // that it acknowledged
	uploaded int64 // the parts and objects among them
	objects  int64 // that it acknowledged
	lies     int64
}

// A lie changes an exchange, and reports whether it did.
type lie func(x exchange, t truth) bool

func (x exchange) storesObject() bool {
	return x.kind == "POST upload" || x.kind == "PUT" && strings.Count(x.key, "/") > 1
}

var lyingStores = []struct {
	name           string
	lie            lie
	grade          report.Grade // if the store has lied; otherwise it is OK
	finding        string       // one of these, or none if it is empty
	errors, status int          // it refuses so many requests in the middle of the run with this status
}{
	{name: "honest"},
	{name: "loses its first object", grade: report.Failed, finding: "lost_object false_404 skipped_key", lie: func(x exchange, t truth) bool {
		if !x.storesObject() || t.lies > 0 {
			return false
		}
		delete(x.store.objects, x.key)
		return true
	}},
	{name: "spoils its first object", grade: report.Failed, finding: "wrong_bytes", lie: func(x exchange, t truth) bool {
		if !x.storesObject() || t.lies > 0 {
			return false
		}
		x.store.objects[x.key][0] ^= 1
		return true
	}},
	{name: "loses parts", grade: report.Failed, finding: "lost_part", lie: func(x exchange, t truth) bool {
		if x.kind != "PUT upload" {
			return false
		}
		clear(x.store.uploads[x.upload])
		return true
	}},
	{name: "keeps stale objects", grade: report.Failed, finding: "false_hit stale_read stale_list", lie: func(x exchange, _ truth) bool {
		x.undo()
		return x.before != nil && (x.kind == "DELETE" || x.storesObject())
	}},
	{name: "stalls", grade: report.Missed, lie: func(_ exchange, t truth) bool {
		if t.requests == 40 {
			time.Sleep(2500 * time.Millisecond)
		}
		return t.requests == 40
	}},
	{name: "fails briefly", grade: report.OK, errors: 1, status: 503},
	{name: "fails for longer than the retries", grade: report.Warning, errors: 3, status: 500},
	{name: "refuses", grade: report.Failed, errors: 1, status: 403},
}

func TestEveryWorkloadAgainstEveryLyingStore(t *testing.T) {
	testtier.Gate(t)
	for _, workload := range append(load.Classic(), "mix") {
		for _, store := range lyingStores {
			t.Run(workload+"/"+store.name, func(t *testing.T) {
				t.Parallel()
				args := []string{"--workload", workload, "--parts", "1", "--part-size", "3000", "--objects", "1"}
				if workload == "mix" {
					args = []string{"--workload", file(t, smallMix)}
				}
				var actual truth
				f := &fakeServer{}
				url := startFake(t, f)
				f.fault = lying(f, &actual, store.lie, store.errors, store.status)
				status, r, stderr := partload(t, url, append(args, "--api", "qingstor", "--clients", "1", "--ops", "200", "--retries", "2",
					"--ledger", file(t, ""), "--verify", "--slo", "max<2s")...)
				f.locked(func() {})
				want := report.OK
				if actual.lies > 0 {
					want = store.grade
				}
				if wantStatus := map[report.Grade]int{report.Failed: 1, report.Missed: 3}[want]; status != wantStatus {
					t.Fatalf("status %d after %d lies, want %d: %v %s", status, actual.lies, wantStatus, r.Verdict(), stderr)
				}
				if r.Operations == nil && strings.Contains(stderr, "prepare: lost_part") {
					return
				}
				if r.Verdict().Grade != want {
					t.Errorf("%v, want %s", r.Verdict(), want)
				}
				findings := r.Details()
				if accused := want == report.Failed && store.finding != ""; accused != (len(findings) > 0) ||
					accused && !strings.Contains(store.finding, findings[0].Kind) {
					t.Errorf("findings %v, want one of %q", findings, store.finding)
				}
				checkFigures(t, &r, actual, int64(store.errors))
			})
		}
	}
}

// lying returns a fault that logs the truth.
func lying(f *fakeServer, actual *truth, tell lie, errors, status int) func(http.ResponseWriter, *http.Request) bool {
	plant(f, func(x exchange) {
		actual.requests++
		if tell != nil && tell(x, *actual) {
			actual.lies++
		}
		if x.Code >= 300 || strings.Count(x.key, "/") == 1 || x.method == http.MethodGet || x.method == http.MethodHead {
			return
		}
		actual.writes++
		if x.method == http.MethodPut {
			actual.uploaded++
		}
		if x.storesObject() {
			actual.objects++
		}
	})
	serve := f.fault
	return func(w http.ResponseWriter, r *http.Request) (refused bool) {
		const afterPreparing = 30
		f.locked(func() {
			if refused = actual.requests >= afterPreparing && actual.lies < int64(errors); refused {
				actual.lies++
				fail(w, status, "refused")
			}
		})
		return refused || serve(w, r)
	}
}

func checkFigures(t *testing.T, r *report.Report, actual truth, failedRequests int64) {
	t.Helper()
	prepared := map[string]int64{"get": 1, "range": 1, "list-parts": 1, "file": 4}[filepath.Base(r.Workload)]
	uploaded := prepared + r.Operations["put_part"].Count + r.Operations["put_object"].Count
	if r.Errors != failedRequests || uploaded != actual.uploaded || r.Ledger.Acknowledged != actual.writes {
		t.Errorf("%d errors, %d uploads and %d writes; the store had %+v", r.Errors, uploaded, r.Ledger.Acknowledged, actual)
	}
	if r.Verdict().Grade == report.OK && r.Errors == 0 && r.ObjectsRead() < actual.objects {
		t.Errorf("%d objects were stored, but only %d read", actual.objects, r.ObjectsRead())
	}
}

func TestEveryKindOfObjectiveCanFail(t *testing.T) {
	t.Parallel()
	f := &fakeServer{}
	plant(f, func(x exchange) {
		switch time.Sleep(2 * time.Millisecond); {
		case x.kind == "POST upload" && f.faults.Add(1)%2 == 0:
			x.Code = http.StatusInternalServerError
		case x.kind == "HEAD":
			x.Code = http.StatusNotFound
		case x.kind == "PUT upload" && f.faults.Load() == 4:
			clear(x.store.uploads[x.upload])
			f.faults.Add(2)
		case x.kind == "range":
			x.Body.Bytes()[0] ^= 1
		}
	})
	const objectives = "p50<1ms,p90<1ms,p95<1ms,p99<1ms,p999<1ms,max<1ms,get.ttfb_p50<1ms,get.ttfb_p99<1ms,gap<1ms,rate>1000,mib>100," +
		"errors==0,errors<0.1%,failed==0,upload.failed==0,upload.errors<0.1%,lost==0,wrong==0,false_404==0"
	_, r, stderr := partload(t, startFake(t, f), "--workload", file(t, smallMix), "--ops", "400", "--clients", "1", "--retries", "0",
		"--slo", objectives)
	if len(r.SLO) != strings.Count(objectives, ",")+1 {
		t.Fatalf("%+v: %s", r.SLO, stderr)
	}
	for _, o := range r.SLO {
		if o.Met || o.Measured == "not measured" {
			t.Errorf("%+v", o)
		}
	}
	unmeasured := "lost==0,wrong==0,delete.failed==0,delete.errors==0,delete.gap<1m"
	_, r, _ = partload(t, startFake(t, &fakeServer{}), "--workload", "upload", "--parts", "1", "--part-size", "10", "--ops", "1",
		"--clients", "1", "--ledger", file(t, ""), "--slo", unmeasured)
	if got := strings.Join(r.Missed(), ","); strings.ReplaceAll(got, " (not measured)", "") != unmeasured {
		t.Errorf("missed: %s", got)
	}
}
