package admin

import (
	"fmt"

	"github.com/partstore/partstore/internal/units"
)

// A forecast needs an hour of history, and looks at most 30 times as far ahead as its history is long.
const (
	minHistorySeconds = 3600
	forecastReach     = 30
	daySeconds        = 24 * 3600
)

// Supports reports whether the history is long enough to look so many days ahead.
func (g Growth) Supports(days float64) bool {
	return g.Seconds >= minHistorySeconds && days*daySeconds <= forecastReach*g.Seconds
}

// Forecast says in one sentence when the drives will be full, or why that is not known.
func (s Space) Forecast() string {
	history := roughly(s.Seconds)
	switch {
	case !s.Supports(0):
		return "No forecast yet: it needs an hour of history."
	case s.BytesPerDay <= 0:
		return fmt.Sprintf("Usage has not grown in the last %s.", history)
	}
	rate := fmt.Sprintf("at %s a day, measured over the last %s.", units.FormatBytes(s.BytesPerDay), history)
	if s.DaysToFull == nil {
		return fmt.Sprintf("Not full within %s %s", roughly(forecastReach*s.Seconds), rate)
	}
	return fmt.Sprintf("Full in %s %s", roughly(*s.DaysToFull*daySeconds), rate)
}

// roughly rounds a time down to days, hours or minutes.
func roughly(seconds float64) string {
	switch minutes := int(seconds+0.5) / 60; {
	case minutes >= 2*24*60:
		return count(minutes/(24*60), "day")
	case minutes >= 2*60:
		return count(minutes/60, "hour")
	default:
		return count(minutes, "minute")
	}
}
