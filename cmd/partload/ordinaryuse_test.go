package main

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

var tinyUploads = []string{"--workload", "upload", "--parts", "1", "--part-size", "100", "--clients", "1", "--ops", "30"}

func TestACorrectStoreIsNotAccused(t *testing.T) {
	t.Parallel()
	status, _, stderr := s3Load(t, startFakeS3(t, &fakeS3{}), "--workload", "upload", "--part-size", "1MiB")
	if status != 2 || !strings.Contains(stderr, "--parts 1") {
		t.Errorf("parts that are too small: status %d, %s", status, stderr)
	}
	expired := &fakeS3{}
	expired.fault = func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || !r.URL.Query().Has("uploadId") {
			return false
		}
		failS3(w, http.StatusBadRequest, "ExpiredToken")
		return true
	}
	if status, r, stderr := s3Load(t, startFakeS3(t, expired), tinyUploads...); status != 1 || r.Details() != nil {
		t.Errorf("an expired token: status %d, %v, %s", status, r.Details(), stderr)
	}
	for _, workload := range []string{"mixed", "put"} {
		kms := &fakeS3{encrypts: true}
		status, r, stderr := s3Load(t, startFakeS3(t, kms), "--workload", workload,
			"--part-size", "100", "--clients", "1", "--ops", "39", "--verify")
		if status != 0 || r.Ledger.Objects == 0 {
			t.Errorf("%s with other ETags than the MD5: status %d, %v, %s", workload, status, r.Verdict(), stderr)
		}
	}
}

func TestEncryptionIsAppliedOrRefused(t *testing.T) {
	t.Parallel()
	status, _, stderr := s3Load(t, startFakeS3(t, &fakeS3{}), "--workload", file(t, smallMix), "--encrypt", "sse-s3")
	if status != 1 || !strings.Contains(stderr, "ignores --encrypt") {
		t.Errorf("status %d, %s", status, stderr)
	}
	unable := &fakeS3{}
	unable.fault = func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("X-Amz-Server-Side-Encryption") == "" {
			return false
		}
		failS3(w, http.StatusNotImplemented, "NotImplemented")
		return true
	}
	if status, r, _ := s3Load(t, startFakeS3(t, unable), append(tinyUploads, "--encrypt", "sse-kms")...); status != 1 || r.Errors > 2 {
		t.Errorf("a store that cannot encrypt: status %d, %v", status, r.Verdict())
	}
	for _, args := range []string{"--api qingstor --encrypt sse-s3", "--api s3 --encrypt aes", "--api s3 --virtual-host", "--warm-up -1s"} {
		if status, _, stderr := partload(t, "http://127.0.0.1:1", strings.Fields(args)...); status != 2 {
			t.Errorf("%s: status %d, %s", args, status, stderr)
		}
	}
}

func TestARateSendsTheSameForOneSeed(t *testing.T) {
	t.Parallel()
	var sent []int64
	for _, delay := range []time.Duration{0, 30 * time.Millisecond} {
		f := &fakeServer{fault: func(http.ResponseWriter, *http.Request) bool { time.Sleep(delay); return false }}
		_, r, _ := partload(t, startFake(t, f), "--workload", file(t, "mix: [{do: put, size: 1-99999}]"), "--rate", "200/s", "--duration", "0.3s")
		sent = append(sent, r.Bytes)
	}
	if sent[0] == 0 || sent[0] != sent[1] {
		t.Errorf("the stores got %v bytes", sent)
	}
}

func TestADeleteThatHangsIsCounted(t *testing.T) {
	t.Parallel()
	var hung atomic.Bool
	f := &fakeServer{fault: func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete && !hung.Swap(true) {
			<-r.Context().Done()
		}
		return false
	}}
	status, r, _ := partload(t, startFake(t, f), append(tinyUploads, "--timeout", "2s", "--strict")...)
	if status != 1 || r.Operations["delete_object"].Errors["timeout"] != 1 {
		t.Errorf("status %d, %+v", status, r.Operations["delete_object"].Errors)
	}
}

