package repair

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/holders"
)

// PartRecords is what a Healer needs of the registry.
type PartRecords interface {
	AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error)
	Garbage(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)
	PartRows(id layout.UploadID, after, limit int) ([]metadata.Part, error)
	RecordDurable(ctx context.Context, chunks []metadata.DurableChunk) ([]bool, error)
	SettleSlot(ctx context.Context, s metadata.SettledSlot) error
	UnsettleSlot(ctx context.Context, s metadata.UnsettledSlot) error
	Widen(ctx context.Context, w metadata.WidenedPart) error
	Reencode(ctx context.Context, w metadata.WidenedPart) error
	Knows(v metadata.Version) bool
	RepairPolicy() (metadata.RepairPolicy, error)
}

// HealerConfig says how to heal the chunks of one store. All fields are required
// unless their comment gives a default.
type HealerConfig struct {
	// KeepsChunks reports whether chunks that moved to another store must stay here too. Nil: never.
	KeepsChunks func() bool
	// Lost is told about an upload, again and again, while a part of it has too few intact chunks. Optional.
	Lost func(context.Context, layout.UploadID) error
	// Unhealed gets each part whose other chunks did not suffice to rebuild one, for whatever reason. Optional.
	Unhealed func(context.Context, metadata.OwnedPart)

	// Prefer says which chunks of a part to read. Nil: the data chunks.
	Prefer func(layout.Layout) erasure.Preference

	Records PartRecords
	Engine  *erasure.Engine
	Self    layout.StoreID
	Store   chunkstore.Replacer // the node's own
	// View is what the node believes of groups and stores.
	View func() *layout.View
	// Changed is closed once View has another topology than this version of it.
	Changed func(topology uint64) <-chan struct{}
	holders.Stores
	// Topology reads the registry's, as a fact.
	Topology func(ctx context.Context) (metadata.Topology, error)
	// Attempt returns the ID of a fresh attempt of this node.
	Attempt func() (layout.AttemptID, error)
	// Relabel makes the label of a part's chunks that of its chunks in another
	// layout.
	Relabel func(label []byte, l layout.Layout) ([]byte, error)
	// Now is registry time, and Grace how long after a slot was settled readers
	// may still ask its former holder.
	Now   func() layout.RegistryTime
	Grace time.Duration
	// Interval is the pause before each pass, if no slot waits for the store to settle it.
	Interval time.Duration
	// Bandwidth is how many bytes are moved a second, as Moved counts them, unless the
	// policy in the registry says otherwise. 0: no limit.
	Bandwidth int64
	// Pacer is shared by the healers that keep to one bandwidth together. Nil: no
	// other does.
	Pacer *Pacer
	// AtOnce is how many large chunks a pass heals at a time, if the window allows. One alone
	// waits most of its time, for other nodes and for the drive. 0: 8.
	AtOnce int
	// Budget lends the buffers of all chunks but the first, up to MaxMemory bytes for
	// all healers of the Pacer. Nil: only the window limits them.
	Budget    chunkstore.Budget
	MaxMemory int64
	// Prefetch tells a store which chunks are about to be read. It may reorder them. Nil: stores are not told.
	Prefetch func(context.Context, layout.StoreID, []layout.ChunkID) error
	// Clients describes the cluster's clients; see window.go. Its argument says whether the window
	// is above its minimum. Nil: Load, Served and Quiet are used.
	Clients func(ctx context.Context, aboveMinimum bool) Clients
	// Load is the client load of the cluster, from 0 to 1; see ClientsAt. Nil: Served and Quiet are used.
	Load func(context.Context) float64
	// Served reports whether any node has clients, and Quiet whether this one has none. Clients
	// then count as full load. Nil: there are none.
	Served func(context.Context) bool
	Quiet  func() bool
	// Tell hears of changes an operator may want to know of: the kind of an
	// event and a reason. It must not block.
	Tell   func(kind, reason string)
	Logger *slog.Logger
}

// Healer makes the chunks whole that the records want on one store, and widens the
// parts that have their first chunk there. Only the node of that store runs one, so
// no two heal the same chunk. What it does can end at any point: the next pass finds
// what is left to do in the records and on the drive. It is safe for concurrent use.
type Healer struct {
	cfg  HealerConfig
	turn sync.Mutex       // one pass at a time
	work sync.RWMutex     // held for reading while chunks are healed, and alone while any are let go
	same [1024]sync.Mutex // held while a chunk whose attempt ends in those ten bits is healed: no two heal one

	wide   rewriter // of narrow parts. Guarded by turn
	walker *Walker  // nil: every pass is a Sweep
	notes  notes

	restoring stopwatch
	written   atomic.Int64 // bytes of the chunks that were made
	healing   atomic.Int32 // more than 0 while a pass heals chunks
	readBack  readBack

	mu      sync.Mutex
	last    Healed
	sum     Healed                  // of all passes
	doubted map[layout.ChunkID]bool // see Doubt
}

