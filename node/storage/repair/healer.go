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
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// A Healer works in passes. A pass reads part records, and heals the chunks that they place on the Healer's drive.
// A Sweep is a pass that reads all records. If the node has a Walker, which scans the records once for all its
// drives, most passes read only the parts that are known to need work (see routine.go).

// PartRecords is the subset of the registry's methods that a Healer uses. Widen and Reencode both switch a part's
// record to re-encoded chunks. Widen is for a narrow part, which is a part that was written with a smaller scheme
// than usual because drives were offline. Reencode is for other cases, such as a scheme change. Knows reports
// whether the cluster version is at least v.
type PartRecords interface {
	AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error)
	object.GarbageLister
	PartRows(id layout.UploadID, after, limit int) ([]metadata.Part, error)
	RecordDurable(ctx context.Context, chunks []metadata.DurableChunk) ([]bool, error)
	SettleSlot(ctx context.Context, s metadata.SettledSlot) error
	UnsettleSlot(ctx context.Context, s metadata.UnsettledSlot) error
	Widen(ctx context.Context, w metadata.WidenedPart) error
	Reencode(ctx context.Context, w metadata.WidenedPart) error
	Knows(v metadata.Version) bool
	RepairPolicy() (metadata.RepairPolicy, error)
	IndexStatus() (metadata.IndexStatus, error)
	PartTallies(context.Context) ([]layout.Tally, error)
}

// HealerConfig configures the Healer of one drive. All fields are required unless their comment says otherwise.
type HealerConfig struct {
	// KeepsChunks, if not nil, reports whether this drive must keep its copies of chunks that have moved to other
	// drives.
	KeepsChunks func() bool
	// RestoreHold, if not nil, reports whether the registry was restored, and an operator has yet to check it.
	RestoreHold func() bool
	// Lost, if not nil, is called with the upload of a part that has too few intact chunks although all its drives
	// respond. It is called again on every attempt to heal the part.
	Lost func(context.Context, layout.UploadID) error
	// Unhealed, if not nil, is called when a chunk cannot be rebuilt because too few other chunks of its part
	// could be read. Unlike Lost, it is also called if drives are unreachable.
	// It reports whether the part is lost.
	Unhealed func(context.Context, metadata.OwnedPart) bool

	// Prefer says which chunks of a part to read for a rebuild. If it is nil, the data chunks are preferred.
	Prefer func(layout.Layout) erasure.Preference

	Records PartRecords
	Engine  *erasure.Engine
	Self    layout.DriveID
	Store   chunkstore.Replacer // the local drive, whose ID is Self
	// View returns this node's current view of the groups and drives.
	View func() *layout.View
	// Changed returns a channel that is closed once View().Topology differs from the given value. View().Topology
	// is a number that changes whenever the groups or their slots change.
	Changed func(topology uint64) <-chan struct{}
	holders.Drives
	// Topology returns the registry's topology from a linearizable read. Unlike View, it is never stale.
	Topology func(ctx context.Context) (metadata.Topology, error)
	// Attempt returns a new attempt ID, under which a part is re-encoded.
	Attempt func() (layout.AttemptID, error)
	// Relabel is used when a part is re-encoded. It converts the label of the part's old chunks into the label for
	// its new chunks, whose layout is l. A label is the description of the part that is stored with each chunk.
	Relabel func(label []byte, l layout.Layout) ([]byte, error)
	// Now returns the registry time, a monotonic clock that the registry keeps. Grace is how long a slot's
	// previous drive keeps its chunks after the slot is settled, so that reads in progress can finish.
	Now   func() layout.RegistryTime
	Grace time.Duration
	// Interval is the time between two passes. A pass starts earlier if there is known work, such as a slot that
	// is moving to this drive.
	Interval time.Duration
	// Bandwidth limits healing, in bytes read and written per second (see Moved). 0 means no limit. An operator
	// can override it with the repair policy in the registry.
	Bandwidth int64
	// LiveGrace, LiveInterval and LiveBandwidth, if set, replace Grace, Interval and Bandwidth.
	LiveGrace, LiveInterval tunable.Duration
	LiveBandwidth           tunable.Value[int64]
	// Pacer is shared by all healers that are subject to the same limits, normally those of one node. If it is
	// nil, the Healer gets its own.
	Pacer *Pacer
	// AtOnce is the maximum number of large chunks that a pass heals concurrently. A pass that healed one chunk at
	// a time would spend most of its time waiting for other nodes and for the drive. 0 means 8.
	AtOnce int
	// Budget provides the buffer memory for healing several chunks at once. A chunk that starts while no other is
	// in progress takes no memory from Budget. MaxMemory limits the total buffer memory of all Healers that share
	// the Pacer. If Budget is nil, memory is not limited.
	Budget    chunkstore.Budget
	MaxMemory int64
	// Prefetch, if not nil, tells a drive which chunks are about to be read. It may reorder the slice.
	Prefetch func(context.Context, layout.DriveID, []layout.ChunkID) error
	// Clients describes the recent client requests in the cluster, so that healing can slow down if it delays
	// them; see throttle.go. Healing is guaranteed a minimum speed. The Healer passes aboveMinimum as true if it
	// is running faster than that, and so may be the cause of slow requests. If Clients is nil, Load is used
	// instead.
	Clients func(ctx context.Context, aboveMinimum bool) Clients
	// Load returns the client load of the cluster, from 0 to 1; see ClientsAt. If Load is nil too, Served and
	// Quiet are used instead.
	Load func(context.Context) float64
	// Served reports whether any node is serving client requests, and Quiet reports whether this node is serving
	// none. If Served returns true or Quiet returns false, the Healer assumes a load of 1. If both are nil, the
	// Healer assumes that there are no clients.
	Served func(context.Context) bool
	Quiet  func() bool
	// Tell records an event for operators, given its kind and a description. It must not block.
	Tell   func(kind, reason string)
	Logger *slog.Logger
}

