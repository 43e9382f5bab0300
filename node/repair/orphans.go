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
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/schedule"
)

// Records says what the records of the registry name.
type Records interface {
	NamedHere(refs []metadata.PartRef) ([]bool, error)
	Collectable(ctx context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error)
}

// OrphansConfig says how to look for orphans. All fields but Schedule are required.
type OrphansConfig struct {
	Cluster layout.ClusterID
	Records Records
	Store   chunkstore.Store // this node's own
	// Owner reads the label of a chunk: the part that names it, if any does.
	Owner func(label []byte) (layout.UploadID, layout.PartNumber, error)
	// Needs reports whether a chunk must stay that no record names and none ever will.
	Needs func(context.Context, chunkstore.Info) (bool, error)
	// Freed hears of each chunk that was deleted.
	Freed func(bytes int64)
	// Interval is the pause before a pass over the store, and how long a chunk
	// that may be an orphan waits in a pass at most until the registry is asked.
	Interval time.Duration
	// Schedule carries that pause across restarts.
	Schedule schedule.Task
	// Save keeps the state for the next start of the node.
	Save   func(OrphansState) error
	Logger *slog.Logger
}

// OrphansState is how far a pass has come.
type OrphansState struct {
	Cluster layout.ClusterID `json:"cluster"`
	After   string           `json:"after"` // a chunk, as text; "" at the start of a pass
	Pass    Pass             `json:"pass"`  // up to there
}

// Orphans frees the chunks of one store that no record names and none ever will:
// what was left when an attempt failed between its chunks and its record, but not what a
// part needs that was stored anew since the registry's backup. A Walker finds them. Without
// one, it reads every label, and goes on where it was when the node starts anew. It is
// safe for concurrent use.
type Orphans struct {
	cfg  OrphansConfig
	wake chan struct{}

	walker *Walker // nil: see sweepLabels
	drive  *drive

	turn  sync.Mutex // one pass at a time
	now   OrphansState
	saved OrphansState

	mu     sync.Mutex
	last   Pass
	passes int
}

// Pass is what one pass over a store found.
type Pass struct {
	Chunks  int `json:"chunks"`  // looked at
	Unnamed int `json:"unnamed"` // of those, that no record names
	Freed   int `json:"freed"`   // of those, whose fence had passed and that nobody needs
	Needed  int `json:"needed"`  // of those, whose fence had passed and that some part needs
}

// NewOrphans returns an Orphans that does nothing before Run or Sweep, and then goes
// on from a saved state, unless that is of another cluster.
func NewOrphans(cfg OrphansConfig, from OrphansState) *Orphans {
	if from.Cluster != cfg.Cluster {
		from = OrphansState{}
	}
	return &Orphans{cfg: cfg, now: from, saved: from, wake: make(chan struct{}, 1)}
}

// Wake makes Run start its next pass without a pause.
func (o *Orphans) Wake() { tick.Wake(o.wake) }

// soonest is the pause after a pass that has to be repeated. It doubles each time.
const soonest = time.Second

const (
	listPage    = 256
	maxSuspects = 10_000 // chunks judged together
)

// Last returns what the last complete pass found, and how many there were.
func (o *Orphans) Last() (last Pass, passes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last, o.passes
}

// Run makes one pass after the other until ctx ends. In a cluster that is new to the store
// the first begins at once, and others follow ever later: its registry may be made of a
// backup, and parts wait to be stored anew from what only such a pass finds, once all nodes
// have followed. A store that is empty has nothing to offer.
func (o *Orphans) Run(ctx context.Context) error {
	_, pause := o.cfg.Schedule.Resume(o.cfg.Interval, o.cfg.Interval)
	soon, isNew := soonest, o.now.Cluster != o.cfg.Cluster
	if isNew {
		pause = 0
	}
	for urgent := isNew; ; urgent = pause < o.cfg.Interval {
		select {
		case <-ctx.Done():
			return nil
		case <-o.wake:
			urgent = true
		case <-time.After(pause):
		}
		o.cfg.Schedule.Begin()
		pass, err := o.sweep(ctx, urgent)
		isNew = isNew && (err != nil || pass.Chunks > 0)
		if pause = o.cfg.Interval; isNew || err != nil || pass.Needed > 0 {
			pause, soon = min(pause, soon), min(2*soon, pause)
		} else {
			soon = soonest
		}
		if err == nil {
			o.cfg.Schedule.Finish(pause)
		}
		switch {
		case ctx.Err() != nil:
		case err != nil:
			o.cfg.Logger.Log(ctx, levelOf(err), "orphan scan failed; will retry", "err", err)
		case pass.Freed > 0:
			o.cfg.Logger.Info("orphan scan finished", "chunks", pass.Chunks, "unnamed", pass.Unnamed, "freed", pass.Freed)
		}
	}
}

