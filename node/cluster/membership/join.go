package membership

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// A new node joins a cluster in two steps.
//
// First, the node asks a member whether its name is free. If an offline node has that name and holds data that is
// still needed, the "new" node is probably that same node, started while the drive with its data directory is not
// mounted. In that case the new node writes nothing and waits. It continues when the time in the out_grace setting
// has passed, or when an operator marks the offline node's drives dead or runs "partd replace-drive".
//
// Second, the node saves its identity and asks to join. The reply contains the cluster ID. The node enters the
// Raft configuration only later, in Member.Join, when its registry is open.

// joinOne makes one attempt to join an existing cluster. The argument `formed` lists the online nodes that already
// belong to a cluster, and must not be empty. If this node has to wait, joinOne records the reason and returns
// nil.
func (f *formation) joinOne(ctx context.Context, formed []gossip.Member) error {
	for _, m := range formed[1:] {
		if m.Cluster != formed[0].Cluster {
			f.wait("found two clusters, %s (node %s) and %s (node %s); set seeds to nodes of only one of them",
				formed[0].Cluster, formed[0].Name, m.Cluster, m.Name)
			return nil
		}
	}
	if len(f.drives) > 0 {
		return f.reclaim(ctx, formed)
	}
	var problems []string
	for _, m := range formed {
		reply, err := f.requestJoin(ctx, m)
		switch wrong := f.wrongSecrets(reply); {
		case err != nil:
			problems = append(problems, fmt.Sprintf("%s: %v", m.Name, err))
		case len(wrong) > 0:
			f.wait("the restored cluster has other values for %s; set those of node %s, from its settings or secrets.json, and restart",
				strings.Join(wrong, ", "), m.Name)
			return nil
		case reply.Accepted:
			f.log.Info("joining the cluster", "cluster", reply.Cluster)
			return f.change(layout.ClusterID{}, func(id *datadir.Identity) {
				id.Cluster, id.Formed = reply.Cluster, true
				id.Predecessors, id.LeftBehind, id.RestoreHold = reply.Predecessors, reply.LeftBehind, reply.RestoreHold
				id.Held, id.GCPausedUntil = reply.UpgradeHold, reply.GCPausedUntil
			})
		case f.mustRename(reply):
			return f.rename()
		case !reply.Known.IsZero():
			f.wait("the cluster already has an offline node named %s (ID %s) that holds data: is its drive mounted? "+ifDiskReplaced+
				"Otherwise this node joins as a new node at %s, or as soon as you mark the old drive dead: partctl drive replace",
				f.name, reply.Known, f.nameConflictSince.Add(f.grace).Format(time.TimeOnly))
			return nil
		default:
			problems = append(problems, m.Name+" is starting")
		}
	}
	if onNewDisk(f.dataDir) {
		problems = append(problems, `if the other nodes keep reporting no_leader, see "What replace-drive does" in docs/reference/hardware.md`)
	}
	f.wait("waiting to join cluster %s: %s", formed[0].Cluster, strings.Join(problems, "; "))
	return nil
}

// requestJoin performs the two steps that are described above with the member m. If the name check fails, it
// returns the reply to that check. It skips the check once this node has waited for longer than f.grace (the
// out_grace setting) because an offline node has the same name, or if the operator has replaced the disk.
func (f *formation) requestJoin(ctx context.Context, m gossip.Member) (formReply, error) {
	inGrace := f.nameConflictSince.IsZero() || time.Since(f.nameConflictSince) < f.grace
	if inGrace && !onNewDisk(f.dataDir) {
		reply, err := f.call(ctx, m.PeerAddr(), formRequest{Kind: formJoin, Node: f.self, Name: f.name, Generation: 1})
		if err == nil && !reply.Known.IsZero() && f.nameConflictSince.IsZero() {
			f.nameConflictSince = time.Now()
		}
		if err == nil && reply.OutGrace > 0 && !f.ownGrace {
			f.grace = reply.OutGrace
		}
		if err != nil || !reply.Free || f.mustRename(reply) {
			return reply, err
		}
	}
	// After the next request, the other nodes may remember this node's ID, so the ID must survive a restart.
	// Calling f.change with an empty function saves the identity as it is.
	if err := f.change(layout.ClusterID{}, func(*datadir.Identity) {}); err != nil {
		return formReply{}, err
	}
	return f.call(ctx, m.PeerAddr(), formRequest{Kind: formJoin, Node: f.self, New: true, Generation: f.Identity().CurrentGeneration()})
}

// checkName handles the name check of a joining node, whose ID is `requester`. The reply has one of three forms:
//
//   - Known is the ID of another member that has the name and still has a needed drive (see hasNeededDrive).
//   - Free and Taken are both set if another node has or had the name, but that node was removed or has no needed
//     drive.
//   - Only Free is set if the registry lists no other node with the name.
func (mb *Member) checkName(ctx context.Context, name string, requester layout.NodeID) (formReply, error) {
	t, err := mb.registry.Topology(ctx)
	if err != nil {
		return formReply{}, err
	}
	members, err := mb.registry.Members(ctx)
	if err != nil {
		return formReply{}, err
	}
	slots := plan.CountSlots(t)
	for _, m := range t.Members {
		if m.Name == name && m.ID != requester && !slices.Contains(members.Removed, m.ID) && hasNeededDrive(t, slots, m.ID) {
			reply := formReply{Known: m.ID}
			if !mb.cfg.OwnOutGrace {
				reply.OutGrace = mb.cfg.OutGrace.Get()
			}
			return reply, nil
		}
	}
	return formReply{Free: true, Taken: nameTaken(t, name, requester)}, nil
}

// hasNeededDrive reports whether node has a drive that is in service or draining, or a drive that is marked out
// but whose data has not all been moved to other drives.
func hasNeededDrive(t metadata.Topology, slots map[layout.DriveID]plan.SlotCount, node layout.NodeID) bool {
	return slices.ContainsFunc(t.Stores, func(s metadata.Drive) bool {
		if s.Node != node {
			return false
		}
		state, count := t.DriveState(s.ID).State, slots[s.ID]
		return state < metadata.DriveOut || state == metadata.DriveOut && count.Held+count.Leaving > 0
	})
}
