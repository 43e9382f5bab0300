package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// formation is the state machine that brings a node into exactly one cluster, regardless of the order of starts,
// restarts and messages. Its durable state is the node's identity, which is stored in node.json.
//
// If gossip shows an existing cluster, a node without a cluster joins it (see join.go). If gossip shows none, the
// node bootstraps a new cluster in any of three cases: the setting bootstrap_expect gives the number of nodes to
// expect, no seeds (addresses of other nodes) are configured, or an operator requests a bootstrap. In all other
// cases it waits. If the node's data directory is empty but shows signs of previous use, the directory's drive may
// not be mounted, so only an operator's request starts a bootstrap.
//
// Once the expected number of nodes is online, one node, normally the one with the lowest ID, proposes a new
// cluster ID. This proposer asks the other nodes to promise to join that cluster. A node saves its promise before
// it responds, and is bound to only one proposal at a time. When the expected number of nodes, including the
// proposer, have promised, the proposer declares the cluster formed (Identity.Formed). No other node can make that
// decision. The proposer then bootstraps Raft, and chooses the initial Raft voters from the nodes that promised.
// Two clusters could therefore form only from two disjoint sets that each have the expected number of nodes.
//
// Nodes with different views of gossip can make competing proposals. The proposer with the higher ID then durably
// withdraws its proposal, and promises to join the competing one. A proposer also withdraws if it sees an existing
// cluster. A withdrawal releases the nodes that had promised to join the withdrawn proposal. Nothing else, not
// even a timeout, releases a node from its promise, because a proposer that does not respond may already have
// formed its cluster.
type formation struct {
	*identityStore // the node's identity; identityStore.mu also guards the fields `manual` and `waiting` below

	self   layout.NodeID
	name   string
	expect int      // how many nodes bootstrap together; 0 if this node only joins
	seeds  []string // the configured addresses of other nodes
	// true if this node generated the secret with which nodes authenticate each other, so that no other node has
	// it
	privateSecret bool
	// true if the node's name was derived from the host name; such a node renames itself if another node has the
	// same name (see nodename.go)
	hostNamed bool
	// if the data directory is empty but there are signs that a node has used it before, a message that describes
	// those signs; otherwise ""
	previousUse string
	grace       time.Duration // how long to delay joining while an offline member has this node's name; see join.go
	ownGrace    bool          // grace overrides the cluster's value
	gossip      memberList
	call        func(ctx context.Context, addr string, req formRequest) (formReply, error)
	log         *slog.Logger
	secrets     []secretDigest // see restoredjoin.go
	// returns the seeds that gossip does not show; nil unless the node must reach all before it proposes a cluster
	unreached func(context.Context) ([]string, error)

	// These fields let a node that has lost its data directory recover its identity from its drives; see
	// lostdatadir.go. The field `drives` is set only if the node starts without a cluster, and lists its drives
	// that already hold data.
	dataDir   string
	drives    []datadir.UsedDrive
	nameIsSet bool // the node's name comes from the "name" setting

	// Only the goroutine that calls run uses these fields.
	began             time.Time
	readyRounds       int       // the number of rounds so far in which this node was ready to propose a cluster; see turnRounds
	nameConflictSince time.Time // when a member first replied that an offline node has this node's name; zero if none has

	manual  bool // an operator has requested a bootstrap with the nodes that are online
	waiting wait
}

// memberList is the part of gossip.Cluster that formation uses. Members returns the online nodes, including this
// node, sorted by ID.
type memberList interface {
	Members() []gossip.Member
	Changed() <-chan struct{}
}

// formationRound is the longest pause between two calls to step. Each call is one round.
const formationRound = 200 * time.Millisecond

// run calls step until the node belongs to a formed cluster, a step fails, or ctx ends.
func (f *formation) run(ctx context.Context) error {
	f.began = time.Now()
	tick := time.NewTicker(formationRound)
	defer tick.Stop()
	for {
		if err := f.step(ctx, f.gossip.Members()); err != nil {
			return err
		}
		if f.Identity().Formed {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-f.gossip.Changed():
		case <-tick.C:
		}
	}
}

// step runs one round of the state machine. members are the nodes that gossip shows as online.
func (f *formation) step(ctx context.Context, members []gossip.Member) error {
	id := f.Identity()
	switch {
	case id.Formed:
		return nil
	case id.Cluster.IsZero():
		return f.findCluster(ctx, withoutReplaced(members))
	case id.Proposer == f.self:
		return f.collectPromises(ctx, id.Cluster, members)
	default:
		return f.awaitFormed(ctx, id, members)
	}
}

