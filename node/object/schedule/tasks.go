// Package schedule times background tasks by the calendar, so that they also run on a machine that is
// often switched off. A wrong clock or a lost state can make a task run early, but cannot postpone it
// by more than its period.
package schedule

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	// StartDelay is how long a due task waits after a start, for the other nodes and for NTP.
	StartDelay = time.Minute
	// overdueAfter is how long a task may run or fail before that is reported.
	overdueAfter = 48 * time.Hour
	// saveInterval is how long a task may run or fail before that is saved.
	saveInterval = 10 * time.Minute
)

// State is what a node remembers of a task.
type State struct {
	Finished time.Time `json:"finished,omitzero"` // end of the last successful run
	Next     time.Time `json:"next,omitzero"`     // when the run after that is due
	Pending  time.Time `json:"pending,omitzero"`  // start of the first attempt since then
}

// Tasks holds the states of a node's tasks. It is safe for concurrent use.
type Tasks struct {
	now func() time.Time

	mu     sync.Mutex
	saved  map[string]State // only Run changes it
	states map[string]State
}

// New continues from the saved states, by task name.
func New(now func() time.Time, saved map[string]State) *Tasks {
	// UTC drops the monotonic reading, which stands still while the machine is suspended.
	return &Tasks{now: func() time.Time { return now().UTC() }, saved: saved, states: map[string]State{}}
}

// Add registers a task. One that was registered before keeps its state.
func (s *Tasks) Add(name string) Task {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.states[name]; !known {
		s.states[name] = s.saved[name]
	}
	return Task{s, name}
}

func (s *Tasks) snapshot() map[string]State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.states)
}

// Overdue returns the sorted names of the tasks that have been running or failing for too long.
func (s *Tasks) Overdue() (names []string) {
	for name, state := range s.snapshot() {
		if s.pendingFor(state) > overdueAfter {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (s *Tasks) pendingFor(state State) time.Duration {
	if state.Pending.IsZero() {
		return 0
	}
	return s.now().Sub(state.Pending)
}

// Run saves the states when ctx ends, and when a task gets stuck or recovers. Routine runs cause no
// write, which would wake the disk. After a crash they are repeated early.
func (s *Tasks) Run(ctx context.Context, save func(map[string]State) error, log *slog.Logger) error {
	for stopped := false; !stopped; {
		stopped = tick.Sleep(ctx, saveInterval) != nil
		states := s.snapshot()
		if !s.needsSave(states, stopped) {
			continue
		}
		if err := save(states); err != nil {
			log.Warn("cannot save the schedule of background tasks", "err", err)
			continue
		}
		s.mu.Lock()
		s.saved = states
		s.mu.Unlock()
	}
	return nil
}

func (s *Tasks) needsSave(states map[string]State, stopped bool) bool {
	for name, state := range states {
		old := s.saved[name]
		stuck := s.pendingFor(state) >= saveInterval || !old.Pending.IsZero()
		if state != old && (stopped || stuck) {
			return true
		}
	}
	return false
}

// Task is one of the Tasks. The zero value remembers nothing.
type Task struct {
	tasks *Tasks
	name  string
}

func (t Task) update(change func(state *State, now time.Time)) {
	if t.tasks == nil {
		return
	}
	t.tasks.mu.Lock()
	defer t.tasks.mu.Unlock()
	state := t.tasks.states[t.name]
	change(&state, t.tasks.now())
	t.tasks.states[t.name] = state
}

// Resume returns when the task last finished, and the pause before its first run after a start.
// Its runs are between shortest and longest apart.
func (t Task) Resume(shortest, longest time.Duration) (finished time.Time, pause time.Duration) {
	pause = min(StartDelay, shortest)
	t.update(func(s *State, now time.Time) {
		if s.Finished.IsZero() || s.Finished.After(now) {
			return
		}
		finished, pause = s.Finished, max(pause, min(s.Next.Sub(now), longest-now.Sub(s.Finished)))
	})
	return finished, pause
}

// Begin notes the start of an attempt.
func (t Task) Begin() {
	t.update(func(s *State, now time.Time) {
		if s.Pending.IsZero() || s.Pending.After(now) {
			s.Pending = now
		}
	})
}

// Finish notes a successful run, and the pause before the next.
func (t Task) Finish(pause time.Duration) {
	t.update(func(s *State, now time.Time) { *s = State{Finished: now, Next: now.Add(pause)} })
}

// Skip notes that the task is another node's job now, so it cannot be overdue here.
func (t Task) Skip() {
	t.update(func(s *State, _ time.Time) { s.Pending = time.Time{} })
}
