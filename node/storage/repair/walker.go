package repair

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// WalkRecords is the part of the registry that a Walker uses.
type WalkRecords interface {
	ReadLayouts(after *metadata.OwnedPart, page []metadata.OwnedPart) (int, error)
	PendingParts(group layout.GroupID, slot uint8, after *metadata.OwnedPart, limit int) (parts []metadata.OwnedPart, indexed bool, err error)
	Collectable(ctx context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error)
}

// WalkerConfig configures a Walker. All fields but CatchUp and LiveInterval are required.
type WalkerConfig struct {
	Records WalkRecords
	Garbage object.GarbageLister
	View    func() *layout.View
	Now     func() layout.RegistryTime
	// CatchUp returns nil once Records has everything that was committed before the call. If CatchUp is nil,
	// Records must always be up to date.
	CatchUp func(context.Context) error
	// Owner parses a chunk's label, the metadata stored with it, and returns the part that it was written for.
	Owner func(label []byte) (layout.UploadID, layout.PartNumber, error)
	// Interval is the minimum time between two routine walks that look for missing chunks.
	Interval time.Duration
	// LiveInterval, if set, replaces Interval.
	LiveInterval tunable.Duration
	Logger       *slog.Logger
}

// Walker compares all drives of a node with the part records in a single scan, called a walk. A walk finds missing
// chunks for each drive's Healer, and unreferenced chunks for each drive's Orphans, the worker that deletes them.
//
// The Walker reads only the registry and each drive's in-memory list of chunks, and changes nothing. The Healer
// and Orphans of each drive act on the findings, so a slow drive does not delay the others. A Walker is safe for
// concurrent use.
type Walker struct {
	cfg  WalkerConfig
	wake chan struct{}

	mu       sync.Mutex
	drives   []*drive                  // copy-on-write: the slice is replaced, never modified
	requests map[*drive]*orphanRequest // requests that wait for the next walk
	last     Walked
}

// Walked describes the last complete walk that looked for missing chunks.
type Walked struct {
	Began  time.Time     // zero if no walk has completed
	Parts  int           // number of part records read
	Worked time.Duration // working time, excluding sleeps
}

// drive is a local drive that walks cover.
type drive struct {
	healer *Healer
	chunks func() int
}

// orphanRequest asks the next walk for the orphans of a drive.
type orphanRequest struct {
	urgent bool
	done   chan struct{} // closed once the fields below are set

	pass Pass             // only the numbers of all chunks and of unreferenced chunks are set
	free []layout.ChunkID // the chunks that the registry allows to be deleted
	err  error
}

const (
	// idleFactor limits the rate of routine walks and routine healing passes. The time between the starts of two
	// of them is at least idleFactor times the working time of the first. For healing passes, this applies only
	// after a pass that made no progress.
	idleFactor = 200
	// maxRowTime caps the working time that is counted for each record or chunk. Without the cap, a stall of the
	// machine during a short scan would count as work, and would delay the next scan by idleFactor times the
	// stall.
	maxRowTime = 20 * time.Microsecond
	// catchUpRetry is the pause between attempts to catch up with the registry.
	catchUpRetry = 100 * time.Millisecond
	// walkRetry is the longest pause after a failed walk.
	walkRetry = 10 * time.Second
)

// counted returns the working time that rate limits such as idleFactor are based on. That is the measured time
// `worked`, capped at maxRowTime for each of the `rows` records or chunks that were read.
func counted(worked time.Duration, rows int) time.Duration {
	return min(worked, time.Duration(rows)*maxRowTime)
}

// NewWalker returns a Walker without drives.
func NewWalker(cfg WalkerConfig) *Walker {
	return &Walker{cfg: cfg, wake: make(chan struct{}, 1), requests: map[*drive]*orphanRequest{}}
}

// Add includes a drive in the walks. The drive's Healer h and its Orphans o then rely on the walks instead of
// their own periodic scans. The function `chunks` returns how many chunks the drive has. Call Add before h and o
// run.
func (w *Walker) Add(h *Healer, o *Orphans, chunks func() int) {
	d := &drive{healer: h, chunks: chunks}
	h.walker, o.walker, o.drive = w, w, d
	w.mu.Lock()
	w.drives = append(slices.Clone(w.drives), d)
	w.mu.Unlock()
	h.Recheck()
}