// findCluster is the step for a node that has made no promise. It joins an existing cluster, proposes a new
// cluster, or waits.
func (f *formation) findCluster(ctx context.Context, members []gossip.Member) error {
	var formed []gossip.Member
	promised := false
	for _, m := range members {
		promised = promised || !m.Cluster.IsZero()
		if m.Formed {
			formed = append(formed, m)
		}
	}
	switch namesake := f.sameName(members); {
	// A node that has drives with existing data has probably lost its data directory, and tries to recover its
	// identity. It does so even if gossip shows a running node of the same name, because that gossip entry is
	// probably left over from this node's previous run.
	case len(f.drives) > 0 && len(formed) > 0:
		return f.joinOne(ctx, formed)
	case namesake != nil && f.hostNamed:
		return f.rename()
	case namesake != nil:
		f.wait("node %s already runs at %s with ID %s; %w", namesake.Name, namesake.PeerAddr(), namesake.ID, admin.ErrNameTaken)
	case len(formed) > 0:
		return f.joinOne(ctx, formed)
	case !f.mayPropose(members) || promised && !f.isManual():
	case !f.isManual() && f.awaitsSeeds(ctx):
	default:
		f.log.Info("proposing a new cluster", "nodes", len(members))
		return f.change(layout.ClusterID{}, func(id *datadir.Identity) { id.Cluster, id.Proposer = layout.NewRestrictedClusterID(), f.self })
	}
	return nil
}

// These delays apply before a node proposes a cluster. They make competing proposals less likely, but are not
// needed for safety.
const (
	// seedlessDelay is how long a node without seeds waits to be contacted by other nodes, which may list it as
	// their seed. Those nodes try to contact it every two seconds.
	seedlessDelay = 2500 * time.Millisecond
	// turnRounds gives the nodes with lower IDs the first chance to propose. A node waits this many rounds for
	// each online node with a lower ID. It does not wait indefinitely, because those nodes may never propose a
	// cluster.
	turnRounds = 10
)

// mayPropose reports whether this node should now propose a new cluster. The argument `members` lists the online
// nodes.
func (f *formation) mayPropose(members []gossip.Member) bool {
	mayBeSeed := len(f.seeds) == 0 && !f.privateSecret
	switch because := f.whyNotBootstrap(); {
	case f.isManual():
		return true
	case because != "":
		f.wait("%s", because)
		return false
	case len(members) < f.expect:
		f.wait("waiting for %d nodes to bootstrap a cluster; online so far: %s", f.expect, names(members))
		return false
	case mayBeSeed && time.Since(f.began) < seedlessDelay:
		return false
	}
	f.readyRounds++
	lowerIDs := slices.IndexFunc(members, func(m gossip.Member) bool { return m.ID == f.self })
	return f.readyRounds > lowerIDs*turnRounds
}

// awaitsSeeds reports whether a running node that this one has not reached may already have a cluster.
func (f *formation) awaitsSeeds(ctx context.Context) bool {
	if f.unreached == nil {
		return false
	}
	switch missing, err := f.unreached(ctx); {
	case err != nil:
		f.wait("cannot find out whether other nodes are running: %v", err)
	case len(missing) > 0:
		f.wait("waiting to reach all running nodes, which may already have a cluster; check the network and cluster_secret")
	default:
		return false
	}
	return true
}

// whyNotBootstrap returns the reason why this node takes part in a bootstrap only at an operator's request. It
// returns "" if the node may bootstrap automatically.
func (f *formation) whyNotBootstrap() string {
	switch {
	case len(f.drives) > 0 && f.privateSecret:
		return f.previousUse + ": is its drive mounted? " + ifDiskReplaced +
			"If the cluster has other nodes, \"partd join\" also rejoins it and keeps the drives. " +
			"To start a new, empty cluster instead, run: partctl cluster bootstrap --yes"
	case f.previousUse != "" && len(f.seeds) > 0:
		return fmt.Sprintf("%s: is its drive mounted? "+ifDiskReplaced+
			"Waiting to rejoin the cluster at %s. Only if that cluster no longer exists, "+
			"start a new, empty one with: partctl cluster bootstrap --yes", f.previousUse, strings.Join(f.seeds, ", "))
	case f.previousUse != "":
		return f.previousUse + ": is its drive mounted? " + ifDiskReplaced +
			"To start a new, empty cluster instead, run: partctl cluster bootstrap --yes"
	case f.expect == 0:
		return fmt.Sprintf("waiting to join a cluster at %s. To start a new cluster instead, set bootstrap_expect or run: partctl cluster bootstrap", strings.Join(f.seeds, ", "))
	}
	return ""
}

