package txn

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// ClockedCommand is a command with the wall clock of the node that proposed it. Registry time stops while
// the cluster is down, so it cannot date a version or be compared with a retain-until date.
type ClockedCommand struct {
	Command
	Now    time.Time
	Origin *Origin // nil if the command has none

	Pinned  bool // since Version8: the command is refused if one of the buckets was replaced
	Buckets []BucketIdentity

	Trusted bool // since Version8: Now alone decides whether a compliance retention has ended
}

// Clocked attaches the proposer's wall clock to a command. The result needs Version7.
func Clocked(cmd Command, now time.Time) Command { return &ClockedCommand{Command: cmd, Now: now} }

// Envelope is Clocked, and also attaches the origin of ctx. Parts are frequent and never appear in
// a feed, so they get none.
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
