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
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
)

// Scrub reads every chunk of one drive in full once per period, and has the Healer repair any damage. Reading all
// chunks once is called a pass. A pass is spread over the period (see scrubschedule.go), and takes the chunks in
// batches in the order of their IDs. After a restart, the Scrub resumes where it stopped, and catches up with its
// schedule.
type Scrub struct {
	cfg ScrubConfig

	told     int           // the value of ScrubState.Damaged when the last event was recorded; used only by Run
	saved    ScrubState    // the last state saved; used only by Run
	worked   time.Duration // time spent reading since the scrub last paused to let client requests through; used only by Run
	verified atomic.Int64  // bytes found intact

	mu        sync.Mutex
	now       ScrubState
	hurry     bool   // Hurry has requested a new pass
	interrupt func() // cancels the current pass
}

// ScrubConfig configures the Scrub of one drive. LivePeriod, Now, Sort, Load and Finished are optional. Either Period or
// Capacity must be set. All other fields are required.
type ScrubConfig struct {
	Store chunkstore.Replacer // the local drive
	// Owner parses a chunk's label, the metadata stored with it, and returns the part that it was written for.
	Owner  func(label []byte) (layout.UploadID, layout.PartNumber, error)
	Healer *Healer
	// Period is the wall-clock time between the starts of two passes, including any time during which the node is
	// down. If Period is zero, DefaultScrubPeriod is used.
	Period time.Duration
	// LivePeriod, if set, replaces Period.
	LivePeriod tunable.Duration
	// Capacity returns the size of the drive in bytes, from which the default period is computed.
	Capacity func() int64
	// Now returns the wall-clock time. If it is nil, time.Now is used.
	Now func() time.Time
	// Sort sorts the chunks of one batch by their position on the disk, to avoid seeks. If it is nil, the chunks
	// within a batch are also read in the order of their IDs.
	Sort func([]layout.ChunkID)
	// Load returns the client load, from 0 to 1. If it is nil, the scrub does not slow down for clients.
	Load func(context.Context) float64
	// Pick returns a random number below n. It chooses the chunk at which a pass starts, so that the drives of a
	// cluster do not read the same parts at the same time.
	Pick func(n int) int
	// Save persists the progress, so that a pass can resume after a restart. Losing progress is harmless: some
	// chunks are then scrubbed twice.
	Save func(ScrubState) error
	// Finished is called after each complete pass.
	Finished func()
	// Tell records an event for operators. It must not block.
	Tell   func(kind, reason string)
	Logger *slog.Logger
}

// ScrubState is the progress of a scrub. Position is the ID after which the next batch of chunks starts. All times
// are wall-clock times.
type ScrubState struct {
	Position layout.ChunkID `json:"-"`
	After    string         `json:"after"` // Position as text; "" if Position is zero, which it is between passes and just after Wrapped is set
	// From is the random position at which the pass started, as text. After the drive's last chunk, the pass sets
	// Wrapped, continues with the drive's first chunk, and ends at From.
	From    string    `json:"from,omitempty"`
	Wrapped bool      `json:"wrapped,omitempty"`
	Hurried bool      `json:"hurried,omitempty"` // the pass is not spread over the period; see Scrub.Hurry
	Began   time.Time `json:"began"`             // when the current or last pass began
	// Read is how many chunks the current or last pass has read. Total is the approximate number of chunks on the
	// drive.
	Read  int `json:"read,omitempty"`
	Total int `json:"total,omitempty"`
	// Verified is when the last complete pass began, or zero if none has completed. That pass tried to read every
	// chunk that was on the drive at that time, unless the chunk was deleted first.
	Verified time.Time `json:"verified"`
	Damaged  int       `json:"damaged"` // damaged chunks found since the drive's first scrub
	// BatchRead is how many chunks of the current batch have been read, and BatchSum is a checksum of their IDs.
	// After a restart, those chunks are skipped if the checksum still matches.
	BatchRead int    `json:"batch_read,omitempty"`
	BatchSum  uint64 `json:"batch_sum,omitempty,string"`
}

// NewScrub returns a Scrub that resumes from a saved state.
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

// State returns the current progress.
func (s *Scrub) State() ScrubState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// Verified returns the total size of the chunks that were found intact since NewScrub.
func (s *Scrub) Verified() int64 { return s.verified.Load() }

// Hurry scrubs the whole drive now. It abandons the current pass and starts one that is not spread over the
// period. It does nothing if such a pass is already running.
func (s *Scrub) Hurry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.now.Hurried {
		s.hurry = true
		s.interrupt()
	}
}

// Run performs passes until ctx is done.
func (s *Scrub) Run(ctx context.Context) error {
	defer s.save()
	for first := true; ctx.Err() == nil; first = false {
		pass, end := context.WithCancel(ctx)
		s.enter(end)
		if _, chunks := s.skip(1); first && chunks > 0 && !s.State().Hurried {
			_ = s.cfg.LivePeriod.Sleep(pass, func(time.Duration) time.Duration { return min(scrubStartDelay, s.Period()/100) })
		}
		if err := s.pass(pass); err != nil && pass.Err() == nil {
			s.cfg.Logger.Log(ctx, levelOf(err), "scrub was interrupted; will retry", "err", err)
			_ = tick.Sleep(pass, min(time.Minute, max(time.Second, s.Period()/100))) // Hurry ends the sleep early
		}
		end()
	}
	return nil
}

// enter registers the function that Hurry calls to interrupt the coming pass. If Hurry has already been called,
// enter also discards the current pass's progress, and marks the coming pass as Hurried.
func (s *Scrub) enter(interrupt func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupt = interrupt
	if s.hurry {
		s.hurry, s.now = false, ScrubState{Hurried: true, Began: s.now.Began, Verified: s.now.Verified, Damaged: s.now.Damaged}
	}
}

// pass finishes the current pass. If none is in progress, it waits until the next is due and performs it.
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

// begin starts a pass at a random position. `total` is the number of chunks on the drive.
func (s *Scrub) begin(total int) {
	at, _ := s.skip(s.cfg.Pick(total + 1))
	s.advance(func(n *ScrubState) {
		n.Began, n.Read, n.Position = s.clock(), 0, at
		if at != (layout.ChunkID{}) {
			n.After, n.From = at.String(), at.String()
		}
	})
}

// skip steps over the first n chunks of the drive, or all of them if there are fewer. It returns the ID of the
// last chunk that it skipped, and how many it skipped.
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

// from returns the position at which the current pass started.
func from(s ScrubState) layout.ChunkID {
	id, _ := layout.ParseChunkID(s.From) // an empty or invalid ID yields the zero ID, the position before the first chunk
	return id
}

// tell records an event if damaged chunks have been found since the last call.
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

// scrub verifies one chunk and has it healed if it is corrupt. It returns an error only if the drive is
// unavailable or ctx has ended. It returns nil for a chunk that has disappeared, cannot be read for another
// reason, or cannot be healed now. The Healer's own passes and the next scrub pass deal with such chunks.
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
	s.cfg.Healer.doubt(info.ID) // Mend waits while healing is paused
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