func TestOneLedgerServesTwoStores(t *testing.T) {
	t.Parallel()
	a, b, path := &fakeServer{}, &fakeServer{}, file(t, "")
	urls := []string{startFake(t, a), startFake(t, b)}
	for _, url := range urls {
		if status, r, _ := partload(t, url, append(tinyUploads, "--ledger", path, "--verify")...); status != 0 {
			t.Fatal(r.Verdict())
		}
	}
	if status, v, stderr := verify(t, path); status != 0 || v.Objects != 8 {
		t.Errorf("status %d, %d objects, %s", status, v.Objects, stderr)
	}
	if status, v, _ := verify(t, path, "--endpoint", urls[1]); status != 1 || v.Lost > 0 || v.Objects != 4 || v.Elsewhere[0] != urls[0] {
		t.Errorf("through one store: status %d, %v", status, v.Verdict())
	}
	if status, _, _ := command[any](t, "clean", "--ledger", path, "--endpoint", urls[1]); status != 1 || len(a.objects) != 4 {
		t.Errorf("cleaning one store: status %d, %d objects in the other", status, len(a.objects))
	}
	status, counts, stderr := command[map[string]int](t, "clean", "--ledger", path)
	if status != 0 || counts["deleted"] != 4 || len(a.objects)+len(b.objects) != 0 {
		t.Errorf("cleaning both: status %d, %v, %s", status, counts, stderr)
	}
}

func TestAKeyNeedNotCreateItsBucket(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		listing, others int // the statuses; 0 for a normal answer
		says            string
	}{
		"existing":         {},
		"unlisted":         {listing: 403},
		"missing":          {listing: 404, says: "does not exist, and this key may not create it"},
		"missing unlisted": {listing: 403, others: 404, says: "NoSuchBucket"},
	} {
		f := &fakeS3{}
		f.fault = func(w http.ResponseWriter, r *http.Request) bool {
			status := c.others
			if strings.Count(strings.TrimSuffix(r.URL.Path, "/"), "/") == 1 {
				status = map[string]int{http.MethodPut: 403, http.MethodGet: c.listing}[r.Method]
			}
			if status != 0 {
				failS3(w, status, map[int]string{403: "AccessDenied", 404: "NoSuchBucket"}[status])
			}
			return status != 0
		}
		status, r, stderr := s3Load(t, startFakeS3(t, f), tinyUploads...)
		if (status == 0) != (c.says == "") || !strings.Contains(stderr, c.says) || r.Details() != nil || status == 0 && r.Left != "" {
			t.Errorf("%s: status %d, %v, %s", name, status, r.Verdict(), stderr)
		}
	}
}

func TestReportsHaveTheWorkloadAndItsDetails(t *testing.T) {
	t.Parallel()
	series, url := filepath.Join(t.TempDir(), "run.csv"), startFake(t, &fakeServer{})
	_, r, stderr := partload(t, url, "--workload", file(t, smallMix), "--rate", "100/s", "--duration", "1.2s", "--report", series)
	get := r.Operations["get"]
	if len(r.Mixes) != 1 || get.FirstByteP99 == 0 || get.FirstByteP99 > get.P99 {
		t.Fatalf("%+v, first byte %g of %g ms, %s", r.Mixes, get.FirstByteP99, get.P99, stderr)
	}
	if puts := r.Operations["put_object"]; len(puts.Sizes) != 2 || puts.Sizes[0].Count+puts.Sizes[1].Count != puts.Count {
		t.Errorf("%d PUTs by size: %+v", puts.Count, puts.Sizes)
	}
	if _, again, stderr := partload(t, url, "--workload", file(t, r.Mixes[0].Text), "--ops", "1"); again.Mixes[0] != r.Mixes[0] {
		t.Errorf("the workload of the report does not run as the same: %v, %s", again.Mixes, stderr)
	}
	text, err := os.ReadFile(series)
	rows, errCSV := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err := errors.Join(err, errCSV); err != nil || rows[0][3] != "count" || !strings.Contains(string(text),
		fmt.Sprintf("\nall,0,1,%d,", r.Timeline.Lines[report.All][0].Count)) {
		t.Errorf("%v:\n%s", err, text)
	}
	var out strings.Builder
	key := variables("PARTSTORE_ACCESS_KEY_ID=ID PARTSTORE_SECRET_ACCESS_KEY=hidden-secret")
	run(t.Context(), append(tinyUploads, "--endpoint", url), &out, io.Discard, key)
	expectText(t, out.String(), `\nOK: Every operation succeeded.\n +No data was read back.\n$`)
}