// Sweep makes one pass, or what is left of it. It rests between pages, so that it
// takes little of the node. What it did before an error stays done.
func (o *Orphans) Sweep(ctx context.Context) (Pass, error) { return o.sweep(ctx, true) }

// sweep is Sweep. Unless it is urgent, it waits until the Walker's pace allows a walk.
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
	o.reach(OrphansState{})
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last = pass
	o.passes++
	return pass, nil
}

// sweepUnmarked frees the orphans that a walk finds. It reads only their labels.
func (o *Orphans) sweepUnmarked(ctx context.Context, urgent bool) (Pass, error) {
	pass, free, err := o.walker.orphansOf(ctx, o.drive, urgent, o.wake)
	if err != nil {
		return pass, err
	}
	for page := range slices.Chunk(free, listPage) {
		// The verdicts stay true, but the registry may have forbidden all freeing since.
		if _, err := o.cfg.Records.Collectable(ctx, nil); err != nil {
			return pass, err
		}
		var reading time.Duration
		for _, id := range page {
			began := time.Now()
			info, err := o.cfg.Store.Stat(ctx, id)
			reading += time.Since(began)
			switch {
			case errors.Is(err, chunkstore.ErrNotFound):
				continue
			case errors.Is(err, chunkstore.ErrCorrupt):
				info = chunkstore.Info{ID: id, Size: -1} // as List has it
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

// sweepLabels looks up every chunk of the store by its label.
func (o *Orphans) sweepLabels(ctx context.Context) (Pass, error) {
	pass := o.now.Pass
	after, _ := layout.ParseChunkID(o.now.After) // else zero: from the first chunk
	var suspects []chunkstore.Info
	for judged := time.Now(); ; {
		began := time.Now()
		page, err := o.cfg.Store.List(ctx, after, listPage)
		if err != nil {
			return pass, err
		}
		unnamed, err := o.unnamed(page)
		if err != nil {
			return pass, err
		}
		pass.Chunks += len(page)
		suspects = append(suspects, unnamed...)
		if len(page) == 0 || len(suspects) >= maxSuspects || time.Since(judged) > o.cfg.Interval {
			if err := o.judge(ctx, suspects, &pass); err != nil {
				return pass, err
			}
			suspects, judged = nil, time.Now()
		}
		if len(page) == 0 {
			return pass, nil
		}
		after = page[len(page)-1].ID
		if len(suspects) == 0 { // else they would be passed over after a restart
			o.reach(OrphansState{After: after.String(), Pass: pass})
		}
		if tick.Sleep(ctx, restFactor*time.Since(began)) != nil {
			return pass, ctx.Err()
		}
	}
}

// reach notes how far the pass has come.
func (o *Orphans) reach(s OrphansState) {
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

// unnamed returns the chunks whose own part does not name them. That alone says
// little: this node's records may be old, and the label may not be readable.
func (o *Orphans) unnamed(page []chunkstore.Info) ([]chunkstore.Info, error) {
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

// judge deletes those of the suspects of which the registry says that it may.
func (o *Orphans) judge(ctx context.Context, suspects []chunkstore.Info, pass *Pass) error {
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

// free deletes a chunk that the registry allows to delete, unless it is needed.
func (o *Orphans) free(ctx context.Context, chunk chunkstore.Info, pass *Pass) error {
	if needed, err := o.cfg.Needs(ctx, chunk); err != nil {
		return err
	} else if needed {
		pass.Needed++
		return nil
	}
	switch err := o.cfg.Store.Delete(ctx, chunk.ID); {
	case errors.Is(err, chunkstore.ErrNotFound): // the garbage queue was faster
	case err != nil:
		return err
	default:
		pass.Freed++
		o.cfg.Freed(chunk.Size)
	}
	return nil
}
