package analysis

import (
	"encoding/json"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

func TestObjectives(t *testing.T) {
	var r report.Report
	err := json.Unmarshal([]byte(`{"seconds": 10, "longest_gap_ms": 1500, "arrivals": {"dropped": 1},
	"findings": {"stale_read": 2}, "ledger": {"lost": 1}, "operations": {"get": {},
	"put_part": {"count": 90, "per_second": 9, "bytes_per_second": 2097152, "latency_us": "1000:90", "errors": {"503": 1}},
	"put_object": {"count": 8, "per_second": 0.8, "latency_us": "90000:8"}, "upload": {"count": 5, "latency_us": "900000:5"}}}`), &r)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		"put.p99<80ms": false, "put_part.p99<80ms": true, "put.p90 <= 1000us": true, "max<0.1s": true, "upload.p50<0.1s": false,
		"get.p99<1s": false, "errors<2%": false, "errors<2.1%": true, "failed==1": true, "rate>9.7/s": true, "mib==2": true,
		"gap<1s": false, "lost==0": false, "wrong==2": true, "false_404==0": true, "get.gap<1m": false,
		"get.ttfb_p99<1s": false, "put.ttfb_p99<1s": false,
	} {
		slo, err := ParseSLO(text, slices.Collect(maps.Keys(r.Operations)))
		if slo.Apply(&r); err != nil || r.SLO[0].Met != want {
			t.Errorf("%s: %+v, %v; want %v", text, r.SLO, err, want)
		}
	}
	for _, text := range []string{"", "p99", "p99<1", "p98<1s", "put.p99<1s", "get.lost==0", "lost=0", "lost==0,", "rate>1ms"} {
		if _, err := ParseSLO(text, []string{"get"}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

// noisy returns a run whose rate varies by 3% between blocks.
func noisy(rng *rand.Rand, rate float64, blocks int) *report.Report {
	var line report.Line
	for range blocks {
		line = append(line, slices.Repeat(report.Line{{Count: int64(rate * (1 + 0.03*rng.NormFloat64()))}}, 10)...)
	}
	return &report.Report{
		Operations: map[string]report.Operation{"get": {PerSecond: float64(line[0].Count)}},
		Timeline:   report.Timeline{Step: 1, Lines: map[string]report.Line{"get": line}},
	}
}

func TestChanceIsToldFromDifference(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	compare := func(rate float64, runs, blocks int) Difference {
		var a, b []*report.Report
		for range runs {
			a, b = append(a, noisy(rng, 1000, blocks)), append(b, noisy(rng, rate, blocks))
		}
		return Compare(a, b, Block).Differences[0]
	}
	alarms := 0
	for range 60 {
		if compare(1000, 1, 6).Verdict != NoDifference {
			alarms++
		}
	}
	if alarms > 6 {
		t.Errorf("%d of 60 equal pairs differ", alarms)
	}
	if d := compare(900, 1, 8); d.Verdict != Worse || d.Low > -10 || d.High < -10 {
		t.Errorf("a tenth slower: %+v", d)
	}
	if d := compare(2000, 4, 3); d.Verdict != Better || math.Abs(d.P-2.0/70) > 0.006 {
		t.Errorf("four runs a side, which can be ordered in 70 ways: %+v", d)
	}
	if d := compare(2000, 1, 3); d.Verdict != TooShort {
		t.Errorf("three blocks: %+v", d)
	}
}
