package metadata

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// minVersions holds the durable minimum versions (see MinimumVersions) of the nodes of a simulated cluster. A node may run
// an old release, which supports only Version1 and cannot raise its minimum version.
type minVersions struct {
	w      *world
	before func(layout.NodeID) // if set, is called before a node saves a minimum version

	mu    sync.Mutex
	old   map[layout.NodeID]bool
	given map[layout.NodeID]Version
}

func trackMinVersions(w *world) *minVersions {
	p := &minVersions{w: w, old: map[layout.NodeID]bool{}, given: map[layout.NodeID]Version{}}
	w.tune = func(c *Config) { c.MinimumVersions = nodeMinVersions{p, c.Node} }
	return p
}

// setOld sets whether a node runs the old release. A node that has raised its minimum version cannot be
// downgraded.
func (p *minVersions) setOld(node layout.NodeID, old bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.old[node] = old && p.given[node] == 0
}

func (p *minVersions) of(node layout.NodeID) Version {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(Version1, p.given[node])
}

var errOldRelease = errors.New("a question of unknown kind")

type nodeMinVersions struct {
	*minVersions
	node layout.NodeID
}

func (p nodeMinVersions) Own() Version { return p.of(p.node) }

func (p *minVersions) save(node layout.NodeID, v Version) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.old[node] {
		return errOldRelease
	}
	p.given[node] = max(p.given[node], v)
	return nil
}

func (p nodeMinVersions) Ask(ctx context.Context, node layout.NodeID, v Version) error {
	p.mu.Lock()
	old := p.old[node]
	p.mu.Unlock()
	if old {
		return errOldRelease
	}
	if p.before != nil {
		p.before(node)
	}
	for _, other := range p.w.running() {
		if other.node.id == node {
			return other.RaiseMinimumVersion(ctx, func() error { return p.save(node, v) })
		}
	}
	return p.save(node, v) // the node is not running in this cluster, for example because it is still joining
}

// theLeader waits until there is exactly one ready leader, and returns it.
func (w *world) theLeader() *process {
	w.t.Helper()
	if !w.within(time.Minute, "a leader", func() bool { return len(w.leaders()) == 1 }) {
		w.t.FailNow()
	}
	return w.leaders()[0]
}

func (w *world) allHave(v Version) {
	w.t.Helper()
	for _, p := range w.running() {
		w.within(time.Minute, "version everywhere", func() bool { return p.Version() == v })
	}
}

func TestTheVersionWaitsForTheLastMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		p := trackMinVersions(w)
		w.form(4)
		lead, last := w.theLeader(), w.nodes[3].id // a non-voter must support the version too
		p.setOld(last, true)
		if err := lead.RaiseVersion(t.Context(), Version2); err == nil || lead.Version() != Version1 {
			t.Errorf("with an old member RaiseVersion = %v, version %d", err, lead.Version())
		}
		w.allHave(Version1)

		p.setOld(last, false)
		if err := lead.RaiseVersion(t.Context(), Version2); err != nil {
			t.Errorf("RaiseVersion = %v", err)
		}
		w.allHave(Version2)
		for _, n := range w.nodes {
			if got := p.of(n.id); got != Version2 {
				t.Errorf("node %s has minimum version %d", n.id, got)
			}
		}

		old, fresh := layout.NewNodeID(), layout.NewNodeID()
		p.setOld(old, true)
		if err := lead.AddMember(t.Context(), old, 1); !errors.Is(err, ErrInvalid) {
			t.Errorf("AddMember of an old node = %v, want ErrInvalid", err)
		}
		if err := lead.AddMember(t.Context(), fresh, 1); err != nil || p.of(fresh) != Version2 {
			t.Errorf("AddMember of a node that knows it = %v; its minimum version is %d", err, p.of(fresh))
		}

		stays := w.nodes[1]
		w.stop(stays.up())
		w.start(stays)
		w.allHave(Version2)
		w.close()
	})
}

