package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// steady returns a run that uploads 6 MiB and downloads 2 MiB in every second.
func steady(t *testing.T, seconds int) (r *Report) {
	synctest.Test(t, func(*testing.T) {
		m := NewMeter()
		for range seconds {
			now := time.Now()
			m.Record(Sample{Operation: "put_part", Writes: true, Bytes: 6 << 20, Due: now.Add(-20 * time.Millisecond)})
			m.Record(Sample{Operation: "get", Bytes: 1 << 20, Due: now.Add(-2 * time.Millisecond)})
			m.Record(Sample{Operation: "get_range", Bytes: 1 << 20, Due: now.Add(-time.Millisecond)})
			m.Record(Sample{Operation: WholeUpload, Due: now.Add(-time.Second)})
			time.Sleep(time.Second)
		}
		r = m.Report()
	})
	return r
}

func TestTotalsCountEachRequestOnce(t *testing.T) {
	want := []Figure{
		{"Uploaded", "60.0 MiB in 10 parts"},
		{"Downloaded", "20.0 MiB"},
		{"Throughput", "8.0 MiB/s, 3.0 operations/s"},
		{"Latency", "p50 20.0 ms, p99 20.0 ms, max 20.0 ms (put_part)"},
	}
	if got := steady(t, 10).Totals(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestThePageChartsThroughput(t *testing.T) {
	r := steady(t, 400) // long enough for points of two seconds
	curves := r.throughput()[0].Series
	if got := fmt.Sprint(curves[0].Step, slices.Compact(curves[0].Values), slices.Compact(curves[1].Values)); got != "2 [8] [6]" {
		t.Errorf("step, total and uploads are %s", got)
	}
	var page strings.Builder
	if err := r.WriteHTML(&page); err != nil || !strings.Contains(page.String(), "throughput, MiB/s") {
		t.Errorf("the page lacks the chart: %v", err)
	}
}

func TestTheVerdictExplainsEveryProblem(t *testing.T) {
	r := steady(t, 1)
	r.Arrivals.Dropped = 2
	if got := r.Verdict().String(); !strings.HasPrefix(got, "WARNING: 2 operations never started") {
		t.Error(got)
	}
	for _, kind := range Kinds() {
		r.Ledger = &Verification{Found: Found{Findings: map[string]int64{kind: 1}}}
		if got := r.Verdict().String(); meanings[kind] == "" || !strings.HasPrefix(got, "FAILED: "+meanings[kind]) {
			t.Errorf("%s: %s", kind, got)
		}
	}
}
