package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/test/testtier"
)

func parse(args ...string) (options, error) {
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	return parseFlags(f, args)
}

func planOf(t *testing.T, args ...string) ([]section, error) {
	t.Helper()
	o, err := parse(args...)
	if err != nil {
		t.Fatal(err)
	}
	return plan(o)
}

func TestBadFlagsAreRefused(t *testing.T) {
	testtier.Gate(t)
	for _, args := range []string{"-repeats 0", "-duration 0s", "-s3-pids 1,x", "-s3-single-pids -1", "-partload -report x", "-partload -s3-single x", "-only PUT 4",
		"-s3-spinning x", "-s3-spinning-drive x", "-summary -partload", "-s3-three x -partload", "-runs x -setting a=b",
		"-s3-command x -partload", "-s3-command x -s3-three x", "-readme x", "-readme x -s3-command x -only PUT"} {
		if _, err := parse(strings.Fields(args)...); err == nil {
			t.Errorf("%s was accepted", args)
		}
	}
}

func TestPlanStaysWithinItsBytes(t *testing.T) {
	testtier.Gate(t)
	for _, repeats := range []int{1, 3, 5} {
		sections, err := planOf(t, "-s3", "six", "-s3-single", "one", "-repeats", fmt.Sprint(repeats))
		if err != nil {
			t.Fatal(err)
		}
		if gb := bytesWritten(sections, repeats) / 1e9; gb > 60 || gb < 50 {
			t.Errorf("%d rounds write %.1f GB, want just under 60", repeats, gb)
		}
		for _, s := range sections {
			for _, w := range s.workloads {
				if w.large() && w.limit%w.clients != 0 {
					t.Errorf("%s: %d requests leave clients idle", w, w.limit)
				}
			}
		}
	}
	if _, err := planOf(t, "-max-gb", "1"); err == nil {
		t.Error("a whole run fits in 1 GB")
	}
	six := section{nodes: 6, other: otherStore{endpoints: "six"}, workloads: []workload{
		{verb: putObject, size: miB, limit: 10}, {verb: getObject, size: 256 * miB}, {verb: getRange, size: 256 * miB},
	}}
	if got, want := bytesWritten([]section{six}, 3), 3*fioSize+(3*10+256)*miB*2*1.5; got != want {
		t.Errorf("bytesWritten = %v, want %v", got, want)
	}
}

func TestOnlySelectsRows(t *testing.T) {
	testtier.Gate(t)
	for only, want := range map[string]int{"HEAD": 3, "One node: HEAD": 1, "frozen": 1, "put 5MiB": 0} {
		sections, err := planOf(t, "-only", only)
		got := 0
		for _, s := range sections {
			got += len(s.workloads)
		}
		if got != want || (err != nil) != (want == 0) {
			t.Errorf("-only %q selects %d rows, want %d: %v", only, got, want, err)
		}
	}
}

// rated is a turn of one second with parts of 1 MiB.
func rated(rate int64) turnResult {
	op := report.Operation{Count: rate, PerSecond: float64(rate), P99: 7}
	return turnResult{Report: report.Report{Operations: map[string]report.Operation{string(putPart): op}, BytesPerSec: float64(rate * miB), ServersCPU: 1}}
}

func TestStoresTakeTurnsAndRatiosPairTheirRounds(t *testing.T) {
	testtier.Gate(t)
	w, order, rates := workload{verb: putPart, size: miB, clients: 8, limit: 8}, "", []int64{100, 50, 400, 200, 400, 100}
	buckets := []*bucket{{system: "A"}, {system: "B"}}
	out := takeTurns(w, 0, 3, buckets, func(b *bucket) (turnResult, error) {
		order += b.system
		return rated(rates[len(order)-1]), nil
	})
	if order != "ABBAAB" {
		t.Errorf("the order is %s", order)
	}
	failing := func(err error) outcome {
		return takeTurns(w, 0, 3, buckets, func(b *bucket) (turnResult, error) {
			if b.system == "B" {
				return turnResult{}, err
			}
			return rated(1), nil
		})
	}
	other := otherStore{name: "Other", endpoints: "six"}
	c := comparison{machine: machine{Commit: "c0ffee"}, options: options{other: other, otherVersion: "v1"}, drive: series{500, 600, 700}, tables: []table{
		{section{nodes: 6, other: other}, []outcome{out, failing(errors.New("refused")), failing(errSkipped)}},
		{section{nodes: 1}, []outcome{out}},
	}}
	for _, want := range []string{
		"commit c0ffee", "Other, version v1", "600 MiB/s (500–700)",
		"| part 1 MiB × 8 | 200 MiB/s | 100 MiB/s | 2.00 (0.50–4.00) | 5.00 | 10.0 | 50% |\n",
		"| part 1 MiB × 8 | failed | - | - | - | - | - |\n", "B: refused", "| part 1 MiB × 8 | skipped |",
		"| part 1 MiB × 8 | 200 MiB/s | 5.00 | 7.00 | 33% |\n",
	} {
		if !strings.Contains(c.markdown(), want) {
			t.Errorf("the report lacks %q:\n%s", want, c.markdown())
		}
	}
}

