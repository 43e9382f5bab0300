package repair

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

const homeChunks = 70

// homeServer simulates a machine that is often switched off. It scrubs one drive with the default period, and
// keeps only the saved state between runs.
type homeServer struct {
	chunkstore.Replacer
	bench *healBench
	file  []byte
	saves int
	read  []layout.ChunkID
	ahead time.Duration
	takes time.Duration // the time to read a chunk
	sort  func([]layout.ChunkID)
	size  int64 // the capacity of the drive
}

func onHomeServer(t *testing.T, test func(*testing.T, *homeServer)) {
	r, b := testrand.New(t), newHealBench(t)
	for range homeChunks {
		b.put(r, 1)
	}
	synctest.Test(t, func(t *testing.T) {
		test(t, &homeServer{Replacer: b.stores[0], bench: b, file: []byte("{}"), sort: slices.Reverse[[]layout.ChunkID]})
	})
}

func (h *homeServer) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	h.read = append(h.read, id)
	time.Sleep(h.takes)
	return h.Replacer.Open(ctx, id, first, count)
}

func (h *homeServer) run(t *testing.T, uptime time.Duration) *Scrub {
	var state ScrubState
	if err := json.Unmarshal(h.file, &state); err != nil {
		t.Fatal(err)
	}
	s := h.bench.scrub(0, state, func(s ScrubState) { h.file, _ = json.Marshal(s); h.saves++ })
	s.cfg.Store, s.cfg.Period, s.cfg.Sort = h, 0, h.sort
	s.cfg.Capacity = func() int64 { return h.size }
	s.cfg.Now = func() time.Time { return time.Now().Add(h.ahead) }
	ctx, cancel := context.WithTimeout(t.Context(), uptime)
	defer cancel()
	s.Run(ctx)
	return s
}

func TestScrubKeepsItsPeriodOnTwoHoursADay(t *testing.T) {
	onHomeServer(t, func(t *testing.T, h *homeServer) {
		for days := 1; days <= 28; days++ {
			if s := h.run(t, 2*time.Hour); len(h.read) != days*homeChunks/7 || h.saves != days || s.Overdue() {
				t.Fatalf("day %d: %d reads, %d saves, state %s", days, len(h.read), h.saves, h.file)
			}
			time.Sleep(22 * time.Hour)
		}
		if !slices.IsSortedFunc(h.read[:homeChunks], func(a, b layout.ChunkID) int { return b.Compare(a) }) {
			t.Error("the chunks were not read in the order of the disk")
		}
		time.Sleep(30 * day)
		h.bench.stores[0].offline.Store(true)
		if !h.run(t, time.Hour).Overdue() {
			t.Error("an offline drive is not overdue after a month")
		}
		h.bench.stores[0].offline.Store(false)
		if h.run(t, time.Minute).Overdue() {
			t.Errorf("the scrub did not catch up: %s", h.file)
		}
	})
}

func TestScrubSavesAtShutdownAndSkipsNoMovedChunk(t *testing.T) {
	onHomeServer(t, func(t *testing.T, h *homeServer) {
		h.takes = time.Second
		h.run(t, scrubStartDelay+5500*time.Millisecond)
		if read := h.run(t, 0).State().Read; read != 5 {
			t.Fatalf("%d chunks are saved as read, want 5", read)
		}
		h.sort = nil
		state := h.run(t, 6*day+time.Hour).State()
		slices.SortFunc(h.read, layout.ChunkID.Compare)
		if n := len(slices.Compact(h.read)); n != homeChunks || state.Read != homeChunks || state.Verified.IsZero() {
			t.Errorf("%d chunks were read; state %s", n, h.file)
		}
	})
}

func TestScrubSurvivesAWrongClock(t *testing.T) {
	onHomeServer(t, func(t *testing.T, h *homeServer) {
		h.ahead = 3650 * day
		h.run(t, 8*day)
		h.ahead, h.saves = 0, 0
		if h.run(t, clockGrace/2); h.saves > 0 {
			t.Error("a clock that was briefly behind changed the progress")
		}
		if at := h.run(t, 7*day).State().Verified; time.Since(at).Abs() > 7*day {
			t.Errorf("no pass in the week after the clock was corrected: %s", h.file)
		}
	})
}

func TestDefaultScrubStaysWithinTheRatedWorkload(t *testing.T) {
	for terabytes, days := range map[int64]time.Duration{0: 7, 4: 7, 8: 12, 20: 30, 32: 48, 40: 60, 1000: 60} {
		if got := DefaultScrubPeriod(terabytes*1e12 + 588e6); got != days*day {
			t.Errorf("%d TB: %s, want %d days", terabytes, got, days)
		}
	}
	onHomeServer(t, func(t *testing.T, h *homeServer) {
		h.size = 20e12
		if s := h.run(t, 60*day-time.Hour); len(h.read) != 2*homeChunks || h.saves != 60 || s.Overdue() {
			t.Errorf("%d reads in %d steps; want two passes with one step a day", len(h.read), h.saves)
		}
	})
}
