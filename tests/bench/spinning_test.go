package main

import (
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o700)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAnUnsupportedModelIsSkipped(t *testing.T) {
	testtier.Gate(t)
	for status, want := range map[string]string{"3": "skipped", "1": "failed"} {
		o := options{bin: t.TempDir(), dir: t.TempDir()}
		writeFile(t, filepath.Join(o.bin, "slowdisk"), "#!/bin/sh\necho the reason >&2; exit "+status)
		s := section{nodes: 1, spinning: true, workloads: spinningWorkloads(time.Second)[:1]}
		outcomes, err := s.measure(t.Context(), o, nil)
		text := comparison{tables: []table{{s, outcomes}}}.markdown()
		if (err == nil) != (want == "skipped") || !strings.Contains(text, "| "+want+" |") || !strings.Contains(text, "the reason") {
			t.Errorf("exit status %s: %v\n%s", status, err, text)
		}
	}
}

func TestColdReadsMustComeFromTheDrive(t *testing.T) {
	testtier.Gate(t)
	original := flush
	flush = func() {}
	defer func() { flush = original }()
	server := httptest.NewServer(&fakeS3{objects: map[string]string{}})
	defer server.Close()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "fuse", "stats"), "seeks 12 flushes 0 read 9000 written 0\n")
	b, err := createBucket(t.Context(), "fake", target{endpoints: []string{server.URL}, accessKey: "key", secret: "secret", drive: modelDrive(dir)}, "unsigned")
	if err != nil {
		t.Fatal(err)
	}
	defer b.hangUp()
	w := workload{verb: getObject, size: kiB, clients: 2, limit: 4, cold: true}
	if _, err := b.turn(t.Context(), w, time.Hour, nil); err == nil || !strings.Contains(err.Error(), "only 0 of 4096 bytes") {
		t.Errorf("reads from memory: %v", err)
	}
	if seeks, err := b.drive.seeksSince(driveCounters{seeks: 5}, w, 4096); seeks != 7 || err != nil {
		t.Errorf("reads from the drive: %d seeks, want 7: %v", seeks, err)
	}
}

func TestReportShowsSeeksAndShortTurns(t *testing.T) {
	testtier.Gate(t)
	for seconds, short := range map[float64]bool{1.5: true, 3.1: false} {
		mine, theirs := rated(100), rated(50)
		mine.Seeks, mine.Seconds, theirs.Seeks, theirs.Seconds = 200, 3, 400, seconds
		out := outcome{workload: workload{verb: putPart, size: miB, clients: 8, limit: 8}, turns: [2][]turnResult{{mine}, {theirs}}}
		s := section{spinning: true, other: otherStore{endpoints: "one"}}
		text := comparison{options: options{duration: 3 * time.Second}, tables: []table{{s, []outcome{out}}}}.markdown()
		if !strings.Contains(text, "| 100 MiB/s | 50.0 MiB/s | 2.00 | 2.00 | 8.00 |") || strings.Contains(text, "- part 1 MiB × 8: ") != short {
			t.Errorf("a turn of %v s:\n%s", seconds, text)
		}
	}
}

func TestSummarySelectsTheRowsOfTheReadme(t *testing.T) {
	testtier.Gate(t)
	sections, err := planOf(t, "-summary")
	if err != nil || len(sections) != 3 || len(sections[0].workloads) != 5 {
		t.Errorf("-summary selects %v: %v", sections, err)
	}
}
