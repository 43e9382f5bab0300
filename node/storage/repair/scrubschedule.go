package repair

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"
)

// This file decides when the scrub reads. A pass reads every chunk of a drive once, and one pass starts in each
// period. ScrubState.Began is when the current or last pass began, and ScrubState.Verified is when the last
// complete pass began.

const (
	day = 24 * time.Hour
	// A pass is divided into steps, each of which reads an equal share of the chunks. The steps are spread evenly
	// over the period, so that the disk can spin down between them. A pass has one step for each day of the
	// period, but at least minScrubSteps.
	minScrubSteps = 7
	// The scrub is overdue if the last complete pass began more than overduePeriods periods ago. If the scrub
	// keeps to its schedule, that pass began less than two periods ago.
	overduePeriods = 3
	// scrubStartDelay delays the scrub after the node starts, because healing a damaged chunk needs an up-to-date
	// registry.
	scrubStartDelay = 10 * time.Second
	// clockPoll limits the length of each sleep, because timers do not notice when the machine is suspended or the
	// wall clock is changed.
	clockPoll = time.Minute
	// clockGrace applies if the times in the saved state are in the future. The scrub waits this long for the wall
	// clock to be corrected, and then discards its progress. A clock is often behind just after a boot.
	clockGrace = 10 * time.Minute
)

var errClockSetBack = errors.New("the saved progress is dated in the future, so the scrub starts over")

// DefaultScrubPeriod returns the period for a drive of the given size: a day and a half per TB, but at least 7 and
// at most 60 days. For a drive of up to 40 TB, the scrub then reads at most 250 TB a year, which is well below the
// 550 TB a year that such drives are rated for. A larger volume is assumed to be an array, whose reads are spread
// over many drives.
func DefaultScrubPeriod(capacity int64) time.Duration {
	return day * time.Duration(min(max(math.Ceil(1.5*float64(capacity/1e11)/10), 7), 60))
}

// Period returns the time between the starts of two passes.
func (s *Scrub) Period() time.Duration {
	if period := s.cfg.LivePeriod.Or(s.cfg.Period).Get(); period > 0 {
		return period
	}
	return DefaultScrubPeriod(s.cfg.Capacity())
}

// underWay reports whether a pass has begun and not ended.
func (s ScrubState) underWay() bool { return s.After != "" || s.Wrapped || s.BatchRead > 0 }

// due returns when the next chunk should be read. The steps of a pass (see minScrubSteps) are timed from when the
// pass was due to start, or from when it actually began if that was earlier. In a pass that began late, the first
// steps are therefore already due, and the pass catches up.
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

// clock returns the wall-clock time. Converting it to UTC removes the monotonic reading, so that comparisons also
// use the wall clock.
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
		changed := s.cfg.LivePeriod.Changed()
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
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(pause):
		}
	}
	return ctx.Err()
}
