package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
)

// Formation brings a node into exactly one cluster, whatever the order of
// starts, restarts and messages.
//
// A node without a cluster joins one that exists if gossip shows any (join.go). If
// none does, it founds one with others only where somebody wanted that: settings
// say with how many, or name no other node to ask, or an operator says so. Any
// other node waits. So does one whose directory was a node's before: its drive may
// not be mounted.
//
// Once enough nodes are there, one of them, the one with the lowest ID if it can,
// proposes a fresh cluster ID and asks the others to promise. A promise is on disk
// before it is given, and a node promises to one proposal only. The proposer alone
// decides that the cluster exists (Formed), once as many nodes as expected, itself
// included, have promised; only then does it bootstrap Raft, with the first
// voters among them. Two clusters would need two sets of so many
// nodes without a common member.
//
// Two proposers may meet when nodes saw different members. Then the one with
// the higher ID gives up its proposal, on disk, before it promises to the
// lower; and nodes that promised to the one given up are free again. Nobody
// else may free a node: a proposer that is merely silent may have formed its
// cluster.
type formation struct {
	*identityStore // its mutex also guards manual and waits

	self          layout.NodeID
	name          string
	expect        int           // nodes that found a cluster together; 0: this one joins, and founds none
	seeds         []string      // whom it waits for; without any it is alone unless others call
	privateSecret bool          // nobody else has the cluster secret, for this node made it
	hostNamed     bool          // name is the host name by default, and so provisional; see name.go
	before        string        // who was in the directory before, for people; "" if nobody was
	grace         time.Duration // how long a node of the same name may be away
	gossip        gossip
	call          func(ctx context.Context, addr string, req formRequest) (formReply, error)
	log           *slog.Logger

	// Of a node that has lost its data directory; see reclaim.go.
	dataDir   string
	drives    []datadir.UsedDrive
	nameIsSet bool // by the setting "name"

	// Of run alone:
	began     time.Time
	turns     int       // since enough nodes are there, without a proposal
	knownFrom time.Time // since when a node of the same name is known to be away

	manual bool // an operator wants the nodes that are there to found a cluster
	waits  wait
}

// gossip is what formation needs of node/cluster.
type gossip interface {
	Members() []cluster.Member
	Changed() <-chan struct{}
}

// formationRound is how often a node without a cluster looks around.
const formationRound = 200 * time.Millisecond

// run returns when the node's cluster exists and the node belongs to it.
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

func (f *formation) step(ctx context.Context, members []cluster.Member) error {
	id := f.Identity()
	switch {
	case id.Formed:
		return nil
	case id.Cluster.IsZero():
		return f.findCluster(ctx, members)
	case id.Proposer == f.self:
		return f.collectPromises(ctx, id.Cluster, members)
	default:
		return f.awaitFormed(ctx, id, members)
	}
}

// findCluster joins a cluster that exists, or proposes one.
func (f *formation) findCluster(ctx context.Context, members []cluster.Member) error {
	var formed []cluster.Member
	promised := false
	for _, m := range members {
		promised = promised || !m.Cluster.IsZero()
		if m.Formed {
			formed = append(formed, m)
		}
	}
	switch twin := f.sameName(members); {
	case len(f.drives) > 0 && len(formed) > 0: // a sameName is probably this node before it failed
		return f.joinOne(ctx, formed)
	case twin != nil && f.hostNamed:
		return f.rename()
	case twin != nil:
		f.wait("node %s already runs at %s with ID %s; give this node a different name", twin.Name, twin.PeerAddr(), twin.ID)
	case len(formed) > 0:
		return f.joinOne(ctx, formed)
	case !f.mayPropose(members) || promised && !f.isManual():
	default:
		f.log.Info("proposing a new cluster", "nodes", len(members))
		return f.change(layout.ClusterID{}, func(id *datadir.Identity) { id.Cluster, id.Proposer = layout.NewRestrictedClusterID(), f.self })
	}
	return nil
}

// Pauses before a node proposes a cluster. They only keep proposals from crossing.
const (
	// aloneFor is how long a node without seeds listens for others that have it for
	// theirs; they call every two seconds.
	aloneFor = 2500 * time.Millisecond
	// turnRounds is how many rounds a node leaves to each one before it in the order
	// of IDs, which may be one that proposes nothing.
	turnRounds = 10
)

