package catalog

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// clocked is a command with the wall clock of the node that proposed it. Registry time stops while
// the cluster is down, so it cannot date a version or be compared with a retain-until date.
type clocked struct {
	Command
	now    time.Time
	origin *Origin // nil if the command has none

	pinned  bool // since Version8: the command is refused if one of the buckets was replaced
	buckets []bucketIdentity
}

// Clocked attaches the proposer's wall clock to a command. The result needs Version7.
func Clocked(cmd Command, now time.Time) Command { return &clocked{Command: cmd, now: now} }

// Envelope is Clocked, and also attaches the origin of ctx. Parts are frequent and never appear in
// a feed, so they get none.
func Envelope(ctx context.Context, cmd Command, now time.Time) Command {
	x, ok := cmd.(*clocked)
	if !ok {
		x = &clocked{Command: cmd}
	}
	x.now = now
	if origin := OriginOf(ctx); origin != (Origin{}) && cmd.kind() != kindCommitPart {
		x.origin = &origin
	}
	return x
}

func (x *clocked) version() byte {
	switch {
	case x.pinned:
		return pinnedCommandVersion
	case x.origin != nil:
		return originCommandVersion
	}
	return clockedCommandVersion
}

func (x *clocked) code(c *codec.Coder) {
	needs(c, Version7)
	if c.Time(&x.now); x.pinned {
		needs(c, Version8)
		codePointer(c, &x.origin, (*Origin).code)
		codec.List(c, &x.buckets, maxPins, (*bucketIdentity).code)
	} else if x.origin != nil {
		x.origin.code(c)
	}
	x.Command.code(c)
}

func (x *clocked) apply(m *Machine) (Result, error) {
	if replaced, err := anyReplaced(m.batch, x.buckets); replaced || err != nil {
		return refuse(ErrBucketReplaced), err
	}
	if validDate(x.now) {
		m.now = x.now.Truncate(time.Millisecond)
		defer func() { m.now = time.Time{} }()
	}
	if x.origin != nil {
		m.origin = *x.origin
		defer func() { m.origin = Origin{} }()
	}
	return m.dispatch(x.Command)
}

// validDate reports whether t is in the years 1970 to 9999, where no date arithmetic overflows.
func validDate(t time.Time) bool {
	year := t.UTC().Year()
	return year >= 1970 && year <= 9999
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
