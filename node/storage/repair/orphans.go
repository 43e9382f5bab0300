package repair

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/schedule"
)

// Records is the part of the registry that Orphans uses. Each PartRef names a part and an attempt. NamedHere
// reports, for each PartRef, whether the part's record references that attempt in this node's copy of the
// registry. Collectable returns those of the given attempts that no record references now or can reference in the
// future. It uses a linearizable read.
type Records interface {
	NamedHere(refs []metadata.PartRef) ([]bool, error)
	Collectable(ctx context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error)
}

// OrphansConfig configures Orphans. All fields except LiveInterval and Schedule are required.
type OrphansConfig struct {
	Cluster layout.ClusterID
	Records Records
	Drive   chunkstore.Store // the local drive
	// Owner parses a chunk's label, the metadata stored with it, and returns the part that it was written for.
	Owner func(label []byte) (layout.UploadID, layout.PartNumber, error)
	// Needs reports whether an orphan must be kept although no record will ever reference it. After the registry
	// is restored from a backup, an orphan may hold the only copy of a part's data; see Salvage.
	Needs func(context.Context, chunkstore.Info) (bool, error)
	// Freed is called with the size of each deleted chunk.
	Freed func(bytes int64)
	// Interval is the time between two passes over the drive. It has a second use in a pass without a Walker. Such
	// a pass collects possible orphans and asks the registry about them in batches, and it stops collecting a
	// batch after Interval.
	Interval time.Duration
	// LiveInterval, if set, replaces Interval.
	LiveInterval tunable.Duration
	// Schedule remembers across restarts when the next pass is due.
	Schedule schedule.Task
	// Save persists the progress, so that a pass can resume after a restart.
	Save   func(OrphansState) error
	Logger *slog.Logger
}

// OrphansState is the progress of a pass.
type OrphansState struct {
	Cluster layout.ClusterID `json:"cluster"`
	After   string           `json:"after"` // ID of the last chunk checked; "" at the start of a pass
	Pass    Pass             `json:"pass"`  // the counts so far
}

// Orphans deletes the orphans on one drive: the chunks that no part record references now or can reference in the
// future (safety rule 4). Most are left by upload attempts that failed after writing chunks but before committing
// a record. An orphan is kept if it is needed to recover a part after a registry restore.
//
// Normally a Walker finds the orphans, by comparing all part records with all drives of the node in one scan.
// Without a Walker, Orphans reads the label of every chunk and looks up its record. Only this second kind of pass
// resumes after a restart. Orphans is safe for concurrent use.
type Orphans struct {
	cfg  OrphansConfig
	wake chan struct{}

	walker *Walker // if nil, passes use sweepLabels
	drive  *drive

	turn  sync.Mutex // held during a pass, so that only one runs at a time
	now   OrphansState
	saved OrphansState

	mu     sync.Mutex
	last   Pass
	passes int
}

// Pass is the result of one orphan scan of a drive.
type Pass struct {
	Chunks  int `json:"chunks"`  // chunks checked
	Unnamed int `json:"unnamed"` // chunks that no record references
	Freed   int `json:"freed"`   // unreferenced chunks that were deleted
	Needed  int `json:"needed"`  // orphans that were kept because OrphansConfig.Needs returned true
}

// NewOrphans returns an Orphans that resumes from a saved state, unless the state belongs to another cluster. It
// does nothing until Run or Sweep is called.
func NewOrphans(cfg OrphansConfig, from OrphansState) *Orphans {
	if from.Cluster != cfg.Cluster {
		from = OrphansState{}
	}
	return &Orphans{cfg: cfg, now: from, saved: from, wake: make(chan struct{}, 1)}
}

// Wake makes Run start its next pass immediately.
func (o *Orphans) Wake() { tick.Wake(o.wake) }

// firstRetry is the delay before Run repeats a pass that needs repeating, for example because it failed. The delay
// doubles with each repetition, up to OrphansConfig.Interval.
const firstRetry = time.Second

const (
	listPage    = 256
	maxSuspects = 10_000 // possible orphans per call of Records.Collectable
)

// Last returns the result of the last complete pass, and the number of complete passes.
func (o *Orphans) Last() (last Pass, passes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last, o.passes
}

