package objects

import (
	"math"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// LegalHold protects a version until it is turned off. The zero value means that it was never set.
type LegalHold uint8

// The values are part of the formats.
const (
	HoldOn LegalHold = iota + 1
	HoldOff
)

// Lock is what protects a version from permanent deletion.
type Lock struct {
	txn.Retention
	// NotBefore is the registry time before which a compliance retention does not end, unless the
	// wall clock is trusted. The state machine sets it, and ignores it in a command.
	NotBefore layout.RegistryTime
	Hold      LegalHold
}

func (l *Lock) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version7)
	l.Retention.Code(c)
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
	Mode        txn.LockMode
	Days, Years int // exactly one is set
}

// Valid reports whether d is empty, or has a mode and one period within its limit.
func (d DefaultRetention) Valid() bool {
	if d.Mode == 0 {
		return d == DefaultRetention{}
	}
	days := d.Years == 0 && d.Days > 0 && d.Days <= MaxRetentionDays
	years := d.Days == 0 && d.Years > 0 && d.Years <= MaxRetentionYears
	return d.Mode <= txn.Compliance && (days || years)
}

func (d *DefaultRetention) Code(c *codec.Coder) {
	c.Byte((*uint8)(&d.Mode))
	codec.Uint(c, &d.Days, MaxRetentionDays)
	codec.Uint(c, &d.Years, MaxRetentionYears)
	if !d.Valid() {
		c.Fail("default retention %+v", *d)
	}
}

func refuseLocked(e txn.LockedError) (r txn.Result, err error) {
	r = txn.Refuse(txn.ErrObjectLocked)
	r.Payload, err = codec.Encode(e.Code)
	return r, err
}

// timeLeft returns how long a retention still lasts, or 0 if it has ended. Unless it ends at its
// date, it lasts until both the wall clock and registry time say so.
func (b *BucketState) timeLeft(l Lock) time.Duration {
	if l.Mode == 0 {
		return 0
	}
	left := max(0, l.Until.Sub(b.Now())) // Sub saturates
	if b.M.endsAtDate(l.Mode) {
		return left
	}
	if now := b.M.Meta.Time; l.NotBefore > now {
		if l.NotBefore-now > math.MaxInt64/layout.RegistryTime(time.Millisecond) {
			return math.MaxInt64
		}
		left = max(left, time.Duration(l.NotBefore-now)*time.Millisecond)
	}
	return left
}

// endsAtDate reports whether the wall clock alone ends a retention.
func (m *Machine) endsAtDate(mode txn.LockMode) bool {
	return m.Meta.Version() >= txn.Version8 && (mode == txn.Governance || m.ClockTrusted)
}

// lateEnd returns LockedError.Ends. The two clocks always differ a little, so it ignores a delay
// of under a minute until the date has passed.
func (b *BucketState) lateEnd(until time.Time, left time.Duration) time.Time {
	ends := b.Now().Add(left)
	onTime := b.Now().Before(until) && ends.Sub(until) < time.Minute
	if onTime || left == math.MaxInt64 || b.M.Meta.Version() < txn.Version8 {
		return time.Time{}
	}
	return ends.Add(time.Second - 1).Truncate(time.Second)
}

// CheckLock refuses if a lock is in force. bypass overrides governance retention, and nothing else.
func (b *BucketState) CheckLock(l Lock, bypass bool) (txn.Result, error) {
	e := txn.LockedError{Hold: l.Hold == HoldOn}
	if left := b.timeLeft(l); left > 0 && (l.Mode == txn.Compliance || !bypass) {
		e.Retention, e.Left, e.Ends = l.Retention, left, b.lateEnd(l.Until, left)
	}
	if !e.Hold && e.Mode == 0 {
		return txn.Result{}, nil
	}
	return refuseLocked(e)
}

// notBefore returns the registry time at which a period that begins now is over. It does not use
// Duration, which cannot hold the time to the year 9999.
func (m *Machine) notBefore(from, until time.Time) layout.RegistryTime {
	micros := max(0, until.UnixMicro()-from.UnixMicro())
	return m.Meta.Time + layout.RegistryTime((micros+999)/1000)
}

// acceptLock validates the lock that a write requests, and starts its retention period.
func (b *BucketState) acceptLock(l *Lock) txn.Result {
	l.NotBefore = 0
	switch {
	case *l == Lock{}:
	case !b.ObjectLock:
		return txn.Refuse(txn.ErrLockNotEnabled)
	case l.Mode == 0:
	case !l.Until.After(b.Now()):
		return txn.Refuse(txn.ErrRetentionPast)
	default:
		l.NotBefore = b.M.notBefore(b.Now(), l.Until)
	}
	return txn.Result{}
}

// applyDefaultRetention gives a new version the bucket's default, unless it has a retention.
func (b *BucketState) applyDefaultRetention(o *Object) {
	d := b.DefaultRetention
	if d.Mode == 0 || o.Lock.Mode != 0 || o.DeleteMarker {
		return
	}
	until := o.Modified.AddDate(d.Years, 0, d.Days)
	o.Lock.NotBefore = b.M.notBefore(o.Modified, until)
	o.Lock.Retention = txn.Retention{Mode: d.Mode, Until: txn.Earlier(until, time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC))}
}

// changeRetention replaces the retention in l. While one is in force it can only be extended in
// the same mode, unless it is governance retention and bypass is set.
func (b *BucketState) changeRetention(l *Lock, to txn.Retention, bypass bool) (txn.Result, error) {
	next := Lock{Retention: to, Hold: l.Hold}
	if r := b.acceptLock(&next); r.Code != txn.CodeOK {
		return r, nil
	}
	// Many clients read and write dates in whole seconds.
	if b.timeLeft(*l) > 0 && to.Mode == l.Mode && to.Until.Unix() >= l.Until.Unix() {
		next.Until, next.NotBefore = txn.Later(l.Until, to.Until), max(l.NotBefore, next.NotBefore)
	} else if r, err := b.CheckLock(Lock{Retention: l.Retention, NotBefore: l.NotBefore}, bypass); access.Refused(r, err) {
		return r, err
	}
	*l = next
	return txn.Result{}, nil
}