// The leader fails after all members have raised their minimum version, but before it appends the entry that
// raises the cluster version. No later leader may add a node with the old release, because that node could not
// apply the entry.
func TestLeaderFailsAfterMinimumVersionsWereRaised(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		p := trackMinVersions(w)
		w.form(3)
		lead := w.theLeader()
		old := layout.NewNodeID()
		p.setOld(old, true)
		for _, n := range w.nodes {
			if err := (nodeMinVersions{p, lead.node.id}).Ask(t.Context(), n.id, Version2); err != nil {
				t.Fatal(err)
			}
		}
		w.crash(lead, 0, 0, 0)
		next := w.theLeader()
		if next.Version() != Version1 {
			t.Fatalf("version %d without an entry", next.Version())
		}
		if err := next.AddMember(t.Context(), old, 1); !errors.Is(err, ErrInvalid) {
			t.Errorf("AddMember of an old node = %v, want ErrInvalid", err)
		}
		w.start(lead.node)
		w.theLeader()
		if err := next.RaiseVersion(t.Context(), Version2); err != nil {
			t.Errorf("RaiseVersion = %v", err)
		}
		w.allHave(Version2)
		w.close()
	})
}

// A node with the old release joins while the members are being asked to raise their minimum version. The cluster
// version must not rise.
func TestAnOldNodeThatJoinsMeanwhileHoldsTheVersionBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		p := trackMinVersions(w)
		w.form(3)
		lead, old := w.theLeader(), layout.NewNodeID()
		p.setOld(old, true)
		p.before = func(node layout.NodeID) {
			if node == lead.node.id {
				if err := lead.AddMember(t.Context(), old, 1); err != nil {
					t.Errorf("AddMember before any minimum version rose = %v", err)
				}
			}
		}
		if err := lead.RaiseVersion(t.Context(), Version2); !errors.Is(err, ErrMembersChanged) {
			t.Errorf("RaiseVersion = %v, want ErrMembersChanged", err)
		}
		w.allHave(Version1)
		w.close()
	})
}

// A leader that is adding a member has asked that member only for the leader's current minimum version. The leader
// therefore does not raise its own until the member has been added.
func TestMinimumVersionDoesNotRiseWhileAddingAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		p := trackMinVersions(w)
		w.form(1)
		lead := w.theLeader()
		added, err := lead.changeServers(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		saved := make(chan error, 1)
		go func() { saved <- (nodeMinVersions{p, lead.node.id}).Ask(t.Context(), lead.node.id, Version2) }()
		time.Sleep(time.Second)
		if got := p.of(lead.node.id); got != Version1 {
			t.Errorf("the leader raised its minimum version to %d meanwhile", got)
		}
		added()
		if err := <-saved; err != nil || p.of(lead.node.id) != Version2 {
			t.Errorf("Pledge = %v; its minimum version is %d", err, p.of(lead.node.id))
		}
		w.close()
	})
}

// A command that needs a higher cluster version never reaches the log, whether it is proposed on the leader or
// forwarded to it.
func TestNothingNewerThanTheClusterReachesTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(3)
		lead := w.theLeader()
		var members Members
		if err := lead.view(func(rows pebble.Reader) (err error) { members, err = readMembers(rows); return err }); err != nil {
			t.Fatal(err)
		}
		cmd := &catalog.RaiseVersion{To: Version2, Members: members.Version}
		if _, err := lead.propose(t.Context(), cmd); !errors.Is(err, ErrNotYet) {
			t.Errorf("propose = %v, want ErrNotYet", err)
		}
		enc, err := catalog.EncodeCommand(cmd)
		if err != nil {
			t.Fatal(err)
		}
		q := request{kind: messagePropose, cluster: w.id, to: lead.self, term: lead.raft.CurrentTerm(), commands: [][]byte{enc.Command}}
		b, err := codec.Encode(q.code)
		if err != nil {
			t.Fatal(err)
		}
		var a response
		if b, err = lead.HandlePropose(t.Context(), b); err != nil || codec.Decode(b, a.code) != nil {
			t.Fatalf("HandlePropose = %v", err)
		}
		if a.results[0].Code != txn.CodeUnknown || lead.Version() != Version1 {
			t.Errorf("a forwarded command: code %d, version %d", a.results[0].Code, lead.Version())
		}
		w.close()
	})
}