// Healed is what one pass over the records did.
type Healed struct {
	Chunks   int `json:"chunks"`   // of the store, by the records
	Recorded int `json:"recorded"` // were there and whole, and the record did not say so
	Rebuilt  int `json:"rebuilt"`
	Left     int `json:"left"`    // could not be healed now
	Copied   int `json:"copied"`  // of Rebuilt, from the former holder of their slot
	Settled  int `json:"settled"` // slots of which the store has all chunks since
	LetGo    int `json:"let_go"`  // chunks deleted that are another store's by now
	Narrow   int `json:"narrow"`  // parts with the first chunk on the store that are narrow still
	Widened  int `json:"widened"` // those that are no more
}

// NewHealer returns a Healer that does nothing before Run or Sweep.
func NewHealer(cfg HealerConfig) *Healer {
	if cfg.Pacer == nil {
		cfg.Pacer = &Pacer{}
	}
	cfg.AtOnce = cmp.Or(cfg.AtOnce, 8)
	h := &Healer{cfg: cfg, doubted: map[layout.ChunkID]bool{}}
	h.notes.wake = make(chan struct{}, 1)
	h.wide = rewriter{Healer: h, swap: cfg.Records.Widen}
	return h
}

const (
	healPage = 256  // part rows looked at together
	maxSick  = 4096 // chunks put into an order of urgency together
)

// Last returns what the last complete pass did, and what all have done.
func (h *Healer) Last() (last, sum Healed) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last, h.sum
}

// Written returns the bytes of all chunks that were rebuilt or copied.
func (h *Healer) Written() int64 { return h.written.Load() }

// Run makes one pass after the other until ctx ends.
func (h *Healer) Run(ctx context.Context) error {
	pause := time.Duration(0) // after a pass for slots that wait, before the next
	r := routine{Healer: h, held: h.heldSlots(h.cfg.View())}
	wait, retry := h.cfg.Interval, time.Duration(0)
	for {
		if h.await(ctx, pause, wait) != nil {
			return nil
		}
		began := time.Now()
		healed, err := r.next(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			h.cfg.Logger.Log(ctx, levelOf(err), "healing pass failed; will retry", "err", err)
		case healed.Recorded+healed.Rebuilt+healed.Left+healed.Settled+healed.LetGo+healed.Narrow+healed.Widened > 0:
			h.cfg.Logger.Info("healing pass finished", "chunks", healed.Chunks, "recorded", healed.Recorded, "rebuilt", healed.Rebuilt, "left", healed.Left,
				"copied", healed.Copied, "settled", healed.Settled, "let_go", healed.LetGo, "narrow", healed.Narrow, "widened", healed.Widened)
		}
		pause = healed.pause(pause, time.Since(began))
		wait, retry = h.untilNextPass(retry)
	}
}

// pause is how long slots that wait go on waiting after a pass that took so long: not
// at all if it got further, and ever longer, up to a minute, if what they lack cannot
// be had.
func (h Healed) pause(last, took time.Duration) time.Duration {
	if h.Settled+h.Rebuilt > 0 {
		return 0
	}
	return max(took, min(2*last, time.Minute))
}

// Sweep makes one pass over all records. It rests between pages, so that it takes little of the
// node, or half a core if there is known work, such as slots that wait for the store. What it did
// before an error stays done.
func (h *Healer) Sweep(ctx context.Context) (Healed, error) {
	h.turn.Lock()
	defer h.turn.Unlock()
	p, taken := h.newPass(h.arriving()), h.notes.take(true)
	if len(p.arrivals.waiting) > 0 || taken.sweep {
		p.factor = 1
	}
	err := p.read(ctx, func(after *metadata.OwnedPart) ([]metadata.OwnedPart, error) {
		return h.cfg.Records.AllParts(after, healPage)
	}, nil)
	if err == nil {
		err = p.finish(ctx)
	}
	if err != nil {
		h.notes.putBack(taken)
		return p.healed, err
	}
	h.finished(p.healed, p.arrivals.made)
	h.notes.healed(taken, p.healed.Left)
	return p.healed, nil
}

// finished tells of a complete pass and counts it.
func (h *Healer) finished(healed Healed, made causes) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tell(h.last, healed, made)
	h.last = healed
	h.sum.Recorded, h.sum.Rebuilt, h.sum.Widened = h.sum.Recorded+healed.Recorded, h.sum.Rebuilt+healed.Rebuilt, h.sum.Widened+healed.Widened
	h.sum.Copied, h.sum.Settled, h.sum.LetGo = h.sum.Copied+healed.Copied, h.sum.Settled+healed.Settled, h.sum.LetGo+healed.LetGo
}

// tell tells what a complete pass changed since the last one.
func (h *Healer) tell(last, now Healed, made causes) {
	if now.Rebuilt > 0 {
		h.cfg.Tell(metadata.EventRebuilt, made.String())
	}
	if now.Widened > 0 {
		h.cfg.Tell(metadata.EventWidened, fmt.Sprintf("re-encoded %d parts that were written while drives were offline; %d remain", now.Widened, now.Narrow))
	}
	switch {
	case now.Left > 0 && last.Left == 0:
		h.cfg.Tell(metadata.EventHealBlocked, fmt.Sprintf("%d of %d chunks cannot be healed now", now.Left, now.Chunks))
	case now.Left == 0 && last.Left > 0:
		h.cfg.Tell(metadata.EventHealClear, "healing is no longer blocked")
	}
}
