package metadata

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
)

// PendingVoters returns the members that the leader has yet to promote, because a resync has left the registry with
// too few voters. It uses only this node's copy of the registry. online lists the members that are running.
func (r *Raft) PendingVoters(online []layout.NodeID) ([]layout.NodeID, error) {
	servers := r.Status().Servers
	if !slices.ContainsFunc(servers, func(s Server) bool { return s.Generation > 1 }) {
		return nil, nil
	}
	var applied Members
	err := r.view(func(rows pebble.Reader) (err error) {
		applied, err = readMembers(rows)
		return err
	})
	return pendingVoters(applied.Members, online), err
}

// pendingVoters returns the promotions that add voters once the online members have caught up.
func pendingVoters(members []RaftMember, online []layout.NodeID) (pending []layout.NodeID) {
	var servers []serverState
	for _, m := range members {
		up := slices.Contains(online, m.Node)
		servers = append(servers, serverState{node: m.Node, votes: m.Voter, role: m.DesiredRole, responsive: up, caughtUp: up})
	}
	demoted := 0
	for i, wanted := range wantedVoters(servers, layout.NodeID{}) {
		switch s := servers[i]; {
		case wanted && !s.votes:
			pending = append(pending, s.node)
		case !wanted && s.votes:
			demoted++
		}
	}
	if len(pending) <= demoted {
		return nil
	}
	return pending
}