// No member's minimum version is ever below the cluster version, despite network, disk and clock faults, upgrades,
// downgrades, and old nodes that join. Once all members run the new release, the cluster version rises.
func TestTheVersionInVirtualTime(t *testing.T) {
	t.Parallel()
	rng, more := testrand.New(t), testrand.More(t)
	for again := true; again; again = more() {
		seed := rng.Uint64()
		synctest.Test(t, func(t *testing.T) { upgradeThrough(t, seed) })
	}
}

func upgradeThrough(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	w := newWorld(t, seed, 1)
	p := trackMinVersions(w)
	w.form(3 + rng.IntN(3))
	first := slices.Clone(w.nodes) // nodes that later replace a wiped node run the new release
	for _, n := range first {
		p.setOld(n.id, true)
	}
	ctx, calm := context.WithTimeout(t.Context(), 5*time.Minute)
	defer calm()
	var oldJoiners []layout.NodeID
	w.working.Go(func() {
		own := rand.New(rand.NewPCG(seed, 1))
		for ctx.Err() == nil {
			time.Sleep(w.upTo(own, 2*time.Second))
			all := w.running()
			if len(all) == 0 {
				continue
			}
			switch any := all[own.IntN(len(all))]; own.IntN(8) {
			case 0: // an old node joins
				oldJoiners = append(oldJoiners, layout.NewNodeID())
				p.setOld(oldJoiners[len(oldJoiners)-1], true)
				_ = any.AddMember(ctx, oldJoiners[len(oldJoiners)-1], 1) // the node is refused, or is removed later
			case 1:
				p.dismiss(oldJoiners)
			case 2:
				p.setOld(first[own.IntN(len(first))].id, true)
			case 3, 4:
				p.setOld(first[own.IntN(len(first))].id, false)
			default:
				_ = any.RaiseVersion(ctx, Version2) // usually fails, because the node is not the leader or a member runs the old release
			}
			p.check()
		}
	})
	w.injectFaults(ctx, rng)
	w.working.Wait()
	w.awaitRecovery()
	t.Logf("seed %d: version %d when the faults ended, %d old nodes asked to join", seed, w.theLeader().Version(), len(oldJoiners))
	for _, n := range first {
		p.setOld(n.id, false)
	}
	w.within(10*time.Minute, "version that rises", func() bool {
		p.dismiss(oldJoiners)
		err := w.theLeader().RaiseVersion(t.Context(), Version2)
		return err == nil
	})
	w.allHave(Version2)
	p.check()
	w.close()
}

// dismiss removes those of the given nodes that are members.
func (p *minVersions) dismiss(oldJoiners []layout.NodeID) {
	for _, any := range p.w.running() {
		m, err := any.Members(context.Background())
		if err != nil {
			continue
		}
		for _, member := range m.Members {
			if slices.Contains(oldJoiners, member.Node) && member.DesiredRole != DesiredGone {
				_ = change(any, MembersChange{Verb: MembersRemove, Node: member.Node, Force: true}) // on failure, a later call tries again
			}
		}
		return
	}
}

// check fails the test if a member's minimum version is below the cluster version.
func (p *minVersions) check() {
	p.w.t.Helper()
	for _, any := range p.w.running() {
		var m Members
		var v txn.Position
		err := any.view(func(rows pebble.Reader) (err error) {
			if v, err = txn.ReadPosition(rows); err == nil {
				m, err = readMembers(rows)
			}
			return err
		})
		for _, member := range m.Members {
			if has := p.of(member.Node); err == nil && has < v.Version {
				p.w.t.Errorf("seed %d: the cluster has version %d, and its member %s has minimum version %d", p.w.seed, v.Version, member.Node, has)
			}
		}
	}
}
