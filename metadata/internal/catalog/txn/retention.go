package txn

import (
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// LockMode is the S3 Object Lock mode of a retention period. It decides whether the period can be ended early. The
// zero value means no retention.
type LockMode uint8

// The values are stored and must not change.
const (
	Governance LockMode = iota + 1 // a user with the permission s3:BypassGovernanceRetention can end the period early
	Compliance                     // no user can end the period early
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

// Retention protects an object version from deletion until a date. The zero value means no retention.
type Retention struct {
	Mode  LockMode
	Until time.Time
}

// Valid reports whether r is empty, or has a mode and a date in the years 1970 to 9999.
func (r Retention) Valid() bool {
	if r.Mode == 0 {
		return r == Retention{}
	}
	return r.Mode <= Compliance && ValidDate(r.Until)
}

func (r *Retention) Code(c *codec.Coder) {
	if c.Byte((*uint8)(&r.Mode)); r.Mode != 0 {
		c.Time(&r.Until)
	}
	if !r.Valid() {
		c.Fail("retention of mode %d until %v", r.Mode, r.Until)
	}
}

// LockedError is an ErrObjectLocked that says what protects the object version. Its text is meant for clients.
type LockedError struct {
	Hold      bool // the version has a legal hold, which protects it until the hold is removed
	Retention      // zero if only the legal hold blocks the operation
	// Left is how long the retention still lasts, up to the maximum Duration of 292 years. A retention ends only
	// when the wall clock has reached Until and the cluster has also been running for the whole retention period.
	// Neither downtime nor setting the clocks forward counts as running time, so Left can exceed the time that
	// remains before Until.
	//
	// From cluster version 8 on, there are two exceptions, in which only the wall clock counts: governance mode,
	// and compliance mode with the setting trust_clock.
	Left time.Duration
	// Ends is the time at which the retention will end if the cluster keeps running, and tells the client that
	// this is later than Until. It is set only if the delay is at least a minute, or if Until has already passed.
	// It is always zero before cluster version 8.
	Ends time.Time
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
	text := fmt.Sprintf("%v by %s%v retention until %s (%s left)", ErrObjectLocked, hold, e.Mode, e.Until.UTC().Format(time.RFC3339), formatLeft(e.Left))
	switch {
	case e.Ends.IsZero():
	case e.Mode == Governance:
		text += fmt.Sprintf("; it ends at %s if the cluster keeps running, because the server's date has jumped ahead and is not confirmed",
			e.Ends.UTC().Format(time.RFC3339))
	default:
		text += fmt.Sprintf("; it ends at %s if the cluster keeps running, because downtime and clock changes do not count unless the server sets trust_clock",
			e.Ends.UTC().Format(time.RFC3339))
	}
	return text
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

func (e *LockedError) Code(c *codec.Coder) {
	c.Bool(&e.Hold)
	e.Retention.Code(c)
	c.Size((*int64)(&e.Left))
	CodeEnd(c, &e.Ends, func(t *time.Time, c *codec.Coder) { c.Time(t) })
}
