package membership

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Two copies of the registry have diverged if each has changes that the other lacks. A node that finds that its
// copy has diverged is quarantined: it stops using that copy until an operator intervenes (see quarantine.go). It
// also keeps reporting the divergence to the other nodes.
//
// The other nodes can then no longer be sure that a record does not exist, because the quarantined copy may have
// that record. They therefore respond with 503 instead of "not found", and do not delete chunks that seem to have
// no record.
//
// The reports are saved in node.json, because the operator stops the quarantined node to resolve the divergence. A node
// that has never heard one still frees no chunks while the other voters know; see holds.Gate.HandleBackups.

// divergedNodes records the other nodes that have reported a diverged registry, each with the generation of its
// diverged copy. A generation is a number that rises each time a node discards its copy of the registry.
type divergedNodes struct {
	saving      sync.Mutex // keeps an older list from overwriting a newer one
	mu          sync.Mutex
	generations map[layout.NodeID]metadata.Generation
	repeated    map[layout.NodeID]bool // the node has reported since this process started
}

func (d *divergedNodes) load(id datadir.Identity) {
	d.generations, d.repeated = map[layout.NodeID]metadata.Generation{}, map[layout.NodeID]bool{}
	for _, c := range id.Diverged {
		if c.Cluster == id.Cluster {
			d.generations[c.Node] = c.Generation
		}
	}
}

func (d *divergedNodes) list(cluster layout.ClusterID) (all []datadir.DivergedCopy) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, node := range slices.SortedFunc(maps.Keys(d.generations), CompareNodes) {
		all = append(all, datadir.DivergedCopy{Cluster: cluster, Node: node, Generation: d.generations[node]})
	}
	return all
}

// add records a report, and returns false if this process has heard it before.
func (d *divergedNodes) add(node layout.NodeID, generation metadata.Generation) (isNew bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	isNew = d.generations[node] != generation || !d.repeated[node]
	d.generations[node], d.repeated[node] = generation, true
	return isNew
}

// withdraw drops a report from before this process started.
func (d *divergedNodes) withdraw(node layout.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.repeated[node] {
		delete(d.generations, node)
	}
}

// divergedInterval is how often a quarantined node repeats its report.
const divergedInterval = time.Second

// divergedNotice is the report that a quarantined node sends to the other nodes.
type divergedNotice struct {
	Generation metadata.Generation `json:"generation"` // the generation of the diverged copy
}

// announceDiverged repeatedly reports to the other members that this node's registry has diverged, until ctx ends.
func (a *Agent) announceDiverged(ctx context.Context) {
	notice := divergedNotice{a.cfg.Dir.Identity().CurrentGeneration()}
	for {
		fanout.Each(a.cfg.Calls.Gossip.Members(), func(_ int, m gossip.Member) {
			if m.ID == a.cfg.Dir.self || m.Cluster != a.cfg.Dir.Cluster() {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
			defer cancel()
			if _, err := calls.Ask[struct{}](ctx, a.cfg.Calls, m.ID, calls.Diverged, notice); err != nil {
				a.cfg.Logger.Debug("cannot report the diverged registry to a node", "peer", m.Name, "err", err)
			}
		})
		if tick.Sleep(ctx, divergedInterval) != nil {
			return
		}
	}
}

// HandleDiverged records and saves another node's report that its registry has diverged.
func (a *Agent) HandleDiverged(_ context.Context, from layout.NodeID, notice divergedNotice) (struct{}, error) {
	if a.diverged.add(from, notice.Generation) {
		a.cfg.Logger.Error("a node's registry has diverged; until you choose which copy to keep, requests for missing objects get 503 and no chunks are deleted", "peer", from)
	}
	a.saveDiverged()
	return struct{}{}, nil
}

// saveDiverged stores the reports if they have changed. KeepDiverged retries after a failure.
func (a *Agent) saveDiverged() {
	a.diverged.saving.Lock()
	defer a.diverged.saving.Unlock()
	saved := a.cfg.Dir.Identity()
	if now := a.diverged.list(saved.Cluster); !slices.Equal(now, saved.Diverged) {
		if err := a.cfg.Dir.Update(func(id *datadir.Identity) { id.Diverged = now }); err != nil {
			a.cfg.Logger.Warn("cannot save which registries have diverged; will retry", "err", err)
		}
	}
}

// Diverged returns an error that wraps metadata.ErrOtherHistory if this node is quarantined, or if another member
// has reported a diverged registry.
//
// The Raft configuration lists each member with its generation. A report expires when the configuration no longer
// lists the reporting node with the reported generation. That happens after an operator discards the diverged copy
// or removes the node.
func (mb *Member) Diverged() error {
	if why := mb.Quarantined(); why != "" {
		return fmt.Errorf("%w: %s", metadata.ErrOtherHistory, why)
	}
	mb.diverged.mu.Lock()
	defer mb.diverged.mu.Unlock()
	if len(mb.diverged.generations) == 0 {
		return nil
	}
	servers := mb.registry.Status().Servers
	for node, generation := range mb.diverged.generations {
		listed := slices.ContainsFunc(servers, func(s metadata.Server) bool { return s.Node == node && s.Generation == generation })
		if listed || len(servers) == 0 { // a node that is still resyncing knows no configuration
			return fmt.Errorf("%w: on node %s", metadata.ErrOtherHistory, node)
		}
		delete(mb.diverged.generations, node)
	}
	return nil
}

// KeepDiverged updates the saved reports until ctx ends. It drops one once its node makes a linearizable read, as it
// does after an operator has put the right data directories back.
func (mb *Member) KeepDiverged(ctx context.Context) error {
	return tick.Every(ctx, divergedInterval, func() error {
		for _, c := range mb.cfg.Dir.Identity().Diverged {
			asking, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
			if _, err := calls.Ask[metadata.Members](asking, mb.cfg.Calls, c.Node, peer.ServiceMembers, struct{}{}); err == nil {
				mb.diverged.withdraw(c.Node)
			}
			cancel()
		}
		_ = mb.Diverged() // drops the reports that have expired
		mb.saveDiverged()
		return nil
	})
}
