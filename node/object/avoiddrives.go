package object

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// Avoidance tracks drives that have recently failed, so that a dead or slow drive delays one request instead of
// every request. Run tests each avoided drive periodically with a trial, such as TrialWrite or TrialRead. A drive
// is avoided until it passes a trial.
type Avoidance struct {
	trial   func(ctx context.Context, id layout.DriveID) error
	changed func() // called when a drive is added or removed
	log     *slog.Logger

	wake chan struct{} // requests an immediate round of trials
	due  *time.Timer   // fires for the next round; stopped while no drive is avoided

	mu     sync.Mutex
	drives map[layout.DriveID]*avoided
	round  chan struct{} // closed when the current round of trials ends; between rounds, it is the channel of the next round
}

// avoided is the state of an avoided drive. Avoidance.mu guards it.
type avoided struct {
	why   error // the latest error
	since time.Time
	// held while a trial with a short timeout, or one with slowTrialTimeout, is running
	shortTrial, slowTrial *semaphore.Weighted
}

// NewAvoidance returns an Avoidance that tests drives with trial. It calls changed, which may be nil, whenever it
// starts or stops avoiding a drive.
func NewAvoidance(trial func(context.Context, layout.DriveID) error, changed func(), log *slog.Logger) *Avoidance {
	if changed == nil {
		changed = func() {}
	}
	a := &Avoidance{
		trial: trial, changed: changed, log: log,
		wake: make(chan struct{}, 1), due: time.NewTimer(trialInterval), drives: make(map[layout.DriveID]*avoided), round: make(chan struct{}),
	}
	a.due.Stop()
	return a
}

const (
	trialInterval = 500 * time.Millisecond
	// trialTimeout limits a periodic trial. It is short, so that a drive is used again soon after an outage.
	trialTimeout = 500 * time.Millisecond
	// lastTrialTimeout limits a trial that Recheck requests. It is longer than trialTimeout, because Recheck is
	// the last step before a client's request is refused for lack of drives.
	lastTrialTimeout = 2 * time.Second
	// slowTrialTimeout limits the additional trial of a drive whose other trials time out. It keeps a cluster whose
	// drives or links are all slow from avoiding some of them permanently.
	slowTrialTimeout = 10 * time.Second
	// trialSize is the size of the chunk of TrialWrite. It fills a network packet of any size, and passes a slow
	// link quickly.
	trialSize = 16 << 10
)

// Add starts to avoid a drive that has failed, and records the error.
func (a *Avoidance) Add(id layout.DriveID, why error) {
	a.mu.Lock()
	fresh := a.drives[id] == nil
	if len(a.drives) == 0 {
		a.due.Reset(trialInterval)
	}
	if fresh {
		a.drives[id] = &avoided{since: time.Now(), shortTrial: semaphore.NewWeighted(1), slowTrial: semaphore.NewWeighted(1)}
	}
	a.drives[id].why = why
	a.mu.Unlock()
	if fresh {
		a.log.Info("avoiding a drive until it responds again", "store", id, "err", why)
		a.changed()
	}
}

func (a *Avoidance) has(id layout.DriveID) bool { return a.Why(id) != nil }

// Why returns the latest error of an avoided drive, or nil if the drive is not avoided.
func (a *Avoidance) Why(id layout.DriveID) error {
	_, why := a.Since(id)
	return why
}

// Since is like Why, and also returns the time since which the drive has been avoided.
func (a *Avoidance) Since(id layout.DriveID) (since time.Time, why error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if d := a.drives[id]; d != nil {
		return d.since, d.why
	}
	return time.Time{}, nil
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
		a.due.Reset(trialInterval)
		a.retry(ctx, timeout)
		a.mu.Lock()
		if len(a.drives) == 0 {
			a.due.Stop()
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

// retry runs one round of trials. It returns within the timeout, even if a trial is blocked on a local drive.
func (a *Avoidance) retry(ctx context.Context, timeout time.Duration) {
	a.mu.Lock()
	drives := maps.Clone(a.drives)
	a.mu.Unlock()
	var wg sync.WaitGroup
	for id, d := range drives {
		wg.Go(func() {
			why := a.runShortTrial(ctx, id, d, timeout)
			if why == nil || ctx.Err() != nil {
				return
			}
			a.mu.Lock()
			// A trial that is merely late does not show that a full drive has become faulty, or has space again.
			if !errors.Is(d.why, chunkstore.ErrFull) || !errors.Is(why, context.DeadlineExceeded) {
				d.why = why
			}
			a.mu.Unlock()
			if errors.Is(why, context.DeadlineExceeded) {
				a.startSlowTrial(ctx, id, d)
			}
		})
	}
	wg.Wait()
}

// runShortTrial tests a drive once the trial of the previous round has returned. The timeout includes that wait.
func (a *Avoidance) runShortTrial(ctx context.Context, id layout.DriveID, d *avoided, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := d.shortTrial.Acquire(ctx, 1); err != nil {
		return err
	}
	result := make(chan error, 1)
	go func() {
		defer d.shortTrial.Release(1)
		result <- a.readmitIfWorking(ctx, id, d)
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// startSlowTrial tests a drive in the background with slowTrialTimeout, unless such a trial is running.
func (a *Avoidance) startSlowTrial(ctx context.Context, id layout.DriveID, d *avoided) {
	if !d.slowTrial.TryAcquire(1) {
		return
	}
	go func() {
		defer d.slowTrial.Release(1)
		ctx, cancel := context.WithTimeout(ctx, slowTrialTimeout)
		defer cancel()
		_ = a.readmitIfWorking(ctx, id, d) // the short trials record the errors
	}()
}

// readmitIfWorking runs a trial, and stops avoiding the drive if it passes. It blocks for as long as a local drive hangs.
func (a *Avoidance) readmitIfWorking(ctx context.Context, id layout.DriveID, d *avoided) error {
	if err := a.trial(ctx, id); err != nil {
		return err
	}
	a.mu.Lock()
	readmitted := a.drives[id] == d // otherwise another trial has passed, and the drive may have failed again since
	if readmitted {
		delete(a.drives, id)
	}
	a.mu.Unlock()
	if readmitted {
		a.log.Info("drive is responding again", "store", id)
		a.changed()
	}
	return nil
}

// TrialWrite tests a drive by writing a chunk and deleting it. It commits the chunk, which syncs it, so that a
// drive whose syncs are slow does not pass. id must be an attempt ID that is used for nothing else. No part record
// then references the chunk, and garbage collection frees the chunk if the delete fails.
func TrialWrite(ctx context.Context, s chunkstore.Store, id layout.AttemptID) error {
	return TrialWriteOf(ctx, s, id, trialSize)
}

// TrialWriteOf is like TrialWrite, with a chunk of size bytes.
func TrialWriteOf(ctx context.Context, s chunkstore.Store, id layout.AttemptID, size int) error {
	chunk := layout.ChunkID{Attempt: id}
	w, err := s.Create(ctx, chunk, nil)
	if err != nil {
		return err
	}
	defer w.Abort() // does nothing after the commit
	block := make([]byte, min(size, layout.BlockSize))
	rand.Read(block) // a file system that compresses would not write zeros
	for left := size; left > 0; left -= len(block) {
		if err := w.WriteBlock(block[:min(left, len(block))]); err != nil {
			return err
		}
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
