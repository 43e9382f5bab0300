package repair

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
)

// When the cluster changes its erasure coding scheme, new parts go to placement groups with the new scheme, and
// the other groups become "old". The Reencoder moves the parts out of old groups by re-encoding them. Once an old
// group is empty, the leader ends it, which takes it out of use.
//
// Each drive has a Reencoder. A part is handled by the first writable drive, in chunk order, that has one of its
// chunks (see layout.View.Rewriter). A part that was written with fewer shards because drives were offline does
// not wait for the Reencoder: the Healer's next pass re-encodes it.

// ReencoderConfig configures a Reencoder. All fields are required.
type ReencoderConfig struct {
	Healer *Healer // the Healer of the same drive
	// Paused reports whether the operator has paused re-encoding for a storage class.
	Paused func(class string) bool
	// Roomy reports whether there is enough free space to re-encode without taking space that uploads may need.
	Roomy func() bool
	// Save persists the progress, so that a pass can resume after a restart.
	Save   func(ReencoderState) error
	Logger *slog.Logger
}

// ReencoderState is the progress of a pass over the part records.
type ReencoderState struct {
	Upload layout.UploadID   `json:"upload"` // with Number, the last part examined; zero at the start of a pass
	Number layout.PartNumber `json:"number"`
	Moved  int64             `json:"moved"` // bytes read and written, over all passes
	Parts  int64             `json:"parts"` // parts re-encoded, over all passes
}

// Reencoder re-encodes those parts of old groups that one drive is responsible for. The work can be interrupted at
// any point, because the next pass derives what is left from the records. It is safe for concurrent use.
type Reencoder struct {
	cfg       ReencoderConfig
	turn      sync.Mutex // held during a pass, so that only one runs at a time
	rewriters chan *rewriter

	mu  sync.Mutex
	now ReencoderState
}

// NewReencoder returns a Reencoder that resumes from a saved state. It does nothing until Run or Sweep is called.
func NewReencoder(cfg ReencoderConfig, from ReencoderState) *Reencoder {
	h := cfg.Healer
	r := &Reencoder{cfg: cfg, now: from, rewriters: make(chan *rewriter, h.cfg.AtOnce*largeChunkWeight)}
	for range cap(r.rewriters) {
		r.rewriters <- &rewriter{Healer: h, swap: h.cfg.Records.Reencode}
	}
	return r
}

// State returns the current progress.
func (r *Reencoder) State() ReencoderState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now
}

// Run performs passes while there are old groups, until ctx is done. A pass starts soon after the set of old
// groups changes. Uploads that were in progress may still add parts to those groups, so more passes follow at
// growing intervals.
func (r *Reencoder) Run(ctx context.Context) error {
	var last []layout.GroupID
	var due time.Time
	backoff := tick.Backoff{First: policyPoll, Max: r.cfg.Healer.cfg.interval().Get()}
	for pause := backoff.First; tick.Sleep(ctx, tick.Left(policyPoll)) == nil; {
		if interval := r.cfg.Healer.cfg.interval().Get(); interval != backoff.Max {
			backoff.Max, due, pause = interval, time.Time{}, policyPoll
		}
		if old := r.oldGroups(); !slices.Equal(old, last) {
			last, due, pause = old, time.Time{}, policyPoll
			r.awaitBalance(ctx)
		}
		if len(last) == 0 || time.Now().Before(due) {
			continue
		}
		if !due.IsZero() && r.areEmpty(ctx, last) { // `due` is zero for the first pass, which always runs in case areEmpty is wrong
			due, pause = time.Now().Add(pause), backoff.Next(pause)
			continue
		}
		if _, err := r.Sweep(ctx); err != nil && ctx.Err() == nil {
			r.cfg.Logger.Log(ctx, levelOf(err), "re-encoding was interrupted; will retry", "err", err)
			pause = min(pause, time.Minute)
		}
		due, pause = time.Now().Add(pause), backoff.Next(pause)
	}
	return nil
}

// areEmpty reports whether the registry's index shows no parts in the given groups, which must be in ascending
// order. If the index wrongly shows a group as empty, Run skips a pass, but no data is lost: the leader reads the
// part records themselves before it ends a group.
func (r *Reencoder) areEmpty(ctx context.Context, groups []layout.GroupID) bool {
	if index, err := r.cfg.Healer.cfg.Records.IndexStatus(); err != nil || !index.Complete {
		return false
	}
	tallies, err := r.cfg.Healer.cfg.Records.PartTallies(ctx)
	empty, all := err == nil, r.cfg.Healer.cfg.View().Groups
	for _, t := range tallies {
		t.Current(all, func(g layout.Group, _ layout.Tally) {
			_, found := slices.BinarySearch(groups, g.ID)
			empty = empty && !found
		})
	}
	return empty
}

// balancePolls limits how many times awaitBalance polls.
const balancePolls = 10

// awaitBalance waits until the topology stops changing, but for at most balancePolls polls. This matters when a
// scheme change is reverted. The formerly old groups then accept parts again, and the controller first reassigns
// some of their slots to balance the drives. A part that is re-encoded into such a group during that time would be
// refused by the registry, or would have to be moved again.
func (r *Reencoder) awaitBalance(ctx context.Context) {
	for range balancePolls {
		before := r.cfg.Healer.cfg.View().Topology
		if tick.Sleep(ctx, policyPoll) != nil || r.cfg.Healer.cfg.View().Topology == before {
			return
		}
	}
}

