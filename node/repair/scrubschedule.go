package repair

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	day = 24 * time.Hour
	// A scrub pass is spread over its period in steps: one step a day, but at least minScrubSteps in total. The
	// disk can spin down between steps.
	minScrubSteps = 7
	// overduePeriods is the age, in periods, at which the last complete pass counts as overdue. On schedule, its
	// age stays below two periods.
	overduePeriods = 3
	// scrubStartDelay delays the scrub after a start, because healing what it finds needs an up-to-date registry.
	scrubStartDelay = 10 * time.Second
	// clockPoll limits the length of each sleep, because timers notice neither a suspend nor a change of the
	// clock.
	clockPoll = time.Minute
	// clockGrace is how long the scrub waits for a clock that is behind the saved state before it starts over. A
	// clock is often behind just after a boot.
	clockGrace = 10 * time.Minute
)

var errClockSetBack = errors.New("the saved progress is dated in the future, so the scrub starts over")

// DefaultScrubPeriod returns the period for a drive of the given size: a day and a half per TB, from 7 to 60 days.
// The scrub then reads at most 250 TB a year from a drive of up to 40 TB. Such drives are rated for a workload of
// 550 TB a year. Larger volumes are arrays, whose reads are spread over many drives.
func DefaultScrubPeriod(capacity int64) time.Duration {
	return day * time.Duration(min(max(math.Ceil(1.5*float64(capacity/1e11)/10), 7), 60))
}

// Period returns the time between the starts of two passes.
func (s *Scrub) Period() time.Duration {
	if s.cfg.Period > 0 {
		return s.cfg.Period
	}
	return DefaultScrubPeriod(s.cfg.Capacity())
}

// underWay reports whether a pass has begun and not ended.
func (s ScrubState) underWay() bool { return s.After != "" || s.Wrapped || s.BatchRead > 0 }

// due returns when the next chunk should be read. The steps are timed from when the pass was due to start, so a
// late pass catches up.
func (s ScrubState) due(period time.Duration) time.Time {
	start := s.Verified.Add(period)
	if !s.underWay() {
		return start
	}
	if s.Verified.IsZero() || s.Began.Before(start) {
		start = s.Began
	}
	steps := max(int64(period/day), minScrubSteps)
	step := min(int64(s.Read)*steps/int64(max(s.Total, 1)), steps-1)
	return start.Add(period / time.Duration(steps) * time.Duration(step))
}

// clock returns the time without its monotonic reading.
func (s *Scrub) clock() time.Time { return s.cfg.Now().UTC() }

// Overdue reports whether data has gone unverified for much longer than the period.
func (s *Scrub) Overdue() bool {
	state := s.State()
	since := cmp.Or(state.Verified, state.Began)
	age := s.clock().Sub(since)
	return !since.IsZero() && age/overduePeriods > s.Period() && age > time.Hour
}

// await blocks until the next chunk is due. It saves the progress before it sleeps.
func (s *Scrub) await(ctx context.Context) error {
	state := s.State()
	for behind := time.Duration(0); !state.Hurried; {
		now, period := s.clock(), s.Period()
		pause := min(state.due(period).Sub(now), clockPoll)
		if pause <= 0 {
			break
		}
		if state.Began.After(now) || state.Verified.After(now) {
			if behind >= min(clockGrace, period) {
				s.advance(func(n *ScrubState) { *n = ScrubState{Damaged: n.Damaged} })
				return errClockSetBack
			}
			pause = min(pause, period)
			behind += pause
		}
		s.save()
		if err := tick.Sleep(ctx, pause); err != nil {
			return err
		}
	}
	return ctx.Err()
}
