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

// Avoidance tracks drives that have recently failed, so that a dead or slow drive delays one request instead of
// every request. Run tests each avoided drive periodically with a trial, such as TrialWrite or TrialRead. A drive
// is avoided until it passes a trial.
type Avoidance struct {
	trial   func(ctx context.Context, id layout.StoreID) error
	changed func() // called when a drive is added or removed
	log     *slog.Logger

	wake chan struct{} // requests an immediate round of trials
	slow atomic.Bool   // set by AllowSlow
	due  *time.Timer   // fires for the next round; stopped while no drive is avoided

	mu     sync.Mutex
	stores map[layout.StoreID]error // the avoided drives, each with its latest error
	round  chan struct{}            // closed when the current round of trials ends; between rounds, it is the channel of the next round
}

// NewAvoidance returns an Avoidance that tests drives with trial. It calls changed, which may be nil, whenever it
// starts or stops avoiding a drive.
func NewAvoidance(trial func(context.Context, layout.StoreID) error, changed func(), log *slog.Logger) *Avoidance {
	if changed == nil {
		changed = func() {}
	}
	a := &Avoidance{
		trial: trial, changed: changed, log: log,
		wake: make(chan struct{}, 1), due: time.NewTimer(trialInterval), stores: make(map[layout.StoreID]error), round: make(chan struct{}),
	}
	a.due.Stop()
	return a
}

const (
	trialInterval = 500 * time.Millisecond
	// trialTimeout limits a periodic trial. It is no longer than the time that a request waits for a slow drive
	// before it continues without that drive (erasure.Config.Hedge). With a longer limit, a drive that is too slow
	// for requests could pass the trial. The next request would then use that drive and be delayed by it again.
	trialTimeout = 500 * time.Millisecond
	// lastTrialTimeout limits a trial that Recheck requests. It is longer than trialTimeout, because Recheck is
	// the last step before a client's request is refused for lack of drives.
	lastTrialTimeout = 2 * time.Second
	// slowTrialTimeout limits the first trial after a call of AllowSlow.
	slowTrialTimeout = 10 * time.Second
)

// Add starts to avoid a drive that has failed, and records the error.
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

// Why returns the latest error of an avoided drive, or nil if the drive is not avoided.
func (a *Avoidance) Why(id layout.StoreID) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stores[id]
}

// Run tests the avoided drives in rounds until ctx ends. Each round runs one trial for every avoided drive.
func (a *Avoidance) Run(ctx context.Context) error {
	defer a.due.Stop()
	for {
		timeout := trialTimeout
		select {
		case <-ctx.Done():
			return nil
		case <-a.due.C:
		case <-a.wake:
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

// Recheck requests an immediate round of trials with a longer timeout than usual. It returns when a round ends,
// which may be a round that was already in progress, or when ctx ends.
func (a *Avoidance) Recheck(ctx context.Context) {
	a.mu.Lock()
	round := a.round
	a.mu.Unlock()
	tick.Wake(a.wake)
	select {
	case <-round:
	case <-ctx.Done():
	}
}

// AllowSlow gives the next round of trials a much longer timeout. It is called when requests cannot succeed
// without the slow drives.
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

// TrialWrite tests a drive by writing a chunk and deleting it. It commits the chunk, which syncs it, so that a
// drive whose syncs are slow does not pass. id must be an attempt ID that is used for nothing else. No part record
// then references the chunk, and garbage collection frees the chunk if the delete fails.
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

// TrialRead tests a drive by looking up a chunk that does not exist. The drive passes if it responds with
// chunkstore.ErrNotFound.
func TrialRead(ctx context.Context, s chunkstore.Store, id layout.AttemptID) error {
	if _, err := s.Stat(ctx, layout.ChunkID{Attempt: id}); !errors.Is(err, chunkstore.ErrNotFound) {
		return err
	}
	return nil
}
