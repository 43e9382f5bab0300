package report

import (
	"cmp"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// metered returns the report of a run with one client. took gives the request latency at each second.
func metered(t *testing.T, length time.Duration, took func(second int) time.Duration) (r *Report) {
	synctest.Test(t, func(*testing.T) {
		m := NewMeter()
		for now := time.Now(); now.Sub(m.began) < length; now = time.Now() {
			time.Sleep(took(int(now.Sub(m.began).Seconds())))
			m.Record(Sample{Operation: "put", Node: 1, Writes: true, Due: now, Began: now, Sent: now})
		}
		r = m.Report()
	})
	return r
}

// troubled returns a run that stalls from second 20 to 23, and is slow until 26.
func troubled(t *testing.T) *Report {
	return metered(t, time.Minute, func(second int) time.Duration {
		return cmp.Or(map[int]time.Duration{20: 3000, 23: 500, 24: 500, 25: 500}[second], 100) * time.Millisecond
	})
}

func TestTheCostOfAFault(t *testing.T) {
	r := troubled(t)
	r.Mark([]Fault{{Began: 20, Mended: 23, ToClean: new(2.0)}, {Began: 40, Mended: 45}})
	if a, b := r.Faults[0], r.Faults[1]; a.Gap != 3000 || a.WriteGap != 3000 || a.Slow != 6 || b.Gap != 100 || b.Slow != 0 {
		t.Errorf("%+v", r.Faults)
	}
}

func TestALongRunGetsLongerSteps(t *testing.T) {
	r := metered(t, 5*time.Hour, func(int) time.Duration { return time.Minute })
	if line := r.Timeline.Lines[All]; r.Timeline.Step != 8 || len(line) != 2250 || line.Sum().Count != 299 || r.LongestGap != 60_000 {
		t.Errorf("%d steps of %v s with %+v", len(line), r.Timeline.Step, line.Sum())
	}
}

func TestReportsOfHostsAddUp(t *testing.T) {
	r := troubled(t)
	r.Add(metered(t, time.Minute, func(int) time.Duration { return time.Second }))
	if o := r.Operations["put"]; o.Count != 547+60 || int(o.P95) != 1000 || r.Timeline.Lines[All][5].Count != 11 || r.LongestGap != 1000 {
		t.Errorf("%+v, gap %v", o, r.LongestGap)
	}
}

func TestItSaysWhenTheHarnessWasTheLimit(t *testing.T) {
	for _, tc := range []struct {
		cpu      float64
		arrivals Arrivals
		want     bool
	}{{19, Arrivals{}, true}, {5, Arrivals{}, false}, {5, Arrivals{Due: 100, Late: 10}, true}, {5, Arrivals{Due: 100, Queued: 90}, false}} {
		r := Report{Seconds: 10, Hosts: []Host{{CPUs: 2, CPUSeconds: tc.cpu}}, Arrivals: tc.arrivals}
		if r.Sum(); r.HarnessLimited != tc.want {
			t.Errorf("%+v: %q", tc, r.Warnings)
		}
	}
}

func TestThePageStandsAloneAndObeysNobody(t *testing.T) {
	const evil = `"><script>`
	r := troubled(t)
	r.Workload, r.Endpoints, r.Found, r.Operations[evil] = evil, []string{evil}, NothingFound(), Operation{Errors: map[string]int64{evil: 1}}
	r.Note(Finding{Kind: WrongBytes, Detail: evil})
	r.Mark([]Fault{{Do: "kill", Nodes: evil, Began: 20, Mended: 23}})
	var page strings.Builder
	if err := r.WriteHTML(&page); err != nil {
		t.Fatal(err)
	}
	if bad := regexp.MustCompile(`<script|src=|href=|url\(|NaN|Inf|%!`).FindString(page.String()); bad != "" {
		t.Errorf("the page has %q", bad)
	}
	for _, want := range []string{"FAILED:", `<rect class="fault"`, "put, per second", "node 1, ms", "put, count by latency"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestReadsDoNotHideAStallOfWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := NewMeter(), time.Now()
		for range 60 {
			time.Sleep(100 * time.Millisecond)
			m.Record(Sample{Operation: "get", Due: time.Now(), Began: time.Now()})
		}
		m.Record(Sample{Operation: "put_object", Writes: true, Due: began, Began: began})
		if r := m.Report(); r.Stall != 6000 || r.Verdict().Grade != Warning {
			t.Errorf("a stall of %.0f ms: %v", r.Stall, r.Verdict())
		}
	})
}
