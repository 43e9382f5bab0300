package load

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
	"github.com/partstore/partstore/internal/tick"
)

// stalling is a store that takes a millisecond per PUT, and stalls during a given interval.
type stalling struct {
	store.Store
	from, to time.Time
}

func (stalling) CreateBucket(context.Context, string) error { return nil }

func (s stalling) PutObject(ctx context.Context, _, _ string, _ content.Content) error {
	if time.Now().After(s.from) {
		_ = tick.Sleep(ctx, time.Until(s.to))
	}
	time.Sleep(time.Millisecond)
	return ctx.Err()
}

// measure runs one client at 100 PUTs a second for ten seconds of virtual time.
func measure(t *testing.T, from, to time.Duration, change func(*Config)) (r *report.Report) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := mix.Parse([]byte("mix: [{do: put, size: 1}]"))
		cfg := Defaults()
		cfg.Endpoints, cfg.AccessKeyID, cfg.SecretAccessKey = []string{"http://store.invalid"}, "ID", "secret"
		cfg.Mixes, cfg.Clients, cfg.Rate, cfg.Duration = []mix.Mix{m}, 1, mix.Rate{To: 100}, 10*time.Second
		change(&cfg)
		l, err := New(cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		for i := range l.stores {
			l.stores[i] = down{}
		}
		l.stores[0] = stalling{from: time.Now().Add(from), to: time.Now().Add(to)}
		if err := l.Prepare(t.Context()); err != nil {
			t.Fatal(err)
		}
		if r, err = l.Measure(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	return r
}

func TestAStallIsChargedWithAllWhoWereDue(t *testing.T) {
	for _, from := range []time.Duration{2 * time.Second, 8 * time.Second} { // the second outlasts the run
		r := measure(t, from, from+3*time.Second, func(*Config) {})
		// The 100th slowest was due a second into the stall, and waited for 100 others.
		if o := r.Operations["put_object"]; o.Count != 1000 || math.Abs(o.P90-2100) > 20 || o.ServiceP99 != 1 || math.Abs(r.LongestGap-3000) > 20 || r.Arrivals.Late != 0 {
			t.Errorf("stall at %s: %+v, %+v, gap %v", from, o, r.Arrivals, r.LongestGap)
		}
	}
}

func TestWhoWaitsTooLongIsDropped(t *testing.T) {
	for _, to := range []time.Duration{5 * time.Second, time.Hour} {
		r := measure(t, 2*time.Second, to, func(c *Config) { c.Timeout = time.Second })
		o := r.Operations["put_object"]
		if r.Arrivals.Dropped < 190 || r.Arrivals.Dropped+o.Count+o.Failed != 1000 || r.Seconds > 13 {
			t.Errorf("stall until %s: %+v, %d done, %d failed in %v s", to, r.Arrivals, o.Count, o.Failed, r.Seconds)
		}
	}
}

func TestARunEndsOnceItIsStable(t *testing.T) {
	for stall, want := range map[time.Duration]float64{0: 60, 4 * time.Second: 90} {
		r := measure(t, 31*time.Second, 31*time.Second+stall, func(c *Config) { c.Duration, c.Stable = time.Hour, 0.05 })
		if r.EndedBy != "stable" || math.Abs(r.Seconds-want) > 1 {
			t.Errorf("with a stall of %s: ended by %s after %v s, want %v", stall, r.EndedBy, r.Seconds, want)
		}
	}
}

func TestAStallIsAWarning(t *testing.T) {
	for length, want := range map[time.Duration]report.Grade{4 * time.Second: report.OK, 6 * time.Second: report.Warning} {
		r := measure(t, time.Second, time.Second+length, func(c *Config) { c.Clients = 500 })
		if got := r.Verdict(); got.Grade != want || math.Abs(r.Stall-float64(length.Milliseconds())) > 20 {
			t.Errorf("after a stall of %s: %v, %.0f ms", length, got, r.Stall)
		}
	}
	if r := measure(t, 0, 0, func(c *Config) { c.Rate, c.Duration = mix.Rate{To: 0.1}, time.Minute }); r.Verdict().Grade != report.OK {
		t.Errorf("at a low rate: %v", r.Verdict())
	}
}

func TestALateRequestDoesNotLowerTheRate(t *testing.T) {
	r := measure(t, 9990*time.Millisecond, 35*time.Second, func(c *Config) { c.Rate, c.Clients = mix.Rate{}, 4 })
	if o := r.Operations["put_object"]; r.Seconds < 35 || r.LoadSeconds != 10 || math.Abs(o.PerSecond-4000) > 10 || o.Max < 25_000 {
		t.Errorf("%.0f/s in %.1f of %.1f s, and at most %.0f ms", o.PerSecond, r.LoadSeconds, r.Seconds, o.Max)
	}
}

func TestAWarmUpCountsOnlyForTheVerdict(t *testing.T) {
	for _, rate := range []float64{0, 100} {
		r := measure(t, 0, 6*time.Second, func(c *Config) { c.Rate, c.WarmUp = mix.Rate{To: rate}, 8*time.Second })
		o, want := r.Operations["put_object"], cmp.Or(rate, 1000)
		if o.Max > 2 || math.Abs(o.PerSecond-want) > 1 || math.Abs(r.Seconds-10) > 0.01 || r.WarmUp.Count == 0 {
			t.Errorf("rate %g: %.1f/s for %.1f s, at most %.0f ms, %+v", rate, o.PerSecond, r.Seconds, o.Max, r.WarmUp)
		}
	}
	r := measure(t, 7*time.Second, 12*time.Second, func(c *Config) { c.Rate, c.WarmUp = mix.Rate{}, 8*time.Second })
	if o := r.Operations["put_object"]; math.Abs(o.Max-4000) > 10 {
		t.Errorf("a stall that lasts 4 s beyond the warm-up shows as %.0f ms", o.Max)
	}
	r = measure(t, time.Second, 4*time.Second, func(c *Config) { c.WarmUp, c.Timeout, c.Retries = 8*time.Second, time.Second, 0 })
	if r.Failed == 0 || r.Total().Failed > 0 || r.Verdict().Grade != report.Warning {
		t.Errorf("%d operations failed, %d of them in the figures: %v", r.Failed, r.Total().Failed, r.Verdict())
	}
}

// The store takes 1,000 requests per second.
func TestARampFindsTheCapacity(t *testing.T) {
	r := measure(t, 0, 0, func(c *Config) { c.Rate = mix.Rate{From: 0, To: 2000, Over: 10 * time.Second} })
	for objectives, want := range map[string]float64{"p99<5ms,failed==0": 900, "p99<1us": 0, "p99<1m": 1900} {
		slo, err := analysis.ParseSLO(objectives, []string{"put_object"})
		if slo.Apply(r); err != nil || r.Capacity == nil || *r.Capacity != want {
			t.Fatalf("%s: want %g/s, got %v, %v", objectives, want, r.Totals(), err)
		}
	}
	short := measure(t, 0, 0, func(c *Config) { c.Rate = mix.Rate{From: 0, To: 2000, Over: 1000 * time.Second} })
	if stages := short.RisingStages(); len(stages) != 1 || stages[0].Rate != 10 {
		t.Errorf("a ramp that ends at 20/s has the stages %+v", short.Ramp)
	}
	var page strings.Builder
	if err := r.WriteHTML(&page); err != nil || !strings.Contains(page.String(), "put_object, ms by offered rate") {
		t.Errorf("the page has no plot of the ramp: %v", err)
	}
}

// down refuses every request at once.
type down struct{ stalling }

func (down) PutObject(context.Context, string, string, content.Content) error {
	return &qsclient.Error{Status: 503}
}

func TestAnotherNodeIsTriedAtOnce(t *testing.T) {
	r := measure(t, 0, 0, func(c *Config) { c.Endpoints = append(c.Endpoints, "http://down.invalid", "http://down.invalid") })
	if o := r.Operations["put_object"]; o.Count != 1000 || o.Max > 2 || r.Errors < 500 || r.Failed > 0 {
		t.Errorf("%d PUTs took up to %.0f ms, with %d errors", o.Count, o.Max, r.Errors)
	}
}

func TestTidyingIsCutOffOnlyAfterTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		err := tidy(ctx, func(ctx context.Context) error { <-ctx.Done(); return context.Cause(ctx) })
		if !errors.Is(err, errOverdue) || time.Since(began) != time.Hour+tidyTimeout {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestNodesAreChosenAsAsked(t *testing.T) {
	for nodes, want := range map[string][]int{"random": {1, 2, 3}, "sticky": {3}, "leader": {2}, "followers": {1, 3}} {
		c := client{id: 5, Load: &Load{cfg: Config{Nodes: nodes}, stores: make([]store.Store, 3)}}
		c.SetLeader(2)
		seen := map[int]bool{}
		for range 1000 {
			seen[c.pickNode(nil)] = true
		}
		if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, want) {
			t.Errorf("%s: nodes %v, want %v", nodes, got, want)
		}
	}
}

func TestTheNamedMixesFitBothDialects(t *testing.T) {
	cfg := Defaults()
	var err error
	cfg.Mixes, err = mix.Load("backup,registry:2,logs,lake")
	for _, cfg.Dialect = range []string{"qingstor", "s3"} {
		if err := errors.Join(err, cfg.Check()); err != nil {
			t.Error(err)
		}
	}
}
