package upgrade

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/ops/plan"
)

// A node that loses all its drives joins again under its name, but with a new ID. Its former identity stays a member of the
// registry, and can never confirm a new version. An upgrade therefore ignores it, and removes it before the version rises.

// members returns the registry's members, divided into those that take part in an upgrade and the former identities.
func (ra *Raiser) members() (current, former []layout.NodeID) {
	t, _ := ra.cfg.Registry.LocalTopology()
	for _, server := range ra.cfg.Registry.Status().Servers {
		if isFormerIdentity(server, t, ra.isOnline) {
			former = append(former, server.Node)
		} else {
			current = append(current, server.Node)
		}
	}
	return current, former
}

func (ra *Raiser) isOnline(node layout.NodeID) bool {
	_, online := ra.cfg.Gossip.Member(node)
	return online
}

// isFormerIdentity reports whether a server is an offline non-voter that has no data left, and whose name an online node has
// taken. Without such a successor, it may be a node that waits for new drives.
func isFormerIdentity(server metadata.Server, t metadata.Topology, isOnline func(layout.NodeID) bool) bool {
	at := slices.IndexFunc(t.Members, func(m metadata.Member) bool { return m.ID == server.Node })
	if at < 0 || server.Voter || isOnline(server.Node) {
		return false
	}
	isSuccessor := func(m metadata.Member) bool { return m.Name == t.Members[at].Name && isOnline(m.ID) }
	return slices.ContainsFunc(t.Members, isSuccessor) && !hasDriveInUse(t, server.Node)
}

// hasDriveInUse reports whether a node has a drive that is not marked dead, or whose data is not rebuilt yet.
func hasDriveInUse(t metadata.Topology, node layout.NodeID) bool {
	slots := plan.CountSlots(t)
	return slices.ContainsFunc(t.Stores, func(s metadata.Store) bool {
		hasSlots := slots[s.ID].Held+slots[s.ID].Leaving > 0
		return s.Node == node && (hasSlots || t.Duty(s.ID).State != metadata.DutyDead)
	})
}

// removeFormerIdentity starts to remove a former identity from the registry. "partctl member reset" undoes that.
func (ra *Raiser) removeFormerIdentity(ctx context.Context, node layout.NodeID) error {
	members, err := ra.cfg.Registry.Members(ctx)
	if err != nil {
		return err
	}
	ra.cfg.Logger.Info("removing the former identity of a replaced node, so that the cluster version can rise", "peer", node)
	// A cluster of two nodes then goes back from two voters to one, which needs Force. Neither survives a voter's failure.
	change := metadata.MembersChange{Verb: metadata.MembersRemove, Node: node, Version: members.Version, Force: true}
	return ra.cfg.Registry.ChangeMembers(ctx, change)
}