// Healer restores the missing and damaged chunks that the part records place on one drive. When a slot is
// reassigned to the drive, the Healer treats the slot's chunks as missing, and so fetches them. It also re-encodes
// each narrow part whose first chunk is on the drive.
//
// Each drive has exactly one Healer, on its own node, so two healers never work on the same chunk. The work can be
// interrupted at any point, because the next pass derives what is left from the records and the drive. A Healer is
// safe for concurrent use.
type Healer struct {
	cfg  HealerConfig
	turn sync.Mutex   // held during a pass, so that only one runs at a time
	work sync.RWMutex // read-locked while a chunk is healed; write-locked while moved chunks are deleted
	// One of these mutexes, selected by the part's attempt ID, is held while a chunk is healed. Two goroutines
	// therefore never heal the same chunk at once.
	same [1024]sync.Mutex

	narrowRewriter rewriter // re-encodes narrow parts; guarded by `turn`
	walker         *Walker  // if nil, every pass is a Sweep
	notes          notes
	skipped        skippedQueue
	requests       passRequests

	restoring stopwatch
	written   atomic.Int64 // bytes of the chunks that were rebuilt or copied
	received  atomic.Int64 // the same, plus the blocks of the chunks in progress
	healing   atomic.Int32 // positive while a pass is healing chunks
	turns     atomic.Int32 // turns in progress; see concurrency.go
	readBack  readBack

	mu      sync.Mutex
	last    Healed
	sum     Healed                  // totals over all passes
	doubted map[layout.ChunkID]bool // chunks that may be damaged, and that a pass must read in full
}

// Healed is the result of one healing pass.
type Healed struct {
	Chunks   int `json:"chunks"`   // chunks that the records place on the drive
	Recorded int `json:"recorded"` // chunks that were read and found intact, and recorded as durable if necessary
	Rebuilt  int `json:"rebuilt"`
	Left     int `json:"left"`    // chunks that could not be healed
	Copied   int `json:"copied"`  // chunks among Rebuilt that were copied from their slot's previous drive
	Settled  int `json:"settled"` // slots that finished moving to the drive
	LetGo    int `json:"let_go"`  // chunks that were deleted because they have moved to another drive
	Narrow   int `json:"narrow"`  // narrow parts that still await re-encoding by this Healer
	Widened  int `json:"widened"` // narrow parts that were re-encoded

	Lost        int `json:"lost,omitempty"`         // chunks among Left whose parts are lost
	LostDamaged int `json:"lost_damaged,omitempty"` // chunks among Lost that exist, but are damaged
}

