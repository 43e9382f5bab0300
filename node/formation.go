package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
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
	self      layout.NodeID
	name      string
	expect    int           // nodes that found a cluster together; 0: this one joins, and founds none
	seeds     []string      // whom it waits for; without any it is alone unless others call
	secluded  bool          // nobody else has the cluster secret, for this node made it
	hostNamed bool          // name is the host name by default, and so provisional; see name.go
	before    string        // who was in the directory before, for people; "" if nobody was
	grace     time.Duration // how long a node of the same name may be away
	gossip    gossip
	save      func(datadir.Identity) error
	call      func(ctx context.Context, addr string, req formRequest) (formReply, error)
	log       *slog.Logger

	// Of a node that has lost its data directory; see reclaim.go.
	dataDir   string
	drives    []datadir.UsedDrive
	nameIsSet bool // by the setting "name"

	// Of run alone:
	began     time.Time
	turns     int       // since enough nodes are there, without a proposal
	knownFrom time.Time // since when a node of the same name is known to be away

	mu     sync.Mutex
	id     datadir.Identity
	byHand bool // an operator wants the nodes that are there to found a cluster
	waits  wait
}

// gossip is what formation needs of node/cluster.
type gossip interface {
	Members() []cluster.Member
	Changed() <-chan struct{}
}

// formRequest is a question of one node to another about their cluster.
type formRequest struct {
	Kind     formKind           `json:"kind"`
	Node     layout.NodeID      `json:"node"`               // the asking node
	Cluster  layout.ClusterID   `json:"cluster"`            // its proposal, if it asks for a promise
	Released []layout.ClusterID `json:"released,omitempty"` // proposals given up for good

	// Generation is that of the registry that asks to be let in.
	Generation metadata.Generation `json:"generation,omitempty"`
	// ByHand says that an operator wants the proposed cluster.
	ByHand bool `json:"by_hand,omitempty"`
	// Name, if set, asks first whether a new node of that name may join. Older
	// programs let it in at once.
	Name string `json:"name,omitempty"`

	// New says that the asking node has no cluster yet: it is told which this is, and
	// asks to be a member once it can pledge what that takes. Older programs do not
	// say it, and ask for both at once.
	New bool `json:"new,omitempty"`

	// Drives are those whose owner the asking node wants to know.
	Drives []layout.StoreID `json:"drives,omitempty"`

	// Version is what the node that is asked shall pledge, and Raises says that the
	// cluster does not have it yet. Hold is whether it shall hold the version.
	Version metadata.Version `json:"version,omitempty"`
	Raises  bool             `json:"raises,omitempty"`
	Hold    bool             `json:"hold,omitempty"`
}

type formKind string

const (
	formPromise formKind = "promise" // be part of the cluster I propose
	formRelease formKind = "release" // which of your proposals have you given up?
	formJoin    formKind = "join"    // let me into your cluster
	formPledge  formKind = "pledge"  // run no program again that does not know a version
	formHold    formKind = "hold"    // pledge no later version, or do again
	formTwin    formKind = "twin"    // are you the same node as I am?
	formOwners  formKind = "owners"  // which nodes do these drives belong to?
)

// formReply answers a formRequest. When Accepted is false, the other fields
// say what the node belongs to instead.
type formReply struct {
	Accepted bool               `json:"accepted"`
	Cluster  layout.ClusterID   `json:"cluster"`
	Proposer layout.NodeID      `json:"proposer"`
	Formed   bool               `json:"formed"`
	Released []layout.ClusterID `json:"released,omitempty"` // own proposals given up for good
	Removed  bool               `json:"removed,omitempty"`  // the asking node may not join: an operator removed it
	Free     bool               `json:"free,omitempty"`     // nobody misses a node of that name
	Known    layout.NodeID      `json:"known,omitzero"`     // the node of that name, whose data is still needed
	Taken    bool               `json:"taken,omitempty"`    // another node has or had that name
	Twin     *twinReply         `json:"twin,omitempty"`
	Owners   *ownersReply       `json:"owners,omitempty"`
	Because  string             `json:"because,omitempty"` // why a node that is bound to nothing does not promise
}

// formationRound is how often a node without a cluster looks around.
const formationRound = 200 * time.Millisecond

// foreignGrace is how long a starting node that sees only members of another
// cluster waits for one of its own before it refuses to start.
const foreignGrace = 5 * time.Second

