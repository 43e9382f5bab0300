package holds

import (
	"context"
	"sync"
	"time"
)

// A check that passed is trusted for trustFactor times as long as it took, but not beyond maxTrust.
const (
	trustFactor = 20
	maxTrust    = 30 * time.Second
)

// recentCheck keeps a slow link or a hung node from delaying every single deletion. It never remembers a failure.
type recentCheck struct {
	mu           sync.Mutex // held during a check, so that an older success cannot override a failure
	trustedUntil time.Time
}

func (r *recentCheck) run(ctx context.Context, check func(context.Context) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	began := time.Now()
	if began.Before(r.trustedUntil) {
		return nil
	}
	if err := check(ctx); err != nil {
		return err
	}
	trust := min(trustFactor*time.Since(began), maxTrust)
	r.trustedUntil = time.Now().Add(trust)
	return nil
}