// NewHealer returns a Healer. It does nothing until Run or Sweep is called.
func NewHealer(cfg HealerConfig) *Healer {
	if cfg.Pacer == nil {
		cfg.Pacer = &Pacer{}
	}
	cfg.AtOnce = cmp.Or(cfg.AtOnce, 8)
	h := &Healer{cfg: cfg, doubted: map[layout.ChunkID]bool{}}
	h.notes.wake = make(chan struct{}, 1)
	h.skipped.wake = make(chan struct{}, 1)
	h.requests.wake = make(chan struct{}, 1)
	h.requests.retry = make(chan struct{}, 1)
	h.narrowRewriter = rewriter{Healer: h, swap: cfg.Records.Widen}
	return h
}

const (
	healPage     = 256  // part records per read
	maxHealItems = 4096 // chunks that a pass collects and sorts by urgency before it heals them
)

// Last returns the result of the last complete pass, and the totals over all passes.
func (h *Healer) Last() (last, sum Healed) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last, h.sum
}

// Written returns the bytes of all chunks that were rebuilt or copied.
func (h *Healer) Written() int64 { return h.written.Load() }

// Received is Written plus what has arrived of the chunks in progress. It falls if such a chunk fails.
func (h *Healer) Received() int64 { return h.received.Load() }

// Run performs healing passes, and heals skipped chunks, until ctx is done.
func (h *Healer) Run(ctx context.Context) error {
	var skipped sync.WaitGroup
	defer skipped.Wait()
	skipped.Go(func() { h.healSkipped(ctx) })
	if h.walker != nil {
		h.RequestPass() // for the records that were applied before the drive was opened
	}
	r := routine{Healer: h, held: h.heldSlots(h.cfg.View())}
	interval := h.cfg.interval().Get()
	timer := passTimer{Healer: h, interval: interval, wait: interval, view: h.cfg.View()}
	for timer.await(ctx) == nil {
		timer.begin()
		healed, err := r.next(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			h.cfg.Logger.Log(ctx, levelOf(err), "healing pass failed; will retry", "err", err)
		case healed.Recorded+healed.Rebuilt+healed.Left+healed.Settled+healed.LetGo+healed.Narrow+healed.Widened > 0:
			h.cfg.Logger.Info("healing pass finished", "chunks", healed.Chunks, "recorded", healed.Recorded, "rebuilt", healed.Rebuilt, "left", healed.Left,
				"copied", healed.Copied, "settled", healed.Settled, "let_go", healed.LetGo, "narrow", healed.Narrow, "widened", healed.Widened)
		}
		timer.end(healed, err)
	}
	return nil
}

// pause returns the minimum time until the next pass. `last` is the previous pause, and `took` is the duration of
// this pass. The result is 0 if the pass healed a chunk or settled a slot. If it did neither, the result is twice
// the previous pause, capped at a minute, but at least the duration of the pass. Without this pause, passes would
// run back to back while a slot is moving to the drive and its chunks are unavailable.
func (h Healed) pause(last, took time.Duration) time.Duration {
	if h.Settled+h.Rebuilt > 0 {
		return 0
	}
	return max(took, min(2*last, time.Minute))
}

// Sweep performs one pass over all part records. It sleeps between pages of records, so that it uses about 5% of a
// core. If there is known work, such as a slot that is moving to the drive, it sleeps less and uses about half a
// core. Work done before an error is not undone.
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

// finished is called after a complete pass. It records the events for operators, and adds the result of the pass
// to the totals.
func (h *Healer) finished(healed Healed, made causes) {
	h.addToTotals(healed)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tell(h.last, healed, made)
	h.last = healed
}

func (h *Healer) addToTotals(healed Healed) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sum.Recorded, h.sum.Rebuilt, h.sum.Widened = h.sum.Recorded+healed.Recorded, h.sum.Rebuilt+healed.Rebuilt, h.sum.Widened+healed.Widened
	h.sum.Copied, h.sum.Settled, h.sum.LetGo = h.sum.Copied+healed.Copied, h.sum.Settled+healed.Settled, h.sum.LetGo+healed.LetGo
}

// tell records events for operators about the chunks that a pass healed and the parts that it re-encoded. It also
// records an event if healing has become blocked or unblocked since the previous pass. Healing is blocked if a
// pass could not heal some chunks.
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
