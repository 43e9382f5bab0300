package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// Scrub reads every chunk of one store in full once per period, and has damage healed. After a
// restart it continues where it was, and catches up with its schedule.
type Scrub struct {
	cfg ScrubConfig

	told     int           // of Damaged; only Run touches it
	saved    ScrubState    // likewise
	worked   time.Duration // since the last rest; likewise
	verified atomic.Int64  // bytes

	mu        sync.Mutex
	now       ScrubState
	hurry     bool   // the next pass begins anew, and hurries
	interrupt func() // ends the pass under way
}

// ScrubConfig says how to scrub a store. All fields but Period or Capacity, Now, Sort, Load and Finished are required.
type ScrubConfig struct {
	Store chunkstore.Replacer // the node's own
	// Owner reads the label of a chunk: the part that names it, if any does.
	Owner  func(label []byte) (layout.UploadID, layout.PartNumber, error)
	Healer *Healer
	// Period is the time between the starts of two passes, including downtime. Zero: DefaultScrubPeriod.
	Period time.Duration
	// Capacity returns the size of the drive, for the default period.
	Capacity func() int64
	// Now is the wall clock. Nil: time.Now.
	Now func() time.Time
	// Sort puts chunks in the order of the disk. Nil: they are read in the order of their IDs.
	Sort func([]layout.ChunkID)
	// Load is the client load, from 0 to 1. Nil: the scrub does not yield.
	Load func(context.Context) float64
	// Pick returns a random number below n: the chunk that a pass begins with, so
	// that the stores of a cluster do not read the same parts at the same time.
	Pick func(n int) int
	// Save keeps the state for the next start of the node. What is lost of it
	// is scrubbed twice.
	Save func(ScrubState) error
	// Finished is called after each complete pass.
	Finished func()
	// Tell is as of HealerConfig.
	Tell   func(kind, reason string)
	Logger *slog.Logger
}

// ScrubState is how far a scrub has come. Its times are of the wall clock.
type ScrubState struct {
	Position layout.ChunkID `json:"-"`
	After    string         `json:"after"` // Position as text; "" at the start of a pass
	// From is the position a pass began at. When it has come to the last chunk it
	// goes on with the first, and ends at From.
	From    string    `json:"from,omitempty"`
	Wrapped bool      `json:"wrapped,omitempty"`
	Hurried bool      `json:"hurried,omitempty"` // the pass does not take the period: see Hurry
	Began   time.Time `json:"began"`             // of the pass under way
	// Read is how many chunks the last pass has read, and Total about how many
	// there are.
	Read  int `json:"read,omitempty"`
	Total int `json:"total,omitempty"`
	// Verified is when the last complete pass began: everything older has been
	// read since then. Zero: there was none.
	Verified time.Time `json:"verified"`
	Damaged  int       `json:"damaged"` // found since the store's first scrub
	// BatchRead is how many chunks of the batch after Position were read, and BatchSum the checksum of their IDs.
	BatchRead int    `json:"batch_read,omitempty"`
	BatchSum  uint64 `json:"batch_sum,omitempty,string"`
}

// NewScrub returns a Scrub that goes on from a saved state.
func NewScrub(cfg ScrubConfig, from ScrubState) *Scrub {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	s := &Scrub{cfg: cfg, told: from.Damaged, now: from, interrupt: func() {}}
	if at, err := layout.ParseChunkID(from.After); err == nil {
		s.now.Position = at
	}
	s.saved = s.now
	return s
}

// State returns how far the scrub has come.
func (s *Scrub) State() ScrubState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// Verified returns the bytes of all chunks that were found whole since NewScrub.
func (s *Scrub) Verified() int64 { return s.verified.Load() }

// Hurry has all of the store read now: it ends the pass under way and begins one that
// does not wait between its steps. One that hurries already goes on.
func (s *Scrub) Hurry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.now.Hurried {
		s.hurry = true
		s.interrupt()
	}
}

// Run scrubs until ctx ends, one pass after the other.
func (s *Scrub) Run(ctx context.Context) error {
	defer s.save()
	for first := true; ctx.Err() == nil; first = false {
		pass, end := context.WithCancel(ctx)
		s.enter(end)
		if _, chunks := s.skip(1); first && chunks > 0 && !s.State().Hurried {
			_ = tick.Sleep(pass, min(scrubStartDelay, s.Period()/100))
		}
		if err := s.pass(pass); err != nil && pass.Err() == nil {
			s.cfg.Logger.Log(ctx, levelOf(err), "scrub was interrupted; will retry", "err", err)
			_ = tick.Sleep(pass, min(time.Minute, max(time.Second, s.Period()/100))) // or until Hurry
		}
		end()
	}
	return nil
}

