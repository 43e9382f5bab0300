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
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/shares"
)

// When a class gets another scheme, new parts go to groups of that, and the others are old.
// Parts in old groups are stored anew, each by the first writable store that has a chunk of it.
// Narrow ones do not wait for that: the healer's next pass takes them.

// ReencoderConfig says how to store parts anew. All fields are required.
type ReencoderConfig struct {
	Healer *Healer // of the same store
	// Paused reports whether the parts of a class stay where they are for now.
	Paused func(class string) bool
	// Roomy reports whether there is more room than clients may need meanwhile.
	Roomy func() bool
	// Save keeps the state for the next start of the node.
	Save   func(ReencoderState) error
	Logger *slog.Logger
}

// ReencoderState is how far a pass over the records has come.
type ReencoderState struct {
	Upload layout.UploadID   `json:"upload"` // of the last part that was looked at; zero at the start of a pass
	Number layout.PartNumber `json:"number"`
	Moved  int64             `json:"moved"` // bytes that were read and written, in all passes
	Parts  int64             `json:"parts"` // stored anew, in all passes
}

// Reencoder stores the parts of old groups anew that one store is responsible for.
// What it does can end at any point: the next pass finds what is left in the records. It is
// safe for concurrent use.
type Reencoder struct {
	cfg   ReencoderConfig
	turn  sync.Mutex // one pass at a time
	hands chan *rewriter

	mu  sync.Mutex
	now ReencoderState
}

// NewReencoder returns a Reencoder that does nothing before Run or Sweep, and then goes on
// from a saved state.
func NewReencoder(cfg ReencoderConfig, from ReencoderState) *Reencoder {
	h := cfg.Healer
	r := &Reencoder{cfg: cfg, now: from, hands: make(chan *rewriter, h.cfg.AtOnce*wholeWeight)}
	for range cap(r.hands) {
		r.hands <- &rewriter{Healer: h, swap: h.cfg.Records.Reencode}
	}
	return r
}

// State returns how far it is.
func (r *Reencoder) State() ReencoderState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now
}

// Run makes passes while there are old groups, until ctx ends. A pass begins soon when
// other groups are old. Parts may have been under way to them, so more passes follow, at
// ever longer pauses.
func (r *Reencoder) Run(ctx context.Context) error {
	var last []layout.GroupID
	var due time.Time
	for pause := policyPoll; tick.Sleep(ctx, tick.Left(policyPoll)) == nil; {
		if old := r.oldGroups(); !slices.Equal(old, last) {
			last, due, pause = old, time.Time{}, policyPoll
			r.awaitBalance(ctx)
		}
		if len(last) == 0 || time.Now().Before(due) {
			continue
		}
		if !due.IsZero() && r.areEmpty(ctx, last) { // the first pass reads the primary rows in any case
			due, pause = time.Now().Add(pause), min(2*pause, r.cfg.Healer.cfg.Interval)
			continue
		}
		if _, err := r.Sweep(ctx); err != nil && ctx.Err() == nil {
			r.cfg.Logger.Log(ctx, levelOf(err), "re-encoding was interrupted; will retry", "err", err)
			pause = min(pause, time.Minute)
		}
		due, pause = time.Now().Add(pause), min(2*pause, r.cfg.Healer.cfg.Interval)
	}
	return nil
}

// talliedRecords are PartRecords that can count parts by their index.
type talliedRecords interface {
	IndexStatus() (metadata.IndexStatus, error)
	PartTallies(context.Context) ([]layout.Tally, error)
}

var _ talliedRecords = (*metadata.Raft)(nil)

// areEmpty reports whether the registry's index has no part in some groups, which are in ascending
// order. That only saves a pass: the leader reads the primary rows before it ends a group.
func (r *Reencoder) areEmpty(ctx context.Context, groups []layout.GroupID) bool {
	records, ok := r.cfg.Healer.cfg.Records.(talliedRecords)
	if !ok {
		return false
	}
	if index, err := records.IndexStatus(); err != nil || !index.Complete {
		return false
	}
	tallies, err := records.PartTallies(ctx)
	empty, all := err == nil, r.cfg.Healer.cfg.View().Groups
	for _, t := range tallies {
		t.Current(all, func(g layout.Group, _ layout.Tally) {
			_, found := slices.BinarySearch(groups, g.ID)
			empty = empty && !found
		})
	}
	return empty
}

// balancePolls bounds awaitBalance.
const balancePolls = 10

