package snapshot

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler is Pebble's own scheduler of compactions, but for the look every 100 ms whether one
// that waits may begin: it looks only while one waits. An idle node need not wake up for that.
type scheduler struct {
	*pebble.ConcurrencyLimitScheduler

	mu      sync.Mutex
	looking bool
	ended   bool
	held    bool // no compaction may begin
	waits   bool // one was refused for that
}

const schedulerLook = 100 * time.Millisecond

func newScheduler() *scheduler {
	// Its name says for what Pebble has it: it never looks by itself.
	return &scheduler{ConcurrencyLimitScheduler: pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()}
}

// TrySchedule implements pebble.CompactionScheduler. A compaction that may not begin waits.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if s.refuses() {
		return false, nil
	}
	ok, handle := s.ConcurrencyLimitScheduler.TrySchedule()
	if !ok {
		s.lookSoon()
	}
	return ok, handle
}

// hold lets no compaction begin until release is called.
func (s *scheduler) hold() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = true
	return func() {
		s.mu.Lock()
		waits := s.waits
		s.held, s.waits = false, false
		s.mu.Unlock()
		if waits {
			s.lookSoon()
		}
	}
}

func (s *scheduler) refuses() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waits = s.held
	return s.held
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler: more may be allowed.
func (s *scheduler) UpdateGetAllowedWithoutPermission() { s.lookSoon() }

// Unregister implements pebble.CompactionScheduler.
func (s *scheduler) Unregister() {
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()
	s.ConcurrencyLimitScheduler.Unregister()
}

func (s *scheduler) lookSoon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.looking && !s.ended {
		s.looking = true
		time.AfterFunc(schedulerLook, s.look)
	}
}

// look lets those begin that wait, if there is room for one, and else looks again.
func (s *scheduler) look() {
	s.mu.Lock()
	s.looking = false
	s.mu.Unlock()
	if ok, handle := s.TrySchedule(); ok {
		handle.Done() // of nothing: who is done lets the next begin
	}
}
