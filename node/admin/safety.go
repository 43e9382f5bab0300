package admin

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
)

// This file turns the API's descriptions into the facts of package safety, for the nodes and for partctl alike.

// Votes reports whether the role has a vote in the registry.
func (r Role) Votes() bool { return r == RoleLeader || r == RoleVoter }

// Facts describes the members for package safety, and returns the leader among them.
func (l MemberList) Facts(nodes []Node) (members safety.Members, leader layout.NodeID) {
	for _, m := range l.Members {
		facts := safety.Member{ID: m.ID, Name: m.Name, Voter: m.Role.Votes(), Online: m.Alive, CaughtUp: m.Alive}
		for role := range safety.RoleGone + 1 {
			if role.String() == m.Wish {
				facts.Role = role
			}
		}
		if m.Role == RoleLeader {
			leader = m.ID
		}
		members = append(members, facts)
	}
	AddReports(members, nodes)
	return members, leader
}

// AddReports completes the facts about members with what their nodes report.
func AddReports(members safety.Members, nodes []Node) {
	for i := range members {
		m := &members[i]
		at := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == m.ID })
		if at < 0 {
			continue
		}
		n := nodes[at]
		m.Name, m.Duty, m.InMaintenance = n.Name, n.duty(), !n.MaintenanceUntil.IsZero()
		m.Online, m.Fault, m.LowSpace, m.Mirrored = n.Alive, n.registryFault(), LittleRoom(n.Room), n.Mirror != ""
		m.CaughtUp = m.Works() // only the leader knows better
	}
}

func (n Node) registryFault() safety.Fault {
	switch {
	case !n.Alive:
	case n.RegistryStalled || n.Fault != "" || n.Room == "none":
		return safety.CannotWrite
	case n.AppliedIndex == nil:
		return safety.Silent
	case n.Damage != "" || n.OtherHistory != "" || n.Outdated != "":
		return safety.NoRegistry
	}
	return safety.NoFault
}

func (n Node) duty() safety.Duty {
	has := func(duty string) bool {
		return slices.ContainsFunc(n.Stores, func(s Store) bool { return s.Duty == duty })
	}
	switch {
	case len(n.Stores) == 0 || has("in"):
		return safety.InService
	case has("draining"):
		return safety.Draining
	}
	return safety.GivenUp
}

// DriveFacts describes the drives of the nodes for package safety. The unresponsive ones have just failed a test.
func DriveFacts(nodes []Node, unresponsive []layout.DriveID) map[layout.DriveID]safety.Drive {
	drives := map[layout.DriveID]safety.Drive{}
	for _, n := range nodes {
		unhealed, ofLostParts := 0, 0
		if n.Heal != nil {
			unhealed = n.Heal.Left
		}
		for _, s := range n.Stores {
			ofLostParts += s.Lost.Total
		}
		for _, s := range n.Stores {
			drives[s.ID] = safety.Drive{
				ID: s.ID, Node: n.ID, NodeName: n.Name, Path: cmp.Or(s.Dir, s.ID.String()),
				Offline: s.State != StoreUp && s.State != StoreFenced, Fenced: s.State == StoreFenced, Dead: s.Duty == "dead",
				Unresponsive: slices.Contains(unresponsive, s.ID),
				Unproven: unhealed > ofLostParts || s.AwaitsCheck() || s.DamagedChunks > s.Lost.Damaged ||
					s.Incomplete() && s.MissingChunks > s.Lost.Total,
				HasLostParts:  s.Lost.Total > 0,
				InMaintenance: !n.MaintenanceUntil.IsZero(),
			}
		}
	}
	return drives
}

// Incomplete reports whether the drive lacks chunks of a slot that it holds, or that is moving away from it.
func (s Store) Incomplete() bool { return s.LacksChunks() || s.MissingChunks > 0 && s.Leaving > 0 }

// SetVoters fills in Voters, CannotVote and, if Copies is set, FailedCopies.
func (s *Status) SetVoters(members safety.Members) {
	s.Voters = []NodeRef{}
	for _, m := range members {
		ref := NodeRef{ID: m.ID, Name: m.Name}
		if m.Voter {
			s.Voters = append(s.Voters, ref)
		}
		switch {
		case m.Works():
		case m.Voter:
			s.CannotVote = append(s.CannotVote, ref)
		case slices.Contains(s.Copies, ref):
			s.FailedCopies = append(s.FailedCopies, ref)
		}
	}
}

// Voting describes the voters for package safety.
func (s *Status) Voting() safety.Members {
	members := make(safety.Members, len(s.Voters))
	for i, n := range s.Voters {
		members[i] = safety.Member{ID: n.ID, Name: n.Name, Voter: true, LowSpace: slices.Contains(s.Tight, n)}
		members[i].Online = !slices.Contains(s.CannotVote, n)
	}
	return members
}

// Quorum counts the voters.
func (s *Status) Quorum() safety.Quorum { return s.Voting().Quorum() }
