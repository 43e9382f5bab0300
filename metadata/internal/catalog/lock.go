package catalog

import (
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// LockMode says who may end a retention period early. The zero value means no retention.
type LockMode uint8

// The values are part of the formats.
const (
	Governance LockMode = iota + 1 // a caller who may bypass it
	Compliance                     // nobody
)

// String returns the name that S3 uses, or "" for no retention.
func (m LockMode) String() string {
	switch m {
	case Governance:
		return "GOVERNANCE"
	case Compliance:
		return "COMPLIANCE"
	}
	return ""
}

// LegalHold protects a version until it is turned off. The zero value means that it was never set.
type LegalHold uint8

// The values are part of the formats.
const (
	HoldOn LegalHold = iota + 1
	HoldOff
)

// Retention protects a version until a date. The zero value is no retention.
type Retention struct {
	Mode  LockMode
	Until time.Time
}

// Valid reports whether r is empty, or has a mode and a date in the years 1970 to 9999.
func (r Retention) Valid() bool {
	if r.Mode == 0 {
		return r == Retention{}
	}
	return r.Mode <= Compliance && validDate(r.Until)
}

func (r *Retention) code(c *codec.Coder) {
	if c.Byte((*uint8)(&r.Mode)); r.Mode != 0 {
		c.Time(&r.Until)
	}
	if !r.Valid() {
		c.Fail("retention of mode %d until %v", r.Mode, r.Until)
	}
}

// Lock is what protects a version from permanent deletion.
type Lock struct {
	Retention
	// NotBefore is the registry time before which the retention does not end, whatever the wall
	// clocks say. The state machine sets it, and ignores it in a command.
	NotBefore layout.RegistryTime
	Hold      LegalHold
}

func (l *Lock) code(c *codec.Coder) {
	needs(c, Version7)
	l.Retention.code(c)
	c.Uint((*uint64)(&l.NotBefore))
	codec.Uint(c, &l.Hold, HoldOff)
}

// Limits of a default retention period.
const (
	MaxRetentionDays  = 36500
	MaxRetentionYears = 100
)

// DefaultRetention is the retention of new versions that request none. The zero value is none.
type DefaultRetention struct {
	Mode        LockMode
	Days, Years int // exactly one is set
}

// Valid reports whether d is empty, or has a mode and one period within its limit.
func (d DefaultRetention) Valid() bool {
	if d.Mode == 0 {
		return d == DefaultRetention{}
	}
	days := d.Years == 0 && d.Days > 0 && d.Days <= MaxRetentionDays
	years := d.Days == 0 && d.Years > 0 && d.Years <= MaxRetentionYears
	return d.Mode <= Compliance && (days || years)
}

func (d *DefaultRetention) code(c *codec.Coder) {
	c.Byte((*uint8)(&d.Mode))
	codec.Uint(c, &d.Days, MaxRetentionDays)
	codec.Uint(c, &d.Years, MaxRetentionYears)
	if !d.Valid() {
		c.Fail("default retention %+v", *d)
	}
}

// LockedError is an ErrObjectLocked that says what protects the version. Its text is meant for clients.
type LockedError struct {
	Hold      bool // a legal hold is on
	Retention      // zero if only the hold is in the way
	// Left is how long the retention still lasts, at most 292 years. It exceeds the time to Until
	// if the cluster was down or its clocks moved forward since the retention was set.
	Left time.Duration
}

// Unwrap returns ErrObjectLocked.
func (e *LockedError) Unwrap() error { return ErrObjectLocked }

// Error implements error.
func (e *LockedError) Error() string {
	if e.Mode == 0 {
		return fmt.Sprintf("%v by a legal hold", ErrObjectLocked)
	}
	hold := ""
	if e.Hold {
		hold = "a legal hold and by "
	}
	return fmt.Sprintf("%v by %s%v retention until %s (%s left)", ErrObjectLocked, hold, e.Mode, e.Until.UTC().Format(time.RFC3339), formatLeft(e.Left))
}

func formatLeft(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d == math.MaxInt64:
		return "more than 292 years"
	case d >= 2*day:
		return fmt.Sprintf("%d days", d.Round(day)/day)
	}
	return (d + time.Second - 1).Truncate(time.Second).String()
}

