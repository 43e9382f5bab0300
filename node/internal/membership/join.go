package membership

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/plan"
)

// A new node joins a cluster in two steps. First it asks whether its name is free.
// If there was a node of that name whose data is still needed, the new one is more
// likely that one without its drive: it waits for OutGrace, unless an operator
// gives the old store up, and writes nothing meanwhile. Then it keeps its identity and
// asks to be let in.

// joinOne joins the cluster of the formed members.
func (f *formation) joinOne(ctx context.Context, formed []cluster.Member) error {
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
	var trouble []string
	for _, m := range formed {
		reply, err := f.requestJoin(ctx, m)
		switch {
		case err != nil:
			trouble = append(trouble, fmt.Sprintf("%s: %v", m.Name, err))
		case reply.Accepted:
			f.log.Info("joining the cluster", "cluster", reply.Cluster)
			return f.change(layout.ClusterID{}, func(id *datadir.Identity) { id.Cluster, id.Formed = reply.Cluster, true })
		case f.mustRename(reply):
			return f.rename()
		case !reply.Known.IsZero():
			f.wait("the cluster already has an offline node named %s (ID %s) that holds data: is its drive mounted? Otherwise this node joins as a new node at %s, or as soon as you mark the old drive dead: partctl drive replace",
				f.name, reply.Known, f.knownFrom.Add(f.grace).Format(time.TimeOnly))
			return nil
		default:
			trouble = append(trouble, m.Name+" is starting")
		}
	}
	f.wait("waiting to join cluster %s: %s", formed[0].Cluster, strings.Join(trouble, "; "))
	return nil
}

// requestJoin asks a member to let this node in, if its name is free.
func (f *formation) requestJoin(ctx context.Context, m cluster.Member) (formReply, error) {
	if f.knownFrom.IsZero() || time.Since(f.knownFrom) < f.grace {
		reply, err := f.call(ctx, m.PeerAddr(), formRequest{Kind: formJoin, Node: f.self, Name: f.name, Generation: 1})
		if err == nil && !reply.Known.IsZero() && f.knownFrom.IsZero() {
			f.knownFrom = time.Now()
		}
		if err != nil || !reply.Free || f.mustRename(reply) {
			return reply, err
		}
	}
	// From here on the others may know the node, so it must keep its ID.
	if err := f.change(layout.ClusterID{}, func(*datadir.Identity) {}); err != nil {
		return formReply{}, err
	}
	return f.call(ctx, m.PeerAddr(), formRequest{Kind: formJoin, Node: f.self, New: true, Generation: f.Identity().CurrentGeneration()})
}

// checkName answers whether a new node may have a name.
func (mb *Member) checkName(ctx context.Context, name string, asks layout.NodeID) (formReply, error) {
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
		if m.Name == name && m.ID != asks && !slices.Contains(members.Removed, m.ID) && missed(t, slots, m.ID) {
			return formReply{Known: m.ID}, nil
		}
	}
	return formReply{Free: true, Taken: nameTaken(t, name, asks)}, nil
}

// missed reports whether a store of a node is in use, or has what others still need.
func missed(t metadata.Topology, slots map[layout.StoreID]plan.SlotCount, node layout.NodeID) bool {
	return slices.ContainsFunc(t.Stores, func(s metadata.Store) bool {
		if s.Node != node {
			return false
		}
		state, count := t.Duty(s.ID).State, slots[s.ID]
		return state < metadata.DutyOut || state == metadata.DutyOut && count.Held+count.Leaving > 0
	})
}