// Run performs passes until ctx is done.
//
// If there is no saved state for this cluster ID, the first pass starts immediately and more follow at growing
// intervals. A restore from a backup changes the cluster ID, and some parts may then be recoverable only from
// orphans. Recovering them needs the other nodes, which may join later, so one pass is not enough. An empty drive
// skips the extra passes.
func (o *Orphans) Run(ctx context.Context) error {
	interval := o.cfg.interval().Get()
	_, pause := o.cfg.Schedule.Resume(interval, interval)
	newCluster := o.now.Cluster != o.cfg.Cluster
	if newCluster {
		pause = 0
	}
	urgent := newCluster
	retries := 0
	for {
		woken := o.await(ctx, pause, pause == interval)
		if ctx.Err() != nil {
			return nil
		}
		o.cfg.Schedule.Begin()
		pass, err := o.sweep(ctx, urgent || woken)
		interval = o.cfg.interval().Get()
		if err == nil && pass.Chunks == 0 {
			newCluster = false // an empty drive has nothing to recover
		}
		repeatSoon := newCluster || err != nil || pass.Needed > 0
		if repeatSoon {
			pause = tick.Backoff{First: firstRetry, Max: interval}.Pause(retries)
			retries++
		} else {
			pause = interval
			retries = 0
		}
		urgent = pause < interval // an early pass does not wait for the Walker's rate limit
		if err == nil {
			o.cfg.Schedule.Finish(pause)
		}
		o.logPass(ctx, pass, err)
	}
}

// await waits until the next pass is due, and reports whether Wake ended the wait. A regular pause is as long as the
// interval, also if that changes meanwhile. Any other pause is at most that long.
func (o *Orphans) await(ctx context.Context, pause time.Duration, regular bool) (woken bool) {
	for began := time.Now(); ; {
		changed := o.cfg.interval().Changed()
		wait := o.cfg.interval().Get()
		if !regular {
			wait = min(wait, pause)
		}
		select {
		case <-changed:
			continue
		case <-o.wake:
			return true
		case <-ctx.Done():
		case <-time.After(wait - time.Since(began)):
		}
		return false
	}
}

// logPass logs a pass that failed or deleted chunks, unless the node is stopping.
func (o *Orphans) logPass(ctx context.Context, pass Pass, err error) {
	switch {
	case ctx.Err() != nil:
	case err != nil:
		o.cfg.Logger.Log(ctx, levelOf(err), "orphan scan failed; will retry", "err", err)
	case pass.Freed > 0:
		o.cfg.Logger.Info("orphan scan finished", "chunks", pass.Chunks, "unnamed", pass.Unnamed, "freed", pass.Freed)
	}
}

// Sweep performs one pass, or finishes an interrupted one. It sleeps between pages to limit the load on the node.
// Work done before an error is not undone.
func (o *Orphans) Sweep(ctx context.Context) (Pass, error) { return o.sweep(ctx, true) }

// sweep implements Sweep. If urgent is true, it makes the Walker scan immediately. If not, it waits until the
// Walker's rate limit allows the next scan.
func (o *Orphans) sweep(ctx context.Context, urgent bool) (pass Pass, err error) {
	o.turn.Lock()
	defer o.turn.Unlock()
	if o.walker != nil {
		pass, err = o.sweepUnmarked(ctx, urgent)
	} else {
		pass, err = o.sweepLabels(ctx)
	}
	if err != nil {
		return pass, err
	}
	o.saveProgress(OrphansState{})
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last = pass
	o.passes++
	return pass, nil
}

// sweepUnmarked deletes the orphans that the Walker finds. It reads the labels of those chunks only.
func (o *Orphans) sweepUnmarked(ctx context.Context, urgent bool) (Pass, error) {
	pass, free, err := o.walker.orphansOf(ctx, o.drive, urgent, o.wake)
	if err != nil {
		return pass, err
	}
	for page := range slices.Chunk(free, listPage) {
		// The Walker has confirmed these orphans, and an orphan never becomes referenced again. However, this node
		// may since have been forbidden to delete any chunks. Collectable returns an error in that case, so call
		// it with no attempts to check.
		if _, err := o.cfg.Records.Collectable(ctx, nil); err != nil {
			return pass, err
		}
		var reading time.Duration
		for _, id := range page {
			began := time.Now()
			info, err := o.cfg.Drive.Stat(ctx, id)
			reading += time.Since(began)
			switch {
			case errors.Is(err, chunkstore.ErrNotFound):
				continue
			case errors.Is(err, chunkstore.ErrCorrupt):
				info = chunkstore.Info{ID: id, Size: -1} // the same as Store.List returns for a corrupt chunk
			case err != nil:
				return pass, err
			}
			if err := o.free(ctx, info, &pass); err != nil {
				return pass, err
			}
		}
		if len(page) == listPage {
			if err := tick.Sleep(ctx, restFactor*reading); err != nil {
				return pass, err
			}
		}
	}
	return pass, nil
}

