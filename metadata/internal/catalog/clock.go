package catalog

import (
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// clocked is a command with the wall clock of the node that proposed it. Registry time stops while
// the cluster is down, so it cannot date a version or be compared with a retain-until date.
type clocked struct {
	Command
	now time.Time
}

// Clocked attaches the proposer's wall clock to a command. The result needs Version7.
func Clocked(cmd Command, now time.Time) Command { return &clocked{cmd, now} }

func (x *clocked) code(c *codec.Coder) {
	needs(c, Version7)
	c.Time(&x.now)
	x.Command.code(c)
}

func (x *clocked) apply(m *Machine) (Result, error) {
	if validDate(x.now) {
		m.now = x.now.Truncate(time.Millisecond)
		defer func() { m.now = time.Time{} }()
	}
	return x.Command.apply(m)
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
