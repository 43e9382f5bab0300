package view

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Successors maps each former identity to the node that has taken its name. See node/cluster/former/DESIGN.md.
func (tr *Tracker) Successors(t metadata.Topology) map[layout.NodeID]layout.NodeID {
	return succession{
		Topology: t,
		servers:  tr.cfg.Registry.Status().Servers,
		online: func(id layout.NodeID) bool {
			_, online := tr.cfg.Gossip.Member(id)
			return online || id == tr.cfg.Self
		},
		ranTogether: func(a, b layout.NodeID) bool {
			_, seen := tr.together.Load([2]layout.NodeID{a, b})
			return seen
		},
	}.successors()
}

// FormerMembers returns the former identities that are still members of the registry.
func (tr *Tracker) FormerMembers() (former []layout.NodeID) {
	t, _ := tr.cfg.Registry.LocalTopology()
	successors := tr.Successors(t)
	for _, server := range tr.cfg.Registry.Status().Servers {
		if !successors[server.Node].IsZero() {
			former = append(former, server.Node)
		}
	}
	return former
}

// noteNamesakes remembers the nodes that are online with the same name at different addresses.
func (tr *Tracker) noteNamesakes(t metadata.Topology) {
	for _, same := range byName(t) {
		if len(same) == 1 {
			continue
		}
		for _, a := range same {
			for _, b := range same {
				first, firstOnline := tr.cfg.Gossip.Member(a.ID)
				second, secondOnline := tr.cfg.Gossip.Member(b.ID)
				if a.ID != b.ID && firstOnline && secondOnline && first.PeerAddr() != second.PeerAddr() {
					tr.together.Store([2]layout.NodeID{a.ID, b.ID}, true)
				}
			}
		}
	}
}

func byName(t metadata.Topology) map[string][]metadata.Member {
	named := make(map[string][]metadata.Member, len(t.Members))
	for _, m := range t.Members {
		named[m.Name] = append(named[m.Name], m)
	}
	return named
}

// succession holds what decides which of several nodes a name means.
type succession struct {
	metadata.Topology
	servers     []metadata.Server
	online      func(layout.NodeID) bool
	ranTogether func(a, b layout.NodeID) bool
}

func (s succession) successors() map[layout.NodeID]layout.NodeID {
	successors := map[layout.NodeID]layout.NodeID{}
	for _, same := range byName(s.Topology) {
		for _, old := range same {
			var best metadata.Member
			for _, next := range same {
				if s.succeeds(next, old) && (best.ID.IsZero() || s.prefers(next, best)) {
					best = next
					successors[old.ID] = next.ID
				}
			}
		}
	}
	return successors
}

func (s succession) prefers(a, b metadata.Member) bool {
	if online := s.online(a.ID); online != s.online(b.ID) {
		return online
	}
	return a.Incarnation > b.Incarnation
}

// succeeds reports whether next has taken the place of old, which has the same name.
func (s succession) succeeds(next, old metadata.Member) bool {
	if next.ID == old.ID || s.online(old.ID) || s.ranTogether(old.ID, next.ID) && s.hasDriveIn(old.ID) {
		return false
	}
	startedLater := next.Incarnation > old.Incarnation
	isMember := slices.ContainsFunc(s.servers, func(server metadata.Server) bool { return server.Node == next.ID })
	switch {
	case s.online(next.ID):
		return startedLater || !isMember // a retired identity that returns cannot register its start
	case allDrivesDead(s.Topology, next.ID) && !allDrivesDead(s.Topology, old.ID):
		return false
	}
	return startedLater && (isMember || s.hasDriveIn(next.ID))
}

func (s succession) hasDriveIn(node layout.NodeID) bool {
	return slices.ContainsFunc(s.Stores, func(d metadata.Drive) bool { return d.Node == node && s.DriveState(d.ID).State == metadata.DriveIn })
}