// run returns when the node's cluster exists and the node belongs to it.
func (f *formation) run(ctx context.Context) error {
	f.began = time.Now()
	tick := time.NewTicker(formationRound)
	defer tick.Stop()
	for {
		if err := f.step(ctx, f.gossip.Members()); err != nil {
			return err
		}
		if f.identity().Formed {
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

func (f *formation) identity() datadir.Identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.id
}

// cluster is the cluster the node belongs to, zero until it is formed.
func (f *formation) cluster() layout.ClusterID {
	if id := f.identity(); id.Formed {
		return id.Cluster
	}
	return layout.ClusterID{}
}

// set changes the identity, on disk first.
func (f *formation) set(change func(*datadir.Identity)) error {
	next := f.id
	change(&next)
	if err := f.save(next); err != nil {
		return err
	}
	f.id = next
	return nil
}

func (f *formation) step(ctx context.Context, members []cluster.Member) error {
	id := f.identity()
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
	switch twin := f.namesake(members); {
	case len(f.drives) > 0 && len(formed) > 0: // a namesake is probably this node before it failed
		return f.joinOne(ctx, formed)
	case twin != nil && f.hostNamed:
		return f.rename()
	case twin != nil:
		f.wait("node %s already runs at %s with ID %s; give this node a different name", twin.Name, twin.PeerAddr(), twin.ID)
	case len(formed) > 0:
		return f.joinOne(ctx, formed)
	case !f.mayPropose(members) || promised && !f.isByHand():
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
	called := len(f.seeds) == 0 && !f.secluded // others may have this node for their seed
	switch because := f.unwilling(); {
	case f.isByHand():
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

// unwilling says why this node founds no cluster unless an operator says so; "" if it does.
func (f *formation) unwilling() string {
	switch {
	case len(f.drives) > 0 && f.secluded:
		return f.before + ": is its drive mounted? If the cluster has other nodes, rejoin it with \"partd join\", which keeps the drives. To start a new, empty cluster instead, run: partctl cluster bootstrap --yes"
	case f.before != "":
		return f.before + ": is its drive mounted? To start a new, empty cluster instead, run: partctl cluster bootstrap --yes"
	case f.expect == 0:
		return fmt.Sprintf("waiting to join a cluster at %s. To start a new cluster instead, set bootstrap_expect or run: partctl cluster bootstrap", strings.Join(f.seeds, ", "))
	}
	return ""
}

// namesake returns a running node of the same name that was first.
func (f *formation) namesake(members []cluster.Member) *cluster.Member {
	for _, m := range members {
		if f.name != "" && m.Name == f.name && m.ID != f.self && (m.Formed || compareNodes(m.ID, f.self) < 0) {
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
	byHand := f.isByHand()
	req := formRequest{Kind: formPromise, Node: f.self, Cluster: proposal, ByHand: byHand}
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
	if byHand {
		enough = len(members) // none may be about to form another
	}
	if enough == 0 || len(promised) < enough {
		f.wait("bootstrapping a cluster: %d of %d nodes have agreed", len(promised), max(enough, len(members)))
		return nil
	}
	slices.SortFunc(promised, compareNodes)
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

func (r *formRequest) release(proposals ...layout.ClusterID) {
	for _, c := range proposals {
		if !slices.Contains(r.Released, c) {
			r.Released = append(r.Released, c)
		}
	}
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
	case f.id.Cluster.IsZero() && !req.ByHand && f.unwilling() != "":
		return formReply{Because: f.unwilling()}, nil
	case f.id.Cluster.IsZero(),
		slices.Contains(req.Released, f.id.Cluster),
		mine && compareNodes(req.Node, f.self) < 0:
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

// watchForeign returns an error if a node that has just started sees members of
// a successor of its cluster, or members of another cluster and, for
// foreignGrace, none of its own: its directory is of another time, or has been
// put in the wrong place. It returns nil once that is ruled out; what a running
// node sees later is somebody else's mistake.
func (f *formation) watchForeign(ctx context.Context) error {
	tick := time.NewTicker(formationRound)
	defer tick.Stop()
	started, foreignSince := time.Now(), time.Time{}
	for {
		own, foreign := f.countMembers()
		switch {
		case foreign != nil && foreign.Predecessor == f.cluster():
			return fmt.Errorf("%w: this data directory belongs to cluster %s, which was restored as cluster %s (seen on node %s); %s",
				errSucceeded, f.cluster(), foreign.Cluster, foreign.Name, adoptHint(f.cluster(), foreign.Cluster))
		case foreign == nil && time.Since(started) > 3*foreignGrace, own > 0 && time.Since(started) > foreignGrace:
			return nil
		case foreign == nil || own > 0:
			foreignSince = time.Time{}
		case foreignSince.IsZero():
			foreignSince = time.Now()
		case time.Since(foreignSince) > foreignGrace:
			return fmt.Errorf("%w: this data directory belongs to cluster %s, but node %s and the other visible members belong to %s",
				errForeignCluster, f.cluster(), foreign.Name, foreign.Cluster)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// foreignInterval is how often a node looks whether its gossip reaches another cluster.
const foreignInterval = time.Minute

// tellOfForeign logs that members of another cluster are seen. They have no part in
// this one, but somebody may take the two for one.
func (f *formation) tellOfForeign(ctx context.Context) error {
	return every(ctx, foreignInterval, func() error {
		if _, m := f.countMembers(); m != nil {
			f.log.Warn("found a node of another cluster; check the seeds setting in both clusters", "peer", m.Name, "addr", m.PeerAddr(), "its_cluster", m.Cluster, "cluster", f.cluster())
		}
		return nil
	})
}

// countMembers counts the other visible members of the node's own cluster and
// returns one of another cluster, of a successor if there is one.
func (f *formation) countMembers() (own int, foreign *cluster.Member) {
	mine := f.cluster()
	for _, m := range f.gossip.Members() {
		switch {
		case m.ID == f.self || !m.Formed:
		case m.Cluster == mine:
			own++
		case foreign == nil || m.Predecessor == mine:
			foreign = &m
		}
	}
	return own, foreign
}

func adoptHint(from, to layout.ClusterID) string {
	return fmt.Sprintf("run \"partctl registry adopt\" with %s and %s to move this node to the restored cluster", from, to)
}

var (
	errForeignCluster = errors.New("directory belongs to another cluster")
	errSucceeded      = errors.New("cluster was replaced by a restored one")
)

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

func compareNodes(a, b layout.NodeID) int { return strings.Compare(string(a[:]), string(b[:])) }

// update is set for those who do not hold mu.
func (f *formation) update(change func(*datadir.Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.set(change)
}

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
