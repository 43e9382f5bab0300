package load

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/mix"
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

func TestNodesAreChosenAsAsked(t *testing.T) {
	for nodes, want := range map[string][]int{"random": {1, 2, 3}, "sticky": {3}, "leader": {2}, "followers": {1, 3}} {
		c := client{id: 5, Load: &Load{cfg: Config{Nodes: nodes}, stores: make([]store.Store, 3)}}
		c.SetLeader(2)
		seen := map[int]bool{}
		for range 1000 {
			seen[c.pickNode(0)] = true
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