// mayPropose reports whether it is for this node to propose a cluster of members.
func (f *formation) mayPropose(members []cluster.Member) bool {
	called := len(f.seeds) == 0 && !f.privateSecret // others may have this node for their seed
	switch because := f.whyNotBootstrap(); {
	case f.isManual():
		return true
	case because != "":
		f.wait("%s", because)
		return false
	case len(members) < f.expect:
		f.wait("waiting for %d nodes to bootstrap a cluster; online so far: %s", f.expect, names(members))
		return false
	case called && time.Since(f.began) < aloneFor:
		return false
	}
	f.turns++
	before := slices.IndexFunc(members, func(m cluster.Member) bool { return m.ID == f.self })
	return f.turns > before*turnRounds
}

// whyNotBootstrap says why this node founds no cluster unless an operator says so; "" if it does.
func (f *formation) whyNotBootstrap() string {
	switch {
	case len(f.drives) > 0 && f.privateSecret:
		return f.before + ": is its drive mounted? If the cluster has other nodes, rejoin it with \"partd join\", which keeps the drives. To start a new, empty cluster instead, run: partctl cluster bootstrap --yes"
	case f.before != "":
		return f.before + ": is its drive mounted? To start a new, empty cluster instead, run: partctl cluster bootstrap --yes"
	case f.expect == 0:
		return fmt.Sprintf("waiting to join a cluster at %s. To start a new cluster instead, set bootstrap_expect or run: partctl cluster bootstrap", strings.Join(f.seeds, ", "))
	}
	return ""
}

// sameName returns a running node of the same name that was first.
func (f *formation) sameName(members []cluster.Member) *cluster.Member {
	for _, m := range members {
		if f.name != "" && m.Name == f.name && m.ID != f.self && (m.Formed || CompareNodes(m.ID, f.self) < 0) {
			return &m
		}
	}
	return nil
}

func names(members []cluster.Member) string {
	var all []string
	for _, m := range members {
		all = append(all, m.Name)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// collectPromises asks every visible node that is in no cluster, and forms the
// cluster when enough have promised.
func (f *formation) collectPromises(ctx context.Context, proposal layout.ClusterID, members []cluster.Member) error {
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
		enough = len(members) // none may be about to form another
	}
	if enough == 0 || len(promised) < enough {
		f.wait("bootstrapping a cluster: %d of %d nodes have agreed", len(promised), max(enough, len(members)))
		return nil
	}
	slices.SortFunc(promised, CompareNodes)
	f.log.Info("bootstrapping a new, empty cluster", "cluster", proposal, "nodes", len(promised))
	return f.change(proposal, func(id *datadir.Identity) { id.Formed, id.Promised = true, promised })
}

// ask returns whether m promised. A node bound to another proposal points to
// its proposer, which is asked to give it up; then m is asked again.
func (f *formation) ask(ctx context.Context, m cluster.Member, req *formRequest, members []cluster.Member) bool {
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
		i := slices.IndexFunc(members, func(o cluster.Member) bool { return o.ID == reply.Proposer })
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

// awaitFormed waits for the cluster the node promised to be part of. If its
// proposer has moved on, it asks to be released.
func (f *formation) awaitFormed(ctx context.Context, promised datadir.Identity, members []cluster.Member) error {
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

// change changes the identity unless the node is bound elsewhere by now.
func (f *formation) change(from layout.ClusterID, change func(*datadir.Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.id.Cluster != from || f.id.Formed {
		return nil
	}
	return f.set(change)
}

// released answers which proposals of this node are given up.
func (f *formation) released() formReply {
	f.mu.Lock()
	defer f.mu.Unlock()
	return formReply{Released: f.id.Released}
}

// promise answers another node's proposal.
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
			return formReply{}, err
		}
	default:
		return f.refusal(), nil
	}
	return formReply{Accepted: true, Cluster: req.Cluster, Released: f.id.Released}, nil
}

func (f *formation) refusal() formReply {
	return formReply{Cluster: f.id.Cluster, Proposer: f.id.Proposer, Formed: f.id.Formed}
}

// firstVoters are the nodes that vote when the cluster is born: 5, or 3 of up
// to 4 nodes, 1 of up to 2.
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

func CompareNodes(a, b layout.NodeID) int { return strings.Compare(string(a[:]), string(b[:])) }

// wait is what a node without a cluster waits for.
type wait struct {
	text  string
	since time.Time
	space bool // it has a cluster, and waits for free space
}

// waitLasts is how long a wait is not worth a line in the log.
const waitLasts = 2 * time.Second

// wait notes what the node waits for.
func (f *formation) wait(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waits.text != text {
		f.waits = wait{text: text, since: time.Now()}
	}
	if time.Since(f.waits.since) >= waitLasts {
		f.log.Warn("this node has not joined a cluster yet", "because", text)
	}
}
