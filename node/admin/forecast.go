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
	history := units.Roughly(s.Seconds)
	switch {
	case !s.Supports(0):
		return "No forecast yet: it needs an hour of history."
	case s.BytesPerDay <= 0:
		return fmt.Sprintf("Usage has not grown in the last %s.", history)
	}
	rate := fmt.Sprintf("at %s a day, measured over the last %s.", units.FormatBytes(s.BytesPerDay), history)
	if s.DaysToFull == nil {
		return fmt.Sprintf("Not full within %s %s", units.Roughly(forecastReach*s.Seconds), rate)
	}
	return fmt.Sprintf("Full in %s %s", units.Roughly(*s.DaysToFull*daySeconds), rate)
}