// Remove leaves the drive of a Healer out of later walks.
func (w *Walker) Remove(h *Healer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drives = slices.DeleteFunc(slices.Clone(w.drives), func(d *drive) bool { return d.healer == h })
}

func (w *Walker) allDrives() []*drive {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.drives
}

// Last describes the last complete walk that looked for missing chunks.
func (w *Walker) Last() Walked {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// Run performs walks until ctx is done. A walk starts for one of three reasons:
//
//   - Interval has passed since the last walk that looked for missing chunks.
//   - A drive is unchecked: it has been added or has come back, and no walk has covered it since (see
//     Healer.Recheck).
//   - A drive has asked for its orphans.
//
// The rate limit of idleFactor does not apply to walks for unchecked drives and for urgent requests.
func (w *Walker) Run(ctx context.Context) error {
	var healed time.Time           // when the last walk for missing chunks began; zero if it failed
	var pacedAt, checkAt time.Time // the earliest start times of the next walk; see await
	for w.await(ctx, healed, pacedAt, checkAt) == nil {
		checks := w.unchecked()
		if checks && w.catchUp(ctx) != nil {
			break
		}
		began := time.Now()
		heals := checks || began.Sub(healed) >= w.cfg.interval().Get()
		k := w.newWalk(heals)
		err := k.run(ctx)
		pacedAt = began.Add(idleFactor * counted(k.worked, k.rows+k.chunks))
		switch {
		case ctx.Err() != nil:
		case err != nil:
			w.cfg.Logger.Log(ctx, levelOf(err), "drive audit failed; will retry", "err", err)
			pacedAt = time.Now().Add(min(w.cfg.interval().Get(), walkRetry))
			if checkAt = pacedAt; heals {
				healed = time.Time{}
			}
		case heals:
			healed = began
			w.mu.Lock()
			w.last = Walked{Began: began, Parts: k.rows, Worked: k.worked}
			w.mu.Unlock()
		}
	}
	return nil
}

// catchUp waits until the local copy of the registry is up to date, because a copy that lags behind does not know
// the newest chunks. It fails only if ctx is done.
func (w *Walker) catchUp(ctx context.Context) error {
	for w.cfg.CatchUp != nil && w.cfg.CatchUp(ctx) != nil {
		if err := tick.Sleep(ctx, catchUpRetry); err != nil {
			return err
		}
	}
	return nil
}

// await blocks until the next walk is due. `healed` is when the last walk for missing chunks began. pacedAt
// is the earliest start that the rate limit (idleFactor) allows. A walk for an unchecked drive ignores that limit
// and waits only until checkAt, which is in the future only after a failed walk.
func (w *Walker) await(ctx context.Context, healed, pacedAt, checkAt time.Time) error {
	for ctx.Err() == nil {
		changed := w.cfg.interval().Changed()
		due := healed.Add(w.cfg.interval().Get())
		if due.Before(pacedAt) {
			due = pacedAt
		}
		switch asked, urgent := w.asked(); {
		case urgent:
			return nil
		case w.unchecked():
			due = checkAt
		case asked && pacedAt.Before(due):
			due = pacedAt
		}
		select {
		case <-ctx.Done():
		case <-w.wake:
		case <-changed:
		case <-time.After(time.Until(due)):
			return nil
		}
	}
	return ctx.Err()
}

// asked reports whether any drive has requested its orphans, and whether any such request is urgent.
func (w *Walker) asked() (asked, urgent bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.requests {
		urgent = urgent || r.urgent
	}
	return len(w.requests) > 0, urgent
}

// orphansOf waits for a walk that begins after the call, and returns the orphans that the walk found on a drive. A
// signal on the channel `hurry` makes the request urgent.
func (w *Walker) orphansOf(ctx context.Context, d *drive, urgent bool, hurry <-chan struct{}) (Pass, []layout.ChunkID, error) {
	if d.chunks() == 0 {
		return Pass{}, nil, nil
	}
	r := &orphanRequest{urgent: urgent, done: make(chan struct{})}
	w.mu.Lock()
	w.requests[d] = r
	w.mu.Unlock()
	for {
		tick.Wake(w.wake)
		select {
		case <-ctx.Done():
			return Pass{}, nil, ctx.Err()
		case <-r.done:
			return r.pass, r.free, r.err
		case <-hurry:
			w.mu.Lock()
			r.urgent = true
			w.mu.Unlock()
		}
	}
}
