package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestSeparateRunsGiveOneMedianAndRange(t *testing.T) {
	testtier.Gate(t)
	o := options{runs: filepath.Join(t.TempDir(), "runs.json"), repeats: 1, duration: 10 * time.Second}
	w := workload{verb: putPart, size: miB, clients: 8, limit: 8}
	sections := []section{{spinning: true, other: otherStore{endpoints: "one"}, workloads: []workload{w}}}
	var c comparison
	for _, rate := range []int64{200, 400, 50, 0} {
		runs, err := loadRuns(o, machine{Commit: "c0ffee"}, sections)
		if err != nil {
			t.Fatal(err)
		}
		mine := rated(rate)
		mine.Seeks = 600
		out := outcome{workload: w, turns: [2][]turnResult{{mine}, {rated(100)}}}
		c = comparison{options: o, drive: series{float64(rate)}, tables: []table{{sections[0], []outcome{out}}}}
		if rate == 0 {
			c.drive = nil
			c.tables[0].outcomes[0] = outcome{workload: w, err: errSkipped}
		}
		runs.add(&c)
		if err := runs.save(o.runs); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"in 4 separate runs", "3 of 4 rounds", "200 MiB/s (50.0–400)", "| 100 MiB/s | 2.00 (0.50–4.00) | 3.00 |"} {
		if !strings.Contains(c.markdown(), want) {
			t.Errorf("the report lacks %q:\n%s", want, c.markdown())
		}
	}
	if _, err := loadRuns(o, machine{Commit: "decade"}, sections); err == nil {
		t.Error("runs of different commits were combined")
	}
	o.duration = time.Second
	if _, err := loadRuns(o, machine{Commit: "c0ffee"}, sections); err == nil {
		t.Error("turns of different lengths were combined")
	}
}
