package status

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
)

// lastSeenPeers is the maximum number of other nodes that LastSeen asks.
const lastSeenPeers = 3

// LastSeen returns, for each offline node, the most recent record of when and at which address that node was seen.
// Every node keeps such records about the other nodes. This node's own records may be missing or old, because this
// node may have been offline, or not yet a member, when the offline node last ran. If any member is offline,
// LastSeen therefore also asks a few online nodes for their records.
func (cl *Cluster) LastSeen(ctx context.Context) map[layout.NodeID]datadir.Peer {
	ask, anyDown := []admin.NodeRef{{ID: cl.cfg.Self}}, len(cl.open.View.FormerMembers()) > 0
	for _, node := range cl.open.View.Nodes() {
		if _, alive := cl.cfg.Calls.Gossip.Member(node.ID); !alive {
			anyDown = true
		} else if node.ID != cl.cfg.Self && len(ask) <= lastSeenPeers {
			ask = append(ask, node)
		}
	}
	if !anyDown {
		ask = ask[:1]
	}
	responses, _ := calls.Question[struct{}, []datadir.Peer]{Service: calls.Offline, Local: cl.cfg.Agent.HandleOffline, Timeout: calls.StatusTimeout}.AskAll(ctx, cl.cfg.Calls, ask, struct{}{})
	latest := map[layout.NodeID]datadir.Peer{}
	for _, p := range slices.Concat(responses...) {
		if other, found := latest[p.Node]; !found || p.Seen.After(other.Seen) {
			if p.Drives == nil {
				p.Drives = other.Drives
			}
			latest[p.Node] = p
		}
	}
	return latest
}

// Locate copies the last known address, last-seen time and drive directories of an offline node into node. The
// argument `last` is that node's entry in the result of LastSeen. Locate does nothing if the node is online.
func Locate(node *admin.Node, last datadir.Peer) {
	if node.Alive {
		return
	}
	node.LastAddress, node.LastSeen = last.Addr, last.Seen
	if last.Drives == nil {
		return
	}
	for _, d := range *last.Drives {
		if i := slices.IndexFunc(node.Stores, func(s admin.Store) bool { return s.ID == d.ID }); i >= 0 {
			node.Stores[i].Dir = d.Dir
		}
	}
}

// Responds reports whether a node answers a call, even if gossip does not show it as alive.
func (cl *Cluster) Responds(ctx context.Context, id layout.NodeID) bool {
	return cl.contact(ctx, id) == admin.ContactRunning
}

// contactOrNamesake is like contact, but also notices a node that has lost its identity with its data directory.
func (cl *Cluster) contactOrNamesake(ctx context.Context, m metadata.Member) admin.Contact {
	contact := cl.contact(ctx, m.ID)
	isNamesake := func(other gossip.Member) bool { return other.Name == m.Name && other.ID != m.ID && !other.Formed }
	if cl.cfg.Installation.Kubernetes && contact != admin.ContactRunning && slices.ContainsFunc(cl.cfg.Calls.Gossip.Members(), isNamesake) {
		return admin.ContactEmptied // only a pod's name is certain to be unique
	}
	return contact
}

// withOtherSecret returns admin.Evidence.OtherSecret. It tries the last addresses of the silent nodes, and the seeds, because
// a pod gets a new address when it restarts.
func (cl *Cluster) withOtherSecret(ctx context.Context, t metadata.Topology) []string {
	silent := cl.silentMembers(t)
	if len(silent) == 0 {
		return nil
	}
	var addrs []string
	seen := cl.LastSeen(ctx)
	for _, id := range silent {
		addrs = append(addrs, seen[id].Addr)
	}
	ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout/3)
	defer cancel()
	refusing := func(addrs []string) []string {
		return fanout.Map(addrs, func(addr string) string {
			if _, err := cl.cfg.Calls.Peers.CallAddr(ctx, addr, calls.Serves, nil); !errors.Is(err, peer.ErrUnauthorized) {
				return ""
			}
			return addr
		})
	}
	var seeds []string
	var asked sync.WaitGroup
	asked.Go(func() { seeds = refusing(cl.cfg.Calls.Gossip.MissingSeedPeers(ctx)) })
	addrs = refusing(slices.DeleteFunc(addrs, isEmpty))
	asked.Wait()
	return slices.Compact(slices.Sorted(slices.Values(slices.DeleteFunc(append(addrs, seeds...), isEmpty))))
}

// silentMembers returns the nodes that gossip does not show as alive, and that the cluster still needs.
func (cl *Cluster) silentMembers(t metadata.Topology) (silent []layout.NodeID) {
	slots := plan.CountSlots(t)
	for _, m := range t.Members {
		if _, alive := cl.cfg.Calls.Gossip.Member(m.ID); alive {
			continue
		}
		var node admin.Node
		for _, s := range t.Stores {
			if s.Node == m.ID {
				node.Stores = append(node.Stores, plan.DescribeDrive(t, s, slots[s.ID], admin.StoreDown))
			}
		}
		if !node.Retired() {
			silent = append(silent, m.ID)
		}
	}
	return silent
}

func isEmpty(s string) bool { return s == "" }

// contact calls a node that gossip does not show as alive, to tell a stopped node from one that is cut off. Most such
// nodes never respond, so it waits less than for others.
func (cl *Cluster) contact(ctx context.Context, id layout.NodeID) admin.Contact {
	if cl.cfg.Calls.Gossip.Stopped(id) {
		return admin.ContactStopped
	}
	ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout/3)
	defer cancel()
	switch _, err := cl.Of(ctx, id); {
	case err == nil:
		return admin.ContactRunning
	case errors.Is(err, peer.ErrNotListening):
		return admin.ContactStopped
	}
	return ""
}
