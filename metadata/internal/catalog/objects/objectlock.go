package objects

import (
	"math"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file implements S3 Object Lock. A retention protects a version until a date. In governance mode, a request
// with special permission can bypass the retention. In compliance mode, no request can. The wall clock in this
// file is that of the node that proposed the command, and is carried in the command.

// LegalHold protects a version until it is turned off. The zero value means that it was never set.
type LegalHold uint8

// The values are stored and must not change.
const (
	HoldOn LegalHold = iota + 1
	HoldOff
)

// Lock is the S3 Object Lock state of a version, which protects it from permanent deletion. See "Object lock" in
// DESIGN.md.
type Lock struct {
	txn.Retention
	// NotBefore is the end of the retention in registry time, the state machine's monotonic clock. A compliance
	// retention lasts until both Retention.Until and NotBefore have passed, so setting the wall clock forward
	// cannot end it. See endsAtDate for the exceptions. The state machine computes NotBefore, and ignores the
	// value in a command.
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

// DefaultRetention is the retention that a bucket gives to new versions that do not request one. The zero value
// means no default.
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

// timeLeft returns how long a retention still lasts, or 0 if it has ended. The retention lasts until l.Until on
// the wall clock. Unless endsAtDate is true, it also lasts until l.NotBefore in registry time. A governance retention
// outlasts a jump of the date.
func (b *BucketState) timeLeft(l Lock) time.Duration {
	if l.Mode == 0 {
		return 0
	}
	left := max(0, l.Until.Sub(b.Now())) // Sub returns the maximum Duration instead of overflowing
	switch {
	case !b.M.endsAtDate(l.Mode):
		return max(left, l.runningTimeLeft(b.M.Meta.Time))
	case l.Mode == txn.Governance:
		return max(left, l.catchUpLeft(b.M.Meta.Calendar, b.Now(), b.M.Meta.Time))
	}
	return left
}

// runningTimeLeft returns the time until l.NotBefore.
func (l Lock) runningTimeLeft(now layout.RegistryTime) time.Duration {
	left := max(l.NotBefore, now) - now
	if left > math.MaxInt64/layout.RegistryTime(time.Millisecond) {
		return math.MaxInt64
	}
	return time.Duration(left) * time.Millisecond
}

// catchUpLeft returns how long a retention outlasts a jump of the date: until the date for expiry, which runs at twice
// the normal speed, has reached l.Until, or until the cluster has run for the whole period.
func (l Lock) catchUpLeft(k txn.Calendar, date time.Time, now layout.RegistryTime) time.Duration {
	behind := max(0, l.Until.Sub(k.ExpiryDate(date, now)))
	return min(behind-behind/2, l.runningTimeLeft(now))
}

// endsAtDate reports whether a retention ends as soon as the wall clock reaches its retain-until date, regardless
// of Lock.NotBefore. Below cluster version 8, no retention does. From version 8 on, every governance retention
// does, and a compliance retention does if the proposing node has the setting trust_clock.
func (m *Machine) endsAtDate(mode txn.LockMode) bool {
	return m.Meta.Version() >= txn.Version8 && (mode == txn.Governance || m.ClockTrusted)
}

// lateEnd returns the time at which a retention really ends, if Lock.NotBefore delays the end beyond the
// retain-until date. The time is reported to the client in LockedError.Ends. `until` is the retain-until date, and
// `left` is the result of timeLeft.
//
// lateEnd returns the zero time if there is no delay to report. While the retain-until date is still in the
// future, it ignores a delay of under a minute, because the wall clock and registry time always drift apart a
// little.
func (b *BucketState) lateEnd(until time.Time, left time.Duration) time.Time {
	ends := b.Now().Add(left)
	onTime := b.Now().Before(until) && ends.Sub(until) < time.Minute
	if onTime || left == math.MaxInt64 || b.M.Meta.Version() < txn.Version8 {
		return time.Time{}
	}
	return ends.Add(time.Second - 1).Truncate(time.Second)
}

// CheckLock returns a refusal if a legal hold or a retention is in force. bypass overrides governance retention,
// and nothing else.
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

// notBefore returns the current registry time plus the period between the two given times. It does not use
// time.Duration, which would overflow for dates as late as the year 9999.
func (m *Machine) notBefore(from, until time.Time) layout.RegistryTime {
	micros := max(0, until.UnixMicro()-from.UnixMicro())
	return m.Meta.Time + layout.RegistryTime((micros+999)/1000)
}

// acceptLock validates the lock that a write requests. If the lock has a retention, acceptLock sets l.NotBefore.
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

// applyDefaultRetention gives a new version the bucket's default retention, unless the version has its own.
func (b *BucketState) applyDefaultRetention(o *Object) {
	d := b.DefaultRetention
	if d.Mode == 0 || o.Lock.Mode != 0 || o.DeleteMarker {
		return
	}
	until := o.Modified.AddDate(d.Years, 0, d.Days)
	o.Lock.NotBefore = b.M.notBefore(o.Modified, until)
	o.Lock.Retention = txn.Retention{Mode: d.Mode, Until: txn.Earlier(until, time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC))}
}

// changeRetention replaces the retention in l. A retention that is in force can only be extended, and must keep
// its mode. As an exception, bypass allows any change to a governance retention.
func (b *BucketState) changeRetention(l *Lock, to txn.Retention, bypass bool) (txn.Result, error) {
	next := Lock{Retention: to, Hold: l.Hold}
	if r := b.acceptLock(&next); r.Code != txn.CodeOK {
		return r, nil
	}
	// Compare whole seconds. Many clients drop the fraction of a second when they read a date and write it back,
	// and that must not count as shortening the retention.
	if b.timeLeft(*l) > 0 && to.Mode == l.Mode && to.Until.Unix() >= l.Until.Unix() {
		next.Until, next.NotBefore = txn.Later(l.Until, to.Until), max(l.NotBefore, next.NotBefore)
	} else if r, err := b.CheckLock(Lock{Retention: l.Retention, NotBefore: l.NotBefore}, bypass); access.Refused(r, err) {
		return r, err
	}
	*l = next
	return txn.Result{}, nil
}
