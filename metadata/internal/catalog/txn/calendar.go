package txn

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MaxDowntime is the largest jump of the date that the registry takes for downtime. It is part of the format.
const MaxDowntime = 35 * 24 * time.Hour

const maxDowntime = layout.RegistryTime(MaxDowntime / time.Millisecond)

// Calendar follows the dates that commands carry, to notice a jump that all clocks share. See "The calendar" in
// DESIGN.md. It is zero below cluster version 12.
type Calendar struct {
	Date time.Time           // the wall clock of the last command
	Time layout.RegistryTime // the registry time of that command
	Lag  layout.RegistryTime // how far the date for expiry was behind Date
}

func (k *Calendar) Code(c *codec.Coder) {
	c.Time(&k.Date)
	c.Uint((*uint64)(&k.Time))
	c.Uint((*uint64)(&k.Lag))
}

// lagAt returns the lag in milliseconds for a later reading of both clocks. It is negative if the date has jumped
// back to long before the date for expiry.
func (k Calendar) lagAt(date time.Time, now layout.RegistryTime) int64 {
	const limit = int64(maxDowntime)
	if k.Date.IsZero() {
		return 0
	}
	ran := int64(max(now, k.Time) - k.Time)
	jump, lag := date.UnixMilli()-k.Date.UnixMilli()-ran, max(0, int64(k.Lag)-ran)
	switch {
	case -limit <= jump && jump <= limit:
		return lag
	case -limit <= lag+jump && lag+jump <= limit: // the clock was corrected, and what remains is downtime
		return 0
	}
	return lag + jump
}

// ExpiryDate returns the date by which objects expire and governance retentions end, given the wall clock and the
// registry time. It is never after the wall clock.
func (k Calendar) ExpiryDate(date time.Time, now layout.RegistryTime) time.Time {
	if lag := k.lagAt(date, now); lag > 0 {
		return time.UnixMilli(date.UnixMilli() - lag).UTC()
	}
	return date
}

// ObserveDate records the wall clock of the command that was just applied. A jump into the past is recorded only if the
// command may have stored something with that date. Otherwise every boot without a clock would delay expiry.
func (m *Machine) ObserveDate(stored bool) {
	if m.Meta.Version() < Version12 {
		return
	}
	if lag := m.Meta.Calendar.lagAt(m.Now, m.Meta.Time); lag >= 0 || stored {
		m.Meta.Calendar = Calendar{Date: m.Now, Time: m.Meta.Time, Lag: layout.RegistryTime(max(0, lag))}
	}
}
