package object

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// Avoidance remembers stores that failed, so that a dead or slow one costs one
// delay and not one per request. A store is avoided until it passes a trial.
type Avoidance struct {
	trial   func(ctx context.Context, id layout.StoreID) error
	changed func() // may be nil
	log     *slog.Logger

	poke chan struct{} // asks for a round now
	slow atomic.Bool   // see AllowSlow
	due  *time.Timer   // the next round; runs while any store is avoided

	mu     sync.Mutex
	stores map[layout.StoreID]error // why, by the last trial
	round  chan struct{}            // closed at the end of the next round
}

// NewAvoidance returns one that tries stores by a trial and says when one is avoided, or
// not any more; changed may be nil.
func NewAvoidance(trial func(context.Context, layout.StoreID) error, changed func(), log *slog.Logger) *Avoidance {
	if changed == nil {
		changed = func() {}
	}
	a := &Avoidance{
		trial: trial, changed: changed, log: log,
		poke: make(chan struct{}, 1), due: time.NewTimer(trialInterval), stores: make(map[layout.StoreID]error), round: make(chan struct{}),
	}
	a.due.Stop()
	return a
}

const (
	trialInterval = 500 * time.Millisecond
	// trialTimeout is no more than a request waits for a straggler: a store that
	// takes longer would cost the next request that delay.
	trialTimeout = 500 * time.Millisecond
	// lastTrialTimeout bounds a trial without which a request is refused.
	lastTrialTimeout = 2 * time.Second
	// slowTrialTimeout bounds a trial after AllowSlow.
	slowTrialTimeout = 10 * time.Second
)

// Add avoids a store.
func (a *Avoidance) Add(id layout.StoreID, why error) {
	a.mu.Lock()
	fresh := a.stores[id] == nil
	if len(a.stores) == 0 {
		a.due.Reset(trialInterval)
	}
	a.stores[id] = why
	a.mu.Unlock()
	if fresh {
		a.log.Info("avoiding a drive until it responds again", "store", id, "err", why)
		a.changed()
	}
}

func (a *Avoidance) has(id layout.StoreID) bool { return a.Why(id) != nil }

// Why returns nil unless the store is avoided.
func (a *Avoidance) Why(id layout.StoreID) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stores[id]
}

// Run tries avoided stores until ctx ends.
func (a *Avoidance) Run(ctx context.Context) error {
	defer a.due.Stop()
	for {
		timeout := trialTimeout
		select {
		case <-ctx.Done():
			return nil
		case <-a.due.C:
		case <-a.poke:
			timeout = lastTrialTimeout
		}
		if a.slow.Swap(false) {
			timeout = slowTrialTimeout
		}
		a.due.Reset(trialInterval)
		a.retry(ctx, timeout)
		a.mu.Lock()
		if len(a.stores) == 0 {
			a.due.Stop()
			a.slow.Store(false)
		}
		close(a.round)
		a.round = make(chan struct{})
		a.mu.Unlock()
	}
}

// Recheck returns when the avoided stores have been tried once more, with more
// patience than usual.
func (a *Avoidance) Recheck(ctx context.Context) {
	a.mu.Lock()
	round := a.round
	a.mu.Unlock()
	tick.Wake(a.poke)
	select {
	case <-round:
	case <-ctx.Done():
	}
}

// AllowSlow lets slow stores pass the next trial, because requests cannot do without them.
func (a *Avoidance) AllowSlow() { a.slow.Store(true) }

func (a *Avoidance) retry(ctx context.Context, timeout time.Duration) {
	a.mu.Lock()
	ids := slices.Collect(maps.Keys(a.stores))
	a.mu.Unlock()
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			err := a.trial(ctx, id)
			a.mu.Lock()
			if err != nil {
				a.stores[id] = err
			} else {
				delete(a.stores, id)
			}
			a.mu.Unlock()
			if err != nil {
				return
			}
			a.log.Info("drive is responding again", "store", id)
			a.changed()
		})
	}
	wg.Wait()
}

// TrialWrite writes a chunk and removes it: a store that is slow only to make
// things durable must not pass. The chunk belongs to an attempt of its own, so
// no record will ever name it, even if it stays behind.
func TrialWrite(ctx context.Context, s chunkstore.Store, id layout.AttemptID) error {
	chunk := layout.ChunkID{Attempt: id}
	w, err := s.Create(ctx, chunk, nil)
	if err != nil {
		return err
	}
	defer w.Abort() // does nothing after the commit
	if err := w.WriteBlock([]byte{0}); err != nil {
		return err
	}
	if err := w.Commit(); err != nil {
		return err
	}
	return s.Delete(ctx, chunk)
}

// TrialRead asks a store for a chunk that does not exist: to be told so is to
// be answered.
func TrialRead(ctx context.Context, s chunkstore.Store, id layout.AttemptID) error {
	if _, err := s.Stat(ctx, layout.ChunkID{Attempt: id}); !errors.Is(err, chunkstore.ErrNotFound) {
		return err
	}
	return nil
}
