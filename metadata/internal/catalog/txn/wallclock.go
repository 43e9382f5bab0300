package txn

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// ClockedCommand wraps a command with the wall clock of the node that proposed it, and with other context of the
// request. The state machine needs the wall clock to set the modification times of object versions, and to check
// the retain-until dates of S3 Object Lock. The state machine's own monotonic clock cannot be used for dates,
// because it stops while the cluster is down.
type ClockedCommand struct {
	Command
	Now    time.Time
	Origin *Origin // describes the client request that caused the command, for event notifications; nil if unknown

	Pinned  bool // refuse the command if one of Buckets was deleted and created again; needs cluster version 8
	Buckets []BucketIdentity

	// Trusted is true if the proposing node has the setting trust_clock. An Object Lock retention in compliance
	// mode then ends as soon as Now is past its retain-until date. Without Trusted, the retention period must also
	// have elapsed on the monotonic clock. Trusted needs cluster version 8.
	Trusted bool
}

// Clocked attaches the proposer's wall clock to a command. The returned command needs cluster version 7.
func Clocked(cmd Command, now time.Time) Command { return &ClockedCommand{Command: cmd, Now: now} }

// Envelope is like Clocked, but also attaches the Origin stored in ctx. A CommitPart command gets no Origin, to
// keep it small: it is the most frequent command, and never causes a notification.
func Envelope(ctx context.Context, cmd Command, now time.Time) *ClockedCommand {
	x, ok := cmd.(*ClockedCommand)
	if !ok {
		x = &ClockedCommand{Command: cmd}
	}
	x.Now = now
	if origin := OriginOf(ctx); origin != (Origin{}) && cmd.CommandKind() != KindCommitPart {
		x.Origin = &origin
	}
	return x
}

// Version returns the first byte of the encoded command, which says which of the fields of x are encoded. This
// command version is unrelated to the cluster version.
func (x *ClockedCommand) Version() byte {
	switch {
	case x.Trusted:
		return TrustedCommandVersion
	case x.Pinned:
		return PinnedCommandVersion
	case x.Origin != nil:
		return OriginCommandVersion
	}
	return ClockedCommandVersion
}

func (x *ClockedCommand) Code(c *codec.Coder) {
	Needs(c, Version7)
	if c.Time(&x.Now); x.Pinned || x.Trusted {
		Needs(c, Version8)
		CodePointer(c, &x.Origin, (*Origin).Code)
		codec.List(c, &x.Buckets, maxPins, (*BucketIdentity).Code)
	} else if x.Origin != nil {
		x.Origin.Code(c)
	}
	x.Command.Code(c)
}

// ValidDate reports whether t is in the years 1970 to 9999, where no date arithmetic overflows.
func ValidDate(t time.Time) bool {
	year := t.UTC().Year()
	return year >= 1970 && year <= 9999
}

func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func Earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