// sweepLabels finds orphans without a Walker, by looking up the record for the label of every chunk on the drive.
func (o *Orphans) sweepLabels(ctx context.Context) (Pass, error) {
	pass := o.now.Pass
	after, _ := layout.ParseChunkID(o.now.After) // an empty or invalid ID yields the zero ID, so the pass starts at the first chunk
	var suspects []chunkstore.Info
	for lastAsked := time.Now(); ; {
		began := time.Now()
		page, err := o.cfg.Drive.List(ctx, after, listPage)
		if err != nil {
			return pass, err
		}
		unreferenced, err := o.unreferenced(page)
		if err != nil {
			return pass, err
		}
		pass.Chunks += len(page)
		suspects = append(suspects, unreferenced...)
		if len(page) == 0 || len(suspects) >= maxSuspects || time.Since(lastAsked) > o.cfg.interval().Get() {
			if err := o.freeCollectable(ctx, suspects, &pass); err != nil {
				return pass, err
			}
			suspects, lastAsked = nil, time.Now()
		}
		if len(page) == 0 {
			return pass, nil
		}
		after = page[len(page)-1].ID
		if len(suspects) == 0 { // a resumed pass would skip the suspects collected so far, so save only if there are none
			o.saveProgress(OrphansState{After: after.String(), Pass: pass})
		}
		if tick.Sleep(ctx, restFactor*time.Since(began)) != nil {
			return pass, ctx.Err()
		}
	}
}

// saveProgress records and persists the progress of the pass.
func (o *Orphans) saveProgress(s OrphansState) {
	s.Cluster = o.cfg.Cluster
	if o.now = s; s == o.saved {
		return
	}
	if err := o.cfg.Save(s); err != nil {
		o.cfg.Logger.Warn("cannot save the progress of the orphan scan", "err", err)
		return
	}
	o.saved = s
}

// unreferenced returns the chunks that the record of their part does not reference, and those whose label is
// unreadable. They are only possible orphans, because this node's copy of the records may be stale.
func (o *Orphans) unreferenced(page []chunkstore.Info) ([]chunkstore.Info, error) {
	var refs []metadata.PartRef
	var labelled, suspects []chunkstore.Info
	for _, info := range page {
		upload, number, err := o.cfg.Owner(info.Label)
		if err != nil {
			suspects = append(suspects, info)
			continue
		}
		refs = append(refs, metadata.PartRef{Upload: upload, Number: number, Attempt: info.ID.Attempt})
		labelled = append(labelled, info)
	}
	named, err := o.cfg.Records.NamedHere(refs)
	if err != nil {
		return nil, err
	}
	for i, info := range labelled {
		if !named[i] {
			suspects = append(suspects, info)
		}
	}
	return suspects, nil
}

// freeCollectable deletes those of the suspects, the possible orphans, that the registry confirms to be orphans.
func (o *Orphans) freeCollectable(ctx context.Context, suspects []chunkstore.Info, pass *Pass) error {
	if len(suspects) == 0 {
		return nil
	}
	attempts := make([]layout.AttemptID, 0, len(suspects))
	for i, s := range suspects {
		if i == 0 || s.ID.Attempt != suspects[i-1].ID.Attempt {
			attempts = append(attempts, s.ID.Attempt)
		}
	}
	free, err := o.cfg.Records.Collectable(ctx, attempts)
	if err != nil {
		return err
	}
	pass.Unnamed += len(suspects)
	for _, s := range suspects {
		if !free[s.ID.Attempt] {
			continue
		}
		if err := o.free(ctx, s, pass); err != nil {
			return err
		}
	}
	return nil
}

// free deletes a confirmed orphan, unless OrphansConfig.Needs returns true for it. It also keeps an orphan whose label
// the drive fails to read, because only the label tells whether the orphan is needed.
func (o *Orphans) free(ctx context.Context, chunk chunkstore.Info, pass *Pass) error {
	if chunk.Size < 0 {
		switch info, err := o.cfg.Drive.Stat(ctx, chunk.ID); {
		case err == nil:
			chunk = info
		case errors.Is(err, chunkstore.ErrUnreadable), errors.Is(err, chunkstore.ErrNotFound):
			return nil
		case !errors.Is(err, chunkstore.ErrCorrupt):
			return err
		}
	}
	if needed, err := o.cfg.Needs(ctx, chunk); err != nil {
		return err
	} else if needed {
		pass.Needed++
		return nil
	}
	switch err := o.cfg.Drive.Delete(ctx, chunk.ID); {
	case errors.Is(err, chunkstore.ErrNotFound): // garbage collection has already deleted the chunk
	case err != nil:
		return err
	default:
		pass.Freed++
		o.cfg.Freed(chunk.Size)
	}
	return nil
}
