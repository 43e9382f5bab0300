package faults

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Kind is what a fault does to a node.
type Kind string

// The values of Kind.
const (
	Kill    Kind = "kill"    // SIGKILL
	Freeze  Kind = "freeze"  // suspends the node; its connections stay open
	Cut     Kind = "cut"     // disconnects the node from its peers, but not from clients
	Slow    Kind = "slow"    // lets the node run only 5% of the time
	Fill    Kind = "fill"    // fills the node's drive
	Wipe    Kind = "wipe"    // SIGKILL, then a restart with an empty drive
	Restart Kind = "restart" // SIGTERM
	Upgrade Kind = "upgrade" // SIGTERM, then a restart with another binary
)

var kinds = []Kind{Kill, Freeze, Cut, Slow, Fill, Wipe, Restart, Upgrade}

// Role chooses nodes when a fault begins.
type Role string

// The values of Role.
const (
	Leader   Role = "leader"   // the registry's leader
	Follower Role = "follower" // a voter other than the leader
	Each     Role = "each"     // all nodes, one after the other
)

// Fault is one line of a plan.
type Fault struct {
	At, For time.Duration
	Do      Kind
	Nodes   []int // affected together, counted from 1; an alternative to Role
	Role    Role
	To      string // Upgrade: the image or binary. Default: the one under test
	Percent int    // Fill: how full the drive gets. Default: 100
}

// Plan is a list of faults, ordered by start time.
type Plan struct {
	Faults []Fault
	// Settle is how long the cluster may take to be clean after a fault. Default: 5 minutes.
	Settle time.Duration
}

func (p Plan) settle() time.Duration { return cmp.Or(p.Settle, 5*time.Minute) }

// Length returns the time at which the last fault ends, if no fault has to wait for the cluster to recover.
func (p Plan) Length() (end time.Duration) {
	for _, f := range p.Faults {
		end = max(end, f.At+f.For)
	}
	return end
}

func (p Plan) has(k Kind) bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Do == k })
}

// rounds splits the plan into groups of overlapping faults.
func (p Plan) rounds() (rounds [][]Fault) {
	for _, f := range p.Faults {
		if last := len(rounds) - 1; last >= 0 && slices.ContainsFunc(rounds[last], f.overlaps) {
			rounds[last] = append(rounds[last], f)
		} else {
			rounds = append(rounds, []Fault{f})
		}
	}
	return rounds
}

func (f Fault) overlaps(earlier Fault) bool {
	return f.At == earlier.At || f.At < earlier.At+earlier.For
}

// mayHit reports whether the fault can affect a node.
func (f Fault) mayHit(node int) bool { return f.Role != "" || slices.Contains(f.Nodes, node) }

func (f Fault) percent() int { return cmp.Or(f.Percent, 100) }

// validate checks a fault, given the faults that precede it in the plan.
func (f Fault) validate(before []Fault) error {
	switch {
	case !slices.Contains(kinds, f.Do):
		return fmt.Errorf("do: %q is not one of %v", f.Do, kinds)
	case f.Role == "" && len(f.Nodes) == 0:
		return errors.New("node is missing")
	case f.For == 0 && slices.Contains([]Kind{Freeze, Cut, Slow, Fill}, f.Do):
		return fmt.Errorf("%s needs a length, such as for: 20s", f.Do)
	case f.To != "" && f.Do != Upgrade:
		return errors.New("to is only for upgrade")
	case f.Percent != 0 && f.Do != Fill:
		return errors.New("percent is only for fill")
	}
	for _, earlier := range before {
		switch {
		case f.At < earlier.At:
			return fmt.Errorf("at %s comes after at %s; write the faults in order", f.At, earlier.At)
		case !f.overlaps(earlier):
		case f.Role == Each || earlier.Role == Each:
			return fmt.Errorf("overlaps the %s at %s, and a fault of each node runs alone", earlier.Do, earlier.At)
		case slices.ContainsFunc(f.Nodes, func(n int) bool { return slices.Contains(earlier.Nodes, n) }):
			return fmt.Errorf("overlaps the %s at %s on the same node", earlier.Do, earlier.At)
		}
	}
	return nil
}
