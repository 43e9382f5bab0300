package catalog

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// modelCalendar keeps the last wall clock and the date for expiry at that moment.
type modelCalendar struct {
	clock, expiry time.Time
	at            layout.RegistryTime
}

// expiryDate returns the date for expiry, which is after the clock if that has jumped far into the past.
func (m *model) expiryDate(clock time.Time) time.Time {
	k := m.calendar
	if k.clock.IsZero() {
		return clock
	}
	ran := time.Duration(m.slots.now-k.at) * time.Millisecond
	expected := k.clock.Add(ran)
	expiry := txn.Earlier(k.expiry.Add(2*ran), expected)
	if jump := clock.Sub(expected); jump.Abs() <= txn.MaxDowntime {
		return expiry.Add(jump)
	}
	if clock.Sub(expiry).Abs() <= txn.MaxDowntime {
		return clock
	}
	return expiry
}

func (m *model) observeDate(stored bool) {
	clock := m.now.Truncate(time.Millisecond)
	expiry := m.expiryDate(clock)
	if m.version >= txn.Version12 && !m.now.IsZero() && (stored || !expiry.After(clock)) {
		m.calendar = modelCalendar{clock: clock, expiry: txn.Earlier(expiry, clock), at: m.slots.now}
	}
}
