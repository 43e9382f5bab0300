package repair

import (
	"cmp"
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// This file enforces the bandwidth limit for healing, and the operator's pause of healing. Each drive has a
// Healer, and the Healers of a node share one Pacer. The Pacer also holds the state for two related limits. The
// "window" is the number of chunks that a node may work on at a time; it shrinks when healing slows clients down
// (see throttle.go). A "turn" is the permission to work on one chunk (see concurrency.go). The operator's limits are
// stored in the registry as the repair policy.

// Moved returns how many bytes are read and written to heal one chunk of a part. The chunk is written once. If
// `copied` is true, the chunk is read once from another drive. If not, k other chunks are read to rebuild it.
func Moved(l layout.Layout, copied bool) int64 {
	return movedPerByte(l.Scheme, copied) * l.Scheme.ChunkSize(l.Size)
}

// movedByReencoding returns how many bytes are read and written to re-encode a part of the given size with scheme
// s.
func movedByReencoding(size int64, s layout.Scheme) int64 {
	return size + int64(s.Total())*s.ChunkSize(size)
}

func movedPerByte(s layout.Scheme, copied bool) int64 {
	if copied {
		return 2
	}
	return int64(s.Data) + 1
}

// pacedWriter writes the blocks of a chunk no faster than the bandwidth limit and the window allow.
type pacedWriter struct {
	chunkstore.Writer
	turn  *turn
	ctx   context.Context // the context of the work on this chunk
	moved int64           // bytes that count against the limit for each byte written
	began time.Time       // when the previous WriteBlock returned, or when the writer was created
}

// paced wraps w in a pacedWriter. `moved` is how many bytes count against the bandwidth limit for each byte
// written.
func (t *turn) paced(ctx context.Context, w chunkstore.Writer, moved int64) *pacedWriter {
	return &pacedWriter{Writer: w, turn: t, ctx: ctx, moved: moved, began: time.Now()}
}

func (w *pacedWriter) WriteBlock(block []byte) error {
	if err := w.Writer.WriteBlock(block); err != nil {
		return err
	}
	t, written := w.turn, time.Now()
	defer func() { w.began = time.Now() }()
	if err := t.h.cfg.Pacer.rest(w.ctx, w.began, w.moved*int64(len(block)), t.h.bandwidth); err != nil {
		return err
	}
	t.since = t.since.Add(time.Since(written)) // t.yield rests in proportion to the time worked, which must exclude the wait for bandwidth
	return t.yield(w.ctx)
}

// waitForBandwidth charges the transfer of a whole part against the bandwidth limit, and waits until the transfer
// has taken as long as the limit requires. `moved` is the number of bytes read and written for the part, and
// `began` is when the transfer started. waitForBandwidth reserves only one second's worth of bytes at a time, so
// that the healing of chunks can get bandwidth between these reservations, and a new limit takes effect
// immediately.
func (h *Healer) waitForBandwidth(ctx context.Context, began time.Time, moved int64) error {
	for moved > 0 {
		some := min(moved, cmp.Or(h.bandwidth(), moved))
		if err := h.cfg.Pacer.rest(ctx, began, some, h.bandwidth); err != nil {
			return err
		}
		moved -= some
	}
	return nil
}

// transferTime returns how long moving the bytes takes at the given bandwidth, or 0 if there is no limit.
func transferTime(moved, bandwidth int64) time.Duration {
	if bandwidth == 0 {
		return 0
	}
	return time.Duration(float64(moved) / float64(bandwidth) * float64(time.Second))
}

// bandwidth returns how many bytes per second the node may move, or 0 if there is no limit.
func (h *Healer) bandwidth() int64 {
	configured := h.cfg.LiveBandwidth.Or(h.cfg.Bandwidth).Get()
	p, err := h.cfg.Records.RepairPolicy()
	if err != nil {
		return configured
	}
	nodes := 1
	if p.Total > 0 {
		nodes = h.cfg.Pacer.sharers(h.cfg.View())
	}
	return p.BandwidthOr(configured, nodes)
}

// atOnce returns the operator's limit on how many chunks the node heals at a time, or 0 if there is none.
func (h *Healer) atOnce() (int, error) {
	p, err := h.cfg.Records.RepairPolicy()
	if err != nil || p.AtOnce == 0 {
		return 0, err
	}
	return p.AtOnceOf(h.cfg.Pacer.sharers(h.cfg.View())), nil
}

// Pacer makes the healers of a node's drives share one bandwidth limit and one window.
type Pacer struct {
	passes atomic.Int32 // number of Healers that are healing a list of chunks now

	mu        sync.Mutex
	busy      time.Time // when the last reservation of bandwidth ends (see Pacer.rest)
	bandwidth int64     // the bandwidth limit with which `busy` was computed

	window   float64   // may be below the guaranteed minimum; Pacer.currentWindow returns the window that applies
	adjusted time.Time // when the window was last updated
	peak     int       // the highest number of turns in progress at once since `adjusted`

	demand   [critical + 1]int // turns that are waiting or in progress, by urgency
	first    chan struct{}     // used as a lock for which the waiting turns queue; the turn that is first in line holds it
	changed  chan struct{}     // wakes the turn that is first in line
	making   int               // turns in progress
	counted  list.List         // those of them that count toward the window; see impaired.go
	memory   int64             // buffer memory of the turns in progress
	ended    time.Time         // when the last turn ended
	unrested time.Duration     // how long that turn had worked between its last rest (see concurrency.go) and its end

	waited [LimitHardware]time.Time // for each Limit, when work last had to wait because of it

	view    *layout.View // the argument of the last call of Pacer.sharers; `holding` caches the result of that call
	holding int
}

// sharers returns how many nodes share a cluster-wide limit: the nodes whose drives hold slots. It caches the
// result for the latest view, because counting visits all groups and the number is needed for every block.
func (p *Pacer) sharers(v *layout.View) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if v != p.view {
		p.view, p.holding = v, v.Holding()
	}
	return p.holding
}

