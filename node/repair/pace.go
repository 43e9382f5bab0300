package repair

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// Moved is how many bytes it takes to make a chunk of a part: it is written, and
// read from the former holder of its slot, or k others are.
func Moved(l layout.Layout, copied bool) int64 {
	return movedPerByte(l.Scheme, copied) * l.Scheme.ChunkSize(l.Size)
}

// movedAnew is how many bytes it takes to read a part and store it under a scheme.
func movedAnew(size int64, s layout.Scheme) int64 { return size + int64(s.Total())*s.ChunkSize(size) }

func movedPerByte(s layout.Scheme, copied bool) int64 {
	if copied {
		return 2
	}
	return int64(s.Data) + 1
}

// pacedWriter takes the blocks of a chunk no faster than the bandwidth and the window allow.
type pacedWriter struct {
	chunkstore.Writer
	turn  *turn
	ctx   context.Context // of the chunk
	moved int64           // bytes, for each that is written
	began time.Time       // the work for the next block
}

// paced is a writer for a chunk for each byte of which so many are moved.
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
	t.since = t.since.Add(time.Since(written)) // waiting for the bandwidth is no work
	return t.yield(w.ctx)
}

// pay waits until the bandwidth allows for a whole part that began to move at a time. It takes
// a second's worth at a time: chunks are healed in between, and a new bandwidth counts at once.
func (h *Healer) pay(ctx context.Context, began time.Time, moved int64) error {
	for moved > 0 {
		some := min(moved, cmp.Or(h.bandwidth(), moved))
		if err := h.cfg.Pacer.rest(ctx, began, some, h.bandwidth); err != nil {
			return err
		}
		moved -= some
	}
	return nil
}

// takes is how long it should take to move so many bytes, so as to keep to the
// bandwidth.
func takes(moved, bandwidth int64) time.Duration {
	if bandwidth == 0 {
		return 0
	}
	return time.Duration(float64(moved) / float64(bandwidth) * float64(time.Second))
}

// bandwidth is how many bytes the node may move in a second; 0 if there is no limit.
func (h *Healer) bandwidth() int64 {
	p, err := h.cfg.Records.RepairPolicy()
	if err != nil {
		return h.cfg.Bandwidth
	}
	nodes := 1
	if p.Total > 0 {
		nodes = h.cfg.Pacer.sharers(h.cfg.View())
	}
	return p.BandwidthOr(h.cfg.Bandwidth, nodes)
}

// atOnce is how many chunks the node may make at a time; 0 if there is no bound.
func (h *Healer) atOnce() (int, error) {
	p, err := h.cfg.Records.RepairPolicy()
	if err != nil || p.AtOnce == 0 {
		return 0, err
	}
	return p.AtOnceOf(h.cfg.Pacer.sharers(h.cfg.View())), nil
}

// Pacer keeps the healers of a node's stores to one bandwidth and one window together.
type Pacer struct {
	passes atomic.Int32 // that are healing chunks

	mu        sync.Mutex
	busy      time.Time // until when the bandwidth is used up
	bandwidth int64     // for which busy was computed

	window   float64   // see window.go
	adjusted time.Time // when it was last updated
	peak     int       // the most turns since then

	demand   [critical + 1]int // turns that are waiting or in progress
	first    chan struct{}     // holds a token while a turn is the first of those that wait
	changed  chan struct{}     // wakes that turn
	making   int               // turns in progress
	memory   int64             // of those
	ended    time.Time         // the last turn
	unrested time.Duration     // how long it had worked since its last rest

	waited [LimitHardware]time.Time // when work last waited for each reason

	view    *layout.View // that holding was counted in
	holding int
}

// sharers are the nodes that share a total, counted once for each view: that is a
// look at all groups, and asked for with every block.
func (p *Pacer) sharers(v *layout.View) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if v != p.view {
		p.view, p.holding = v, v.Holding()
	}
	return p.holding
}

// Making is how many chunks are made now; a part that is widened counts as one.
func (p *Pacer) Making() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.making
}

// rest waits until the bandwidth allows for bytes that began to move at a time, after those that others
// had begun. If the bandwidth changes meanwhile, the wait starts over with the new one.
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

// reserve returns when a bandwidth allows for the bytes.
func (p *Pacer) reserve(began time.Time, moved, bandwidth int64) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy.Before(began) || bandwidth != p.bandwidth {
		p.busy, p.bandwidth = began, bandwidth
	}
	p.busy = p.busy.Add(takes(moved, bandwidth))
	return p.busy
}

// policyPoll is how soon those notice another policy that wait because of it.
const policyPoll = time.Second

// whilePaused waits until the operator allows healing.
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

// stopwatch counts the time in which something goes on, however often at once.
type stopwatch struct {
	mu      sync.Mutex
	running int
	since   time.Time // any runs
	sum     time.Duration
}

// start returns what to call at the end.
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

// Spent returns for how long chunks were being rebuilt, the pauses that keep to the
// bandwidth included.
func (h *Healer) Spent() time.Duration { return h.restoring.elapsed() }
