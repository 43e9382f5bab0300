package holds

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	longRefusal = 5 * time.Minute // longer than an election or a restart
	longBackup  = 24 * time.Hour
	// recheckInterval is how often Run repeats a check that refused.
	recheckInterval = 5 * time.Second
)

// refusal tracks how long a Gate has refused one kind of deletion.
type refusal struct {
	mu    sync.Mutex
	why   error // nil if there is nothing to report
	since time.Time
}

func (r *refusal) get() (since time.Time, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.since, r.why
}

// note records the result of a check, and returns it.
func (g *Gate) note(r *refusal, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil || errors.Is(err, errRestoreHold) || errors.Is(err, errGCPaused) { // these holds have their own findings
		r.why = nil
		return err
	}
	if r.why == nil || reportAfter(r.why) != reportAfter(err) {
		r.since = g.holds.now()
	}
	r.why = err
	tick.Wake(g.refused)
	return err
}

func reportAfter(why error) time.Duration {
	if errors.Is(why, errBackingUp) {
		return longBackup
	}
	return longRefusal
}

// Blocked describes a refusal that has lasted long enough for health to report it, or returns "".
func (g *Gate) Blocked() string {
	if text := g.describe(&g.freeing, "freeing chunks"); text != "" {
		return text
	}
	return g.describe(&g.expiring, "lifecycle rules")
}

func (g *Gate) describe(r *refusal, what string) string {
	since, why := r.get()
	if why == nil || g.holds.now().Sub(since) < reportAfter(why) {
		return ""
	}
	return fmt.Sprintf("%s, since %s: %v", what, since.UTC().Format(time.RFC3339), why)
}

// Run repeats the checks that refused until ctx ends, so that Blocked stays accurate if no worker asks again. It does
// nothing while there is no refusal.
func (g *Gate) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
		case <-g.refused:
		}
		if err := tick.Sleep(ctx, recheckInterval); err != nil {
			return err
		}
		if _, why := g.freeing.get(); why != nil {
			_ = g.MayFree(ctx)
		}
		if _, why := g.expiring.get(); why != nil {
			_ = g.MayExpire(ctx)
		}
	}
}