// Making returns how many chunks are being healed now. A part that is being re-encoded counts as one.
func (p *Pacer) Making() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.making
}

// rest enforces the bandwidth limit for a transfer of `moved` bytes that started at the time `began`. It reserves
// a period of time as long as the transfer would take at the limit, and waits until that period ends. The period
// starts at `began` or at the end of the previous reservation, whichever is later. If the limit changes during the
// wait, rest makes a new reservation with the new limit.
func (p *Pacer) rest(ctx context.Context, began time.Time, moved int64, bandwidth func() int64) error {
	limit := bandwidth()
	for until := p.reserve(began, moved, limit); time.Until(until) > 0; {
		p.mu.Lock()
		p.limited(LimitBandwidth, time.Now())
		p.mu.Unlock()
		if err := tick.Sleep(ctx, min(time.Until(until), policyPoll)); err != nil {
			return err
		}
		if now := bandwidth(); now != limit {
			limit, until = now, p.reserve(began, moved, now)
		}
	}
	return ctx.Err()
}

// reserve reserves bandwidth for a transfer of `moved` bytes, and returns the time at which the reservation ends.
func (p *Pacer) reserve(began time.Time, moved, bandwidth int64) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy.Before(began) || bandwidth != p.bandwidth {
		p.busy, p.bandwidth = began, bandwidth
	}
	p.busy = p.busy.Add(transferTime(moved, bandwidth))
	return p.busy
}

// policyPoll is how often waiting work checks whether the operator's repair policy has changed.
const policyPoll = time.Second

// whilePaused blocks while the operator has paused healing.
func (h *Healer) whilePaused(ctx context.Context) error {
	for {
		p, err := h.cfg.Records.RepairPolicy()
		if err != nil || !p.Paused {
			return err
		}
		h.cfg.Pacer.mu.Lock()
		h.cfg.Pacer.limited(LimitPaused, time.Now())
		h.cfg.Pacer.mu.Unlock()
		if err := tick.Sleep(ctx, policyPoll); err != nil {
			return err
		}
	}
}

// stopwatch measures the total time during which at least one activity is running.
type stopwatch struct {
	mu      sync.Mutex
	running int
	since   time.Time // when the number of running activities last rose from 0
	sum     time.Duration
}

// start begins an activity, and returns the function that ends it.
func (s *stopwatch) start() (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running++; s.running == 1 {
		s.since = time.Now()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.running--; s.running == 0 {
			s.sum += time.Since(s.since)
		}
	}
}

func (s *stopwatch) elapsed() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sum
}

// Spent returns the total time during which chunks were being rebuilt or copied, including waits for the bandwidth
// limit.
func (h *Healer) Spent() time.Duration { return h.restoring.elapsed() }