// fakeS3 is one bucket in memory.
type fakeS3 struct {
	mu      sync.Mutex
	exists  bool
	objects map[string]string
	uploads int
	puts    int
	full    bool // PUT fails
}

func (s *fakeS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	_, key, _ := strings.Cut(r.URL.Path[1:], "/")
	query := r.URL.Query()
	switch {
	case key == "" && r.Method == http.MethodGet:
		fmt.Fprint(w, "<ListBucketResult>")
		for _, key := range slices.Sorted(maps.Keys(s.objects)) {
			if strings.HasPrefix(key, query.Get("prefix")) {
				fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", key)
			}
		}
		fmt.Fprint(w, "</ListBucketResult>")
	case key == "":
		s.exists = r.Method == http.MethodPut
	case r.Method == http.MethodPost:
		s.uploads++
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodPut && s.full:
		w.WriteHeader(http.StatusInsufficientStorage)
	case r.Method == http.MethodPut:
		if s.puts++; !query.Has("uploadId") {
			s.objects[key] = string(body)
		}
	case r.Method == http.MethodDelete && query.Has("uploadId"):
		s.uploads--
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
	default:
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(s.objects[key]))
	}
}

func (s *fakeS3) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func TestTurnsVerifyAndCleanUp(t *testing.T) {
	testtier.Gate(t)
	flushes, original := 0, flush
	flush = func() { flushes++ }
	defer func() { flush = original }()
	s := &fakeS3{objects: map[string]string{}}
	server := httptest.NewServer(s)
	defer server.Close()
	b, err := createBucket(t.Context(), "fake", target{endpoints: []string{server.URL}, accessKey: "key", secret: "secret"}, "unsigned")
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range []verb{putPart, putObject, deleteObject} {
		rep, err := b.turn(t.Context(), workload{verb: v, size: kiB, clients: 2, limit: 6}, time.Hour, nil)
		if got := rep.Operations[string(v)].Count; err != nil || got != 6 {
			t.Errorf("%s: %d requests, want 6: %v", v, got, err)
		}
	}
	read := func(v verb) error {
		_, err := b.turn(t.Context(), workload{verb: v, size: kiB, clients: 1}, 0, nil) // one request
		return err
	}
	if err := errors.Join(read(getObject), read(headObject), read(listObjects)); err != nil || flushes != 6 {
		t.Errorf("%d flushes in 6 turns: %v", flushes, err)
	}
	first, _ := readObject(kiB, 0)
	second, _ := readObject(kiB, 1)
	s.locked(func() {
		if s.puts != 3*6+listedKeys {
			t.Errorf("%d PUTs; the objects to read must be written once", s.puts)
		}
		s.objects[first] = s.objects[second]
	})
	if err := read(getObject); !errors.Is(err, content.ErrDiffers) {
		t.Errorf("GET of another object's bytes: %v", err)
	}
	s.locked(func() { delete(s.objects, first); s.full = true })
	if read(headObject) == nil || read(listObjects) == nil {
		t.Error("a wrong size or a missing key was accepted")
	}
	put := workload{verb: putObject, size: kiB, clients: 2, limit: 6}
	if _, err := b.turn(t.Context(), put, time.Hour, nil); err == nil || errors.Is(err, errSkipped) {
		t.Errorf("a turn with failed requests: %v", err)
	}
	put.slow = true
	if _, err := b.turn(t.Context(), put, time.Hour, nil); !errors.Is(err, errSkipped) {
		t.Errorf("the slow-drive row without process IDs: %v", err)
	}
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	err = b.remove(interrupted)
	s.locked(func() {
		if err != nil || s.exists || s.uploads != 0 || len(s.objects) != 0 {
			t.Errorf("after the cleanup: bucket %v, %d uploads, %d objects: %v", s.exists, s.uploads, len(s.objects), err)
		}
	})
}

func TestFioIsRead(t *testing.T) {
	testtier.Gate(t)
	if rate, err := parseFio([]byte("note: something\n" + `{"jobs": [{"read": {"bw_bytes": 1}, "write": {"bw_bytes": 3145728}}]}`)); rate != 3 || err != nil {
		t.Errorf("parseFio = %v, %v", rate, err)
	}
	for _, out := range []string{"", `{"jobs": []}`, `{"jobs": [{}]}`} {
		if _, err := parseFio([]byte(out)); err == nil {
			t.Errorf("%q was accepted", out)
		}
	}
}

func TestMissingToolsAreReported(t *testing.T) {
	testtier.Gate(t)
	t.Setenv("PATH", t.TempDir())
	_, err := measureDrive(t.Context(), t.TempDir(), 1)
	if text := (comparison{driveErr: err}).markdown(); !strings.Contains(text, "not measured (fio is not installed)") {
		t.Errorf("without fio:\n%s", text)
	}
	if _, err := delaySyncs(t.Context(), []int{os.Getpid()}); !errors.Is(err, exec.ErrNotFound) {
		t.Errorf("without strace: %v", err)
	}
}
