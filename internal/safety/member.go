package safety

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Role is what an operator wants a member of the registry to be.
type Role uint8

// The values of Role. They are stored, and must not change.
const (
	RoleNone   Role = 0 // no preference; the leader makes the member a voter if the cluster needs more voters
	RoleVote   Role = 1 // preferred as a voter over members with RoleNone
	RoleNoVote Role = 2 // keeps a copy of the registry but does not vote
	RoleGone   Role = 3 // removed from the cluster, and cannot rejoin
)

func (r Role) String() string {
	return [...]string{"none", "vote", "no-vote", "gone"}[min(r, RoleGone)]
}

// Duty sums up the states of a node's drives.
type Duty uint8

// The values of Duty, from the best state that any of the drives has.
const (
	InService Duty = iota // also a node without drives
	Draining
	GivenUp // out or dead
)

// Member holds the facts about one member of the registry.
type Member struct {
	ID    layout.NodeID
	Name  string
	Voter bool
	Role  Role
	Duty  Duty

	Online        bool // its process runs
	LongOffline   bool // it has been offline for out_grace
	Fault         Fault
	LowSpace      bool // it has too little free space for the registry to grow
	InMaintenance bool // it may stop at any time
	Mirrored      bool // it keeps a second copy of the registry on another drive

	CaughtUp   bool // it has applied all that the leader had applied a second or two ago
	Applied    uint64
	CannotLead bool // a transfer of leadership to it has just failed
}

// Fault is why a member that runs stores no log entries.
type Fault uint8

// The values of Fault.
const (
	NoFault     Fault = iota
	CannotWrite       // its disk is full, has failed or has stalled
	Silent            // it does not respond
	NoRegistry        // its copy is being replaced, has diverged, or needs a newer release
)

// Works reports whether the member stores log entries. Only the vote of such a member counts.
func (m Member) Works() bool { return m.Online && m.Fault == NoFault }

// lost reports whether the member is offline and not expected back.
func (m Member) lost() bool { return !m.Online && m.Duty == GivenUp && !m.InMaintenance }

func (m Member) mayVote() bool { return m.Role == RoleNone || m.Role == RoleVote }

func (m Member) name() string { return cmp.Or(m.Name, m.ID.String()) }

// Members lists the members of the registry, in the order in which they joined.
type Members []Member

func (ms Members) index(id layout.NodeID) int {
	return slices.IndexFunc(ms, func(m Member) bool { return m.ID == id })
}

func (ms Members) count(is func(Member) bool) (n int) {
	for _, m := range ms {
		if is(m) {
			n++
		}
	}
	return n
}

// Votes reports whether the node is a voter.
func (ms Members) Votes(id layout.NodeID) bool {
	i := ms.index(id)
	return i >= 0 && ms[i].Voter
}

// stopped returns the members as they are while those in maintenance are offline.
func (ms Members) stopped() Members {
	left := slices.Clone(ms)
	for i, m := range left {
		left[i].Online = m.Online && !m.InMaintenance
	}
	return left
}

// Voters returns the IDs of the voters.
func (ms Members) Voters() (ids []layout.NodeID) {
	for _, m := range ms {
		if m.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// HasOtherVoter reports whether any node but the given one is a voter.
func (ms Members) HasOtherVoter(id layout.NodeID) bool {
	return slices.ContainsFunc(ms, func(m Member) bool { return m.Voter && m.ID != id })
}