func TestCmpIsAGate(t *testing.T) {
	t.Parallel()
	side := func(rate float64, runs int, change func(*report.Report)) string {
		dir := t.TempDir()
		for i := range runs {
			o := report.Operation{Count: 1000, PerSecond: rate + float64(i), P50: 1, P99: 2}
			r := report.Report{Mixes: []report.Mix{{Name: "a", Text: "put"}}, Operations: map[string]report.Operation{"put_object": o}}
			change(&r)
			if err := saveReport(&r, []string{filepath.Join(dir, fmt.Sprint(i, ".json"))}); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	same := func(*report.Report) {}
	rare := func(runs int, ms float64) func(*report.Report) {
		return func(r *report.Report) {
			if runs--; runs >= 0 {
				r.Operations["complete"] = report.Operation{Count: 1, PerSecond: 1, P50: ms, P99: ms}
			}
		}
	}
	before := side(100, 5, rare(2, 1))
	for name, c := range map[string]struct {
		after        string
		plain, gated int
	}{
		"the same":          {side(100, 5, same), 0, 0},
		"faster":            {side(200, 5, same), 0, 0},
		"a little slower":   {side(94, 5, same), 0, 0},
		"much slower":       {side(70, 5, same), 0, 3},
		"a rare slow one":   {side(100, 5, rare(2, 70)), 0, 3},
		"too few runs":      {side(100, 2, same), 0, 3},
		"an edited mix":     {side(200, 5, func(r *report.Report) { r.Mixes[0].Text = "get" }), 0, 3},
		"failed operations": {side(200, 5, func(r *report.Report) { r.Failed, r.Errors = 3, 30 }), 0, 3},
		"wrong bytes":       {side(200, 5, func(r *report.Report) { r.Findings = map[string]int64{report.WrongBytes: 1} }), 1, 1},
	} {
		plain, got, _ := command[analysis.Comparison](t, "cmp", before, c.after)
		gated, _, stderr := command[analysis.Comparison](t, "cmp", before, c.after, "--tolerance", "10%")
		better := slices.ContainsFunc(got.Differences, func(d analysis.Difference) bool { return d.Verdict == analysis.Better })
		if plain != c.plain || gated != c.gated || plain == 1 && better {
			t.Errorf("%s: status %d, and %d with a tolerance: %+v %s", name, plain, gated, got, stderr)
		}
	}
}

func TestAFailedReadBeforeADeleteIsAnError(t *testing.T) {
	t.Parallel()
	f := &fakeServer{}
	plant(f, func(x exchange) {
		if x.kind == "GET" && f.faults.Add(1) == 1 {
			x.Code = http.StatusServiceUnavailable
		}
	})
	status, r, _ := partload(t, startFake(t, f), append(tinyUploads, "--api", "qingstor", "--verify", "--strict")...)
	if status != 1 || r.Errors != 1 || r.Total().ErrorCount() != 0 || r.ReadBeforeDelete != r.Operations["delete_object"].Count {
		t.Errorf("status %d, %d errors, %d reads: %v", status, r.Errors, r.ReadBeforeDelete, r.Verdict())
	}
}
