package txn

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// ClockedCommand wraps a command with the wall clock of the node that proposed it, and with other context of the
// request. The state machine needs the wall clock to date versions and to check retain-until dates. Its own clock,
// registry time, cannot do that, because it stops while the cluster is down.
type ClockedCommand struct {
	Command
	Now    time.Time
	Origin *Origin // the request that caused the command; nil if unknown

	Pinned  bool // since Version8: refuse the command if one of Buckets was replaced; see PinBuckets
	Buckets []BucketIdentity

	Trusted bool // since Version8: the proposer has trust_clock set, so Now alone ends a compliance retention
}

// Clocked attaches the proposer's wall clock to a command. The result needs cluster version 7.
func Clocked(cmd Command, now time.Time) Command { return &ClockedCommand{Command: cmd, Now: now} }

// Envelope is like Clocked, but also attaches the Origin stored in ctx. CommitPart gets no origin, because it is
// frequent and is never reported in a change feed.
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

// Version returns the command version, the first byte of the encoded command. It is not a cluster version.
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