// Sweep performs one pass over the records, or finishes an interrupted one. It returns how many parts it could not
// re-encode.
func (r *Reencoder) Sweep(ctx context.Context) (left int, err error) {
	r.turn.Lock()
	defer r.turn.Unlock()
	h := r.cfg.Healer
	discards := object.NewDiscardFilter(h.cfg.Records)
	for {
		began, state := time.Now(), r.State()
		var last *metadata.OwnedPart
		if state.Upload != (layout.UploadID{}) {
			last = &metadata.OwnedPart{Upload: state.Upload, Part: metadata.Part{Number: state.Number}}
		}
		page, err := h.cfg.Records.AllParts(last, healPage)
		if err != nil {
			return left, err
		}
		old, err := discards.Live(slices.DeleteFunc(slices.Clone(page), func(p metadata.OwnedPart) bool { return !r.isOld(p) }))
		if err != nil {
			return left, err
		}
		looked := time.Since(began)
		more, err := r.storeAll(ctx, old)
		left += more
		if err != nil {
			return left, err
		}
		// a short page is the last one; reading on until an empty page might never end while new parts are written
		if len(page) < healPage {
			r.saveProgress(layout.UploadID{}, 0)
			return left, nil
		}
		r.saveProgress(page[len(page)-1].Upload, page[len(page)-1].Number)
		if err := tick.Sleep(ctx, restFactor*looked); err != nil {
			return left, err
		}
	}
}

// oldGroups returns the old groups whose parts are to be re-encoded now.
func (r *Reencoder) oldGroups() (old []layout.GroupID) {
	h := r.cfg.Healer
	for _, g := range h.cfg.View().Groups {
		if g.Old && !g.Ended && !r.cfg.Paused(g.Class) && h.cfg.Records.Knows(metadata.Version3) {
			old = append(old, g.ID)
		}
	}
	return old
}

// isOld reports whether a part is in an old group, and this drive should re-encode it now.
func (r *Reencoder) isOld(p metadata.OwnedPart) bool {
	if len(p.Layout.Slots) == 0 {
		return false
	}
	view := r.cfg.Healer.cfg.View()
	group, known := view.GroupOf(p.Layout)
	return known && group.Old && view.Rewriter(group, p.Layout) == r.cfg.Healer.cfg.Self && !r.cfg.Paused(group.Class)
}

// saveProgress records and persists the last part that the pass has examined.
func (r *Reencoder) saveProgress(id layout.UploadID, n layout.PartNumber) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now.Upload, r.now.Number = id, n
	if err := r.cfg.Save(r.now); err != nil {
		r.cfg.Logger.Warn("cannot save the progress of re-encoding", "err", err)
	}
}

// storeAll re-encodes parts concurrently, within the node's limits on concurrency and bandwidth, and returns how
// many failed. It stops early after an error that would also affect the remaining parts.
func (r *Reencoder) storeAll(ctx context.Context, parts []metadata.OwnedPart) (int, error) {
	h := r.cfg.Healer
	running := semaphore.NewWeighted(int64(h.cfg.AtOnce) * largeChunkWeight)
	workers, workCtx := errgroup.WithContext(ctx)
	var left atomic.Int32
	for _, p := range parts {
		if r.waitUntilAllowed(workCtx, p) != nil {
			break
		}
		weight := weightOf(p.Layout)
		if running.Acquire(workCtx, weight) != nil {
			break
		}
		t, err := h.takeTurn(workCtx, reencoding, p.Layout)
		if err != nil {
			break
		}
		if !r.isOld(p) { // the scheme change may have been reverted during the wait
			t.end()
			running.Release(weight)
			continue
		}
		workers.Go(func() error {
			defer running.Release(weight)
			defer t.end()
			err := r.store(ctx, p)
			if err == nil {
				return nil
			}
			left.Add(1)
			if errors.Is(err, errNoWritableGroup) || errors.Is(err, shares.ErrBusy) || errors.Is(err, erasure.ErrWriteQuorum) {
				return err
			}
			r.cfg.Logger.Log(ctx, levelOf(err), "cannot re-encode a part; will retry", "upload", p.Upload, "part", p.Number, "err", err)
			return nil
		})
		if h.waitForBandwidth(workCtx, time.Now(), movedByReencoding(p.Layout.Size, h.schemeNow(p.Layout))) != nil {
			break
		}
	}
	err := workers.Wait()
	return int(left.Load()), errors.Join(err, ctx.Err())
}

// waitUntilAllowed blocks while this drive is healing chunks, free space is short, or the operator has paused
// re-encoding or healing.
func (r *Reencoder) waitUntilAllowed(ctx context.Context, p metadata.OwnedPart) error {
	for r.cfg.Healer.healing.Load() > 0 || !r.cfg.Roomy() || r.isPaused(p) {
		if err := tick.Sleep(ctx, policyPoll); err != nil {
			return err
		}
	}
	return r.cfg.Healer.whilePaused(ctx)
}

func (r *Reencoder) isPaused(p metadata.OwnedPart) bool {
	group, known := r.cfg.Healer.cfg.View().GroupOf(p.Layout)
	return known && r.cfg.Paused(group.Class)
}

// store re-encodes one part. It is not an error if the part has been replaced or deleted meanwhile.
func (r *Reencoder) store(ctx context.Context, p metadata.OwnedPart) error {
	w := <-r.rewriters
	defer func() { r.rewriters <- w }()
	moved, err := w.store(ctx, p, w.recorded(p.Layout))
	r.mu.Lock()
	r.now.Moved += moved
	if err == nil {
		r.now.Parts++
	}
	r.mu.Unlock()
	if errors.Is(err, metadata.ErrPartChanged) {
		return nil
	}
	return err
}