// awaitBalance waits a little for slots to stop moving. Groups that are current again are
// evened out first, and what is stored in them meanwhile is refused, or moved once more.
func (r *Reencoder) awaitBalance(ctx context.Context) {
	for range balancePolls {
		before := r.cfg.Healer.cfg.View().Topology
		if tick.Sleep(ctx, policyPoll) != nil || r.cfg.Healer.cfg.View().Topology == before {
			return
		}
	}
}

// Sweep makes one pass over the records, or what is left of it, and returns how many parts
// it could not store anew.
func (r *Reencoder) Sweep(ctx context.Context) (left int, err error) {
	r.turn.Lock()
	defer r.turn.Unlock()
	h := r.cfg.Healer
	discards := NewDiscardFilter(h.cfg.Records)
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
		if len(page) < healPage { // new parts sort last, so another read could always find more
			r.reach(layout.UploadID{}, 0)
			return left, nil
		}
		r.reach(page[len(page)-1].Upload, page[len(page)-1].Number)
		if err := tick.Sleep(ctx, restFactor*looked); err != nil {
			return left, err
		}
	}
}

// oldGroups are the groups whose parts are to be moved.
func (r *Reencoder) oldGroups() (old []layout.GroupID) {
	h := r.cfg.Healer
	for _, g := range h.cfg.View().Groups {
		if g.Old && !g.Ended && !r.cfg.Paused(g.Class) && h.cfg.Records.Knows(metadata.Version3) {
			old = append(old, g.ID)
		}
	}
	return old
}

// isOld reports whether a part is in an old group, and this store is the one to re-encode it.
func (r *Reencoder) isOld(p metadata.OwnedPart) bool {
	if len(p.Layout.Slots) == 0 {
		return false
	}
	view := r.cfg.Healer.cfg.View()
	group, known := view.GroupOf(p.Layout)
	return known && group.Old && view.Rewriter(group, p.Layout) == r.cfg.Healer.cfg.Self && !r.cfg.Paused(group.Class)
}

// reach notes how far the pass has come.
func (r *Reencoder) reach(id layout.UploadID, n layout.PartNumber) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now.Upload, r.now.Number = id, n
	if err := r.cfg.Save(r.now); err != nil {
		r.cfg.Logger.Warn("cannot save the progress of re-encoding", "err", err)
	}
}

// storeAll stores parts anew: as many at a time as the window allows, and none before the
// bandwidth allows for the last. It ends early with an error after which the next part would
// fare no better.
func (r *Reencoder) storeAll(ctx context.Context, parts []metadata.OwnedPart) (int, error) {
	h := r.cfg.Healer
	room := semaphore.NewWeighted(int64(h.cfg.AtOnce) * wholeWeight)
	workers, goesOn := errgroup.WithContext(ctx)
	var left atomic.Int32
	for _, p := range parts {
		if r.mayGoOn(goesOn, p) != nil {
			break
		}
		weight := weightOf(p.Layout)
		if room.Acquire(goesOn, weight) != nil {
			break
		}
		t, err := h.takeTurn(goesOn, reencoding, p.Layout)
		if err != nil {
			break
		}
		if !r.isOld(p) { // its group is current again
			t.end()
			room.Release(weight)
			continue
		}
		workers.Go(func() error {
			defer room.Release(weight)
			defer t.end()
			err := r.store(ctx, p)
			if err == nil {
				return nil
			}
			left.Add(1)
			if errors.Is(err, errNoWholeGroup) || errors.Is(err, shares.ErrBusy) || errors.Is(err, erasure.ErrWriteQuorum) {
				return err
			}
			r.cfg.Logger.Log(ctx, levelOf(err), "cannot re-encode a part; will retry", "upload", p.Upload, "part", p.Number, "err", err)
			return nil
		})
		if h.pay(goesOn, time.Now(), movedAnew(p.Layout.Size, h.schemeNow(p.Layout))) != nil {
			break
		}
	}
	err := workers.Wait()
	return int(left.Load()), errors.Join(err, ctx.Err())
}

// mayGoOn waits until nothing is to be healed here, operators want parts to move, and there
// is room.
func (r *Reencoder) mayGoOn(ctx context.Context, p metadata.OwnedPart) error {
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

// store stores one part anew, unless its record is another by now.
func (r *Reencoder) store(ctx context.Context, p metadata.OwnedPart) error {
	hand := <-r.hands
	defer func() { r.hands <- hand }()
	moved, err := hand.store(ctx, p, hand.recorded(p.Layout))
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