// enter goes on with the pass under way, or begins anew if somebody is in a hurry.
func (s *Scrub) enter(interrupt func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupt = interrupt
	if s.hurry {
		s.hurry, s.now = false, ScrubState{Hurried: true, Began: s.now.Began, Verified: s.now.Verified, Damaged: s.now.Damaged}
	}
}

// pass reads what is left of a pass, or waits for the next one and reads that.
func (s *Scrub) pass(ctx context.Context) error {
	if err := s.await(ctx); err != nil {
		return err
	}
	_, total := s.skip(math.MaxInt)
	s.advance(func(n *ScrubState) { n.Total = total })
	if !s.State().underWay() {
		s.begin(total)
	}
	for {
		switch batch, now := s.nextBatch(), s.State(); {
		case len(batch) > 0:
			if err := s.readBatch(ctx, batch); err != nil {
				return err
			}
		case now.From != "" && !now.Wrapped:
			s.advance(func(n *ScrubState) { n.Position, n.After, n.Wrapped = layout.ChunkID{}, "", true })
		default:
			s.advance(func(n *ScrubState) {
				*n = ScrubState{Began: n.Began, Read: n.Read, Total: n.Total, Verified: n.Began, Damaged: n.Damaged}
			})
			s.save()
			s.tell()
			if s.cfg.Finished != nil {
				s.cfg.Finished()
			}
			return nil
		}
	}
}

// begin begins a pass of so many chunks behind a random one of them, or with the first.
func (s *Scrub) begin(total int) {
	at, _ := s.skip(s.cfg.Pick(total + 1))
	s.advance(func(n *ScrubState) {
		n.Began, n.Read, n.Position = s.clock(), 0, at
		if at != (layout.ChunkID{}) {
			n.After, n.From = at.String(), at.String()
		}
	})
}

// skip passes over the first n chunks of the store, or all there are, and returns the
// last of them and how many they were.
func (s *Scrub) skip(n int) (at layout.ChunkID, skipped int) {
	for skipped < n {
		page := s.cfg.Store.Index(at, min(n-skipped, listPage))
		if len(page) == 0 {
			break
		}
		at, skipped = page[len(page)-1].ID, skipped+len(page)
	}
	return at, skipped
}

// from is where the pass under way began.
func from(s ScrubState) layout.ChunkID {
	id, _ := layout.ParseChunkID(s.From) // else zero: from the first chunk
	return id
}

// tell tells what the passes found since the last time.
func (s *Scrub) tell() {
	found := s.State().Damaged
	if found > s.told {
		s.cfg.Tell(metadata.EventScrubDamage, fmt.Sprintf("damaged chunks found by the scrub: %d", found-s.told))
	}
	s.told = found
}

func (s *Scrub) advance(change func(*ScrubState)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.now)
}

func (s *Scrub) save() {
	state := s.State()
	if state == s.saved {
		return
	}
	s.saved = state
	if err := s.cfg.Save(state); err != nil {
		s.cfg.Logger.Warn("cannot save the progress of the scrub", "err", err)
	}
}

// scrub reads one chunk and has it healed if it is damaged. A chunk that is gone
// by now, or that cannot be healed now, is left to the Healer and the next pass.
func (s *Scrub) scrub(ctx context.Context, info chunkstore.Info) error {
	err := Verify(ctx, s.cfg.Store, info.ID, info.Size)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil {
		s.verified.Add(info.Size)
	}
	if errors.Is(err, chunkstore.ErrUnavailable) { // an offline drive must not count as verified
		return err
	}
	if !errors.Is(err, chunkstore.ErrCorrupt) {
		return nil
	}
	s.advance(func(n *ScrubState) { n.Damaged++ })
	s.cfg.Logger.Warn("scrub found a damaged chunk", "chunk", info.ID, "err", err)
	upload, number, err := s.owner(ctx, info.ID)
	if err != nil {
		s.cfg.Healer.Doubt(info.ID)
		return ctx.Err()
	}
	err = s.cfg.Healer.Mend(ctx, Suspect{upload, number, info.ID})
	if err != nil && ctx.Err() == nil {
		s.cfg.Logger.Log(ctx, levelOf(err), "damaged chunk not healed", "chunk", info.ID, "err", err)
	}
	return ctx.Err()
}

func (s *Scrub) owner(ctx context.Context, id layout.ChunkID) (layout.UploadID, layout.PartNumber, error) {
	info, err := s.cfg.Store.Stat(ctx, id)
	if err != nil {
		return layout.UploadID{}, 0, err
	}
	return s.cfg.Owner(info.Label)
}