// sameName returns another running node that has this node's name and has the right to keep that name. The other
// node has that right if it already belongs to a cluster or has a lower ID. sameName returns nil if there is no
// such node.
func (f *formation) sameName(members []gossip.Member) *gossip.Member {
	for _, m := range members {
		if f.name != "" && m.Name == f.name && m.ID != f.self && (m.Formed || CompareNodes(m.ID, f.self) < 0) {
			return &m
		}
	}
	return nil
}

func names(members []gossip.Member) string {
	var all []string
	for _, m := range members {
		all = append(all, m.Name)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// collectPromises is the step for a proposer. It asks every online node for a promise, and forms the cluster when
// enough nodes have promised. It withdraws the proposal if it sees an existing cluster.
func (f *formation) collectPromises(ctx context.Context, proposal layout.ClusterID, members []gossip.Member) error {
	manual := f.isManual()
	req := formRequest{Kind: formPromise, Node: f.self, Cluster: proposal, ByHand: manual}
	promised := []layout.NodeID{f.self}
	for _, m := range members {
		switch {
		case m.ID == f.self:
			continue
		case m.Formed:
			f.log.Info("found an existing cluster; withdrawing the proposal for a new one", "cluster", m.Cluster)
			return f.change(proposal, func(id *datadir.Identity) {
				id.Release()
				id.Cluster, id.Proposer = layout.ClusterID{}, layout.NodeID{}
			})
		}
		if f.ask(ctx, m, &req, members) {
			promised = append(promised, m.ID)
		}
	}
	enough := f.expect
	if manual {
		enough = len(members) // require every online node, because a node that has not promised might form another cluster
	}
	if enough == 0 || len(promised) < enough {
		f.wait("bootstrapping a cluster: %d of %d nodes have agreed", len(promised), max(enough, len(members)))
		return nil
	}
	slices.SortFunc(promised, CompareNodes)
	f.log.Info("bootstrapping a new, empty cluster", "cluster", proposal, "nodes", len(promised))
	return f.change(proposal, func(id *datadir.Identity) { id.Formed, id.Promised = true, promised })
}

// ask requests a promise from the node m, and reports whether m gave it. If m is bound to a competing proposal,
// ask sends the same request to the node that made the competing proposal. If that node withdraws its proposal,
// ask adds the proposal to req.Released, the list of withdrawn proposals, and asks m once more.
func (f *formation) ask(ctx context.Context, m gossip.Member, req *formRequest, members []gossip.Member) bool {
	for range 2 {
		reply, err := f.call(ctx, m.PeerAddr(), *req)
		if err != nil {
			f.log.Debug("cannot ask a node to join the bootstrap", "peer", m.ID, "err", err)
			return false
		}
		if reply.Accepted {
			req.release(reply.Released...)
			return true
		}
		i := slices.IndexFunc(members, func(o gossip.Member) bool { return o.ID == reply.Proposer })
		if reply.Because != "" {
			f.log.Debug("node declined to join the bootstrap", "peer", m.Name, "because", reply.Because)
			return false
		}
		if reply.Formed || i < 0 || reply.Proposer == m.ID {
			f.log.Info("node is already bootstrapping another cluster", "peer", m.ID, "cluster", reply.Cluster, "proposer", reply.Proposer)
			return false
		}
		rival, err := f.call(ctx, members[i].PeerAddr(), *req)
		if err != nil || !rival.Accepted {
			return false
		}
		req.release(rival.Released...)
	}
	return false
}

// awaitFormed is the step for a node that has promised to join another node's proposal. The argument `promised` is
// this node's identity, which records that proposal. awaitFormed checks whether the proposed cluster has formed.
// If the proposer no longer announces the proposed cluster ID in gossip, awaitFormed asks the proposer whether it
// withdrew the proposal, and if so clears the promise.
func (f *formation) awaitFormed(ctx context.Context, promised datadir.Identity, members []gossip.Member) error {
	f.wait("waiting for node %s to finish bootstrapping the cluster", promised.Proposer)
	for _, m := range members {
		switch {
		case m.Formed && m.Cluster == promised.Cluster:
			f.log.Info("cluster formed", "cluster", promised.Cluster)
			return f.change(promised.Cluster, func(id *datadir.Identity) { id.Formed = true })
		case m.ID == promised.Proposer && m.Cluster != promised.Cluster:
			reply, err := f.call(ctx, m.PeerAddr(), formRequest{Kind: formRelease, Node: f.self})
			if err == nil && slices.Contains(reply.Released, promised.Cluster) {
				return f.change(promised.Cluster, func(id *datadir.Identity) {
					id.Cluster, id.Proposer = layout.ClusterID{}, layout.NodeID{}
				})
			}
		}
	}
	return nil
}

// change modifies the node's identity with the given function, and saves the result. The argument `from` is the
// cluster ID that the caller last saw in the identity. Nothing is changed if the cluster has formed, or if the
// identity's cluster ID no longer equals `from`. That ID can change at any time, because formation.promise sets it
// when it handles a request from another node.
func (f *formation) change(from layout.ClusterID, change func(*datadir.Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.id.Cluster != from || f.id.Formed {
		return nil
	}
	return f.set(change)
}

// released handles a formRelease request, in which another node asks which proposals this node has withdrawn.
func (f *formation) released() formReply {
	f.mu.Lock()
	defer f.mu.Unlock()
	return formReply{Released: f.id.Released}
}

// promise handles a formPromise request, in which a proposer asks this node to promise to join its cluster. The
// node accepts in these cases:
//
//   - It has already promised to join that cluster.
//   - It has made no promise, and either it may bootstrap automatically or an operator requested the bootstrap.
//   - It is bound to a proposal that the request lists as withdrawn.
//   - It is itself a proposer, and the requester has a lower ID. It then withdraws its own proposal.
//
// A node whose cluster has formed refuses every other cluster.
func (f *formation) promise(req formRequest) (formReply, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	mine := f.id.Proposer == f.self && !f.id.Formed
	switch {
	case f.id.Cluster == req.Cluster:
	case f.id.Formed:
		return f.refusal(), nil
	case f.id.Cluster.IsZero() && !req.ByHand && f.whyNotBootstrap() != "":
		return formReply{Because: f.whyNotBootstrap()}, nil
	case f.id.Cluster.IsZero(),
		slices.Contains(req.Released, f.id.Cluster),
		mine && CompareNodes(req.Node, f.self) < 0:
		err := f.set(func(id *datadir.Identity) {
			if mine {
				id.Release()
			}
			id.Cluster, id.Proposer = req.Cluster, req.Node
		})
		if err != nil {
			f.log.Error("cannot join a new cluster; check the drive of data_dir", "err", err)
			return formReply{}, err
		}
	default:
		return f.refusal(), nil
	}
	return formReply{Accepted: true, Cluster: req.Cluster, Released: f.id.Released}, nil
}

// refusal returns a reply that names the cluster or proposal to which the node is bound. The caller must hold
// f.mu.
func (f *formation) refusal() formReply {
	return formReply{Cluster: f.id.Cluster, Proposer: f.id.Proposer, Formed: f.id.Formed}
}

// firstVoters returns the initial Raft voters of a new cluster: one voter for 1 or 2 nodes, three for 3 or 4
// nodes, and five for more.
func firstVoters(nodes []layout.NodeID) []layout.NodeID {
	switch n := len(nodes); {
	case n >= 5:
		return nodes[:5]
	case n >= 3:
		return nodes[:3]
	default:
		return nodes[:1]
	}
}

// CompareNodes compares two node IDs bytewise, and returns -1, 0 or +1.
func CompareNodes(a, b layout.NodeID) int { return strings.Compare(string(a[:]), string(b[:])) }

// wait describes what a starting node is waiting for. Agent.WhyStarting reports it.
type wait struct {
	cause error
	since time.Time
	space bool // true if the node already has a cluster, and is waiting for free disk space
}

func (w wait) text() string {
	if w.cause == nil {
		return ""
	}
	return w.cause.Error()
}

// waitLogDelay is how long a node must wait for the same reason before it logs a warning.
const waitLogDelay = 2 * time.Second

// wait records why the node cannot join a cluster yet. It does not block.
func (f *formation) wait(format string, args ...any) {
	reason := fmt.Errorf(format, args...)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waiting.text() != reason.Error() {
		f.waiting = wait{cause: reason, since: time.Now()}
	}
	if time.Since(f.waiting.since) >= waitLogDelay {
		f.log.Warn("this node has not joined a cluster yet", "because", reason.Error())
	}
}