func (e *LockedError) code(c *codec.Coder) {
	c.Bool(&e.Hold)
	e.Retention.code(c)
	c.Size((*int64)(&e.Left))
}

func refuseLocked(e LockedError) (r Result, err error) {
	r = refuse(ErrObjectLocked)
	r.Payload, err = codec.Encode(e.code)
	return r, err
}

// timeLeft returns how long a retention still lasts, or 0 if it has ended. It lasts until both the
// wall clock and registry time say so.
func (b *bucketState) timeLeft(l Lock) time.Duration {
	if l.Mode == 0 {
		return 0
	}
	left := max(0, l.Until.Sub(b.now())) // Sub saturates
	if now := b.m.meta.time; l.NotBefore > now {
		if l.NotBefore-now > math.MaxInt64/layout.RegistryTime(time.Millisecond) {
			return math.MaxInt64
		}
		left = max(left, time.Duration(l.NotBefore-now)*time.Millisecond)
	}
	return left
}

// checkLock refuses if a lock is in force. bypass overrides governance retention, and nothing else.
func (b *bucketState) checkLock(l Lock, bypass bool) (Result, error) {
	e := LockedError{Hold: l.Hold == HoldOn}
	if left := b.timeLeft(l); left > 0 && (l.Mode == Compliance || !bypass) {
		e.Retention, e.Left = l.Retention, left
	}
	if !e.Hold && e.Mode == 0 {
		return Result{}, nil
	}
	return refuseLocked(e)
}

// notBefore returns the registry time at which a period that begins now is over. It does not use
// Duration, which cannot hold the time to the year 9999.
func (m *Machine) notBefore(from, until time.Time) layout.RegistryTime {
	micros := max(0, until.UnixMicro()-from.UnixMicro())
	return m.meta.time + layout.RegistryTime((micros+999)/1000)
}

// acceptLock validates the lock that a write requests, and starts its retention period.
func (b *bucketState) acceptLock(l *Lock) Result {
	l.NotBefore = 0
	switch {
	case *l == Lock{}:
	case !b.ObjectLock:
		return refuse(ErrLockNotEnabled)
	case l.Mode == 0:
	case !l.Until.After(b.now()):
		return refuse(ErrRetentionPast)
	default:
		l.NotBefore = b.m.notBefore(b.now(), l.Until)
	}
	return Result{}
}

// applyDefaultRetention gives a new version the bucket's default, unless it has a retention.
func (b *bucketState) applyDefaultRetention(o *Object) {
	d := b.DefaultRetention
	if d.Mode == 0 || o.Lock.Mode != 0 || o.DeleteMarker {
		return
	}
	until := o.Modified.AddDate(d.Years, 0, d.Days)
	o.Lock.NotBefore = b.m.notBefore(o.Modified, until)
	o.Lock.Retention = Retention{d.Mode, earlier(until, time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC))}
}

// changeRetention replaces the retention in l. While one is in force it can only be extended in
// the same mode, unless it is governance retention and bypass is set.
func (b *bucketState) changeRetention(l *Lock, to Retention, bypass bool) (Result, error) {
	next := Lock{Retention: to, Hold: l.Hold}
	if r := b.acceptLock(&next); r.Code != codeOK {
		return r, nil
	}
	// Many clients read and write dates in whole seconds.
	if b.timeLeft(*l) > 0 && to.Mode == l.Mode && to.Until.Unix() >= l.Until.Unix() {
		next.Until, next.NotBefore = later(l.Until, to.Until), max(l.NotBefore, next.NotBefore)
	} else if r, err := b.checkLock(Lock{Retention: l.Retention, NotBefore: l.NotBefore}, bypass); refused(r, err) {
		return r, err
	}
	*l = next
	return Result{}, nil
}
