package metadata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// restart brings a node back with an empty directory, as the given generation.
func (c *cluster) restart(n *testNode, gen Generation) {
	c.t.Helper()
	n.gen = gen
	n.dir = filepath.Join(c.dir, fmt.Sprintf("%s-%d", n.id, gen))
	if err := os.RemoveAll(n.dir); err != nil {
		c.t.Fatal(err)
	}
	c.start(n)
}

// A voter that has lost its directory cannot cause the loss of an acknowledged write, because it rejoins as a new
// generation, which is a different Raft server. As a control, the test also shows that the write is lost if the
// voter returns as the same generation.
func TestAWipedVoterLosesNothingAcknowledged(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, gen := range []Generation{1, 2} {
		t.Run(fmt.Sprintf("back as generation %d", gen), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, func(cfg *Config) { cfg.Timeout = 2 * time.Second })
			setUpRegistry(t, c.nodes[0])
			a := c.leader()
			var others []*testNode
			for _, n := range c.nodes {
				if n != a {
					others = append(others, n)
				}
			}
			wiped, behind := others[0], others[1]
			c.eventually("equal copies", func() bool { return behind.fsm.applied.load() == a.fsm.applied.load() })
			c.net.isolate(behind.id, cutAll)
			if err := a.CreateBucket(t.Context(), Bucket{Name: "acknowledged", Owner: "me"}); err != nil {
				t.Fatal(err)
			}
			c.stop(a)
			c.stop(wiped)
			n := wiped
			if gen == 1 {
				if err := os.RemoveAll(n.dir); err != nil {
					t.Fatal(err)
				}
			}
			c.restart(n, gen)
			c.net.isolate(behind.id, cutNothing)

			if gen == 1 {
				c.leader() // elected by the empty node and the node that missed the write
				if _, err := behind.Bucket(t.Context(), "acknowledged"); !errors.Is(err, ErrBucketNotFound) {
					t.Errorf("Bucket with a voter that forgot = %v; this half must show the loss", err)
				}
				return
			}
			if err := behind.AddMember(t.Context(), n.id, gen); !errors.Is(err, ErrUnavailable) {
				t.Errorf("AddMember without a quorum = %v, want ErrUnavailable", err)
			}
			if _, err := behind.Bucket(t.Context(), "acknowledged"); !errors.Is(err, ErrUnavailable) {
				t.Errorf("Bucket without a quorum = %v, want ErrUnavailable", err)
			}
			c.start(a)
			c.net.isolate(behind.id, cutNothing) // also reconnect it to the restarted node
			c.eventually("the new generation as a member", func() bool {
				return c.leader().AddMember(t.Context(), n.id, gen) == nil
			})
			c.eventually("what was acknowledged, on all nodes", func() bool {
				for _, n := range c.nodes {
					if _, err := n.Bucket(t.Context(), "acknowledged"); err != nil {
						return false
					}
				}
				return true
			})
		})
	}
}

// AddMember never adds an earlier generation of a member. A later generation replaces the current one, but only
// once the current one has stopped.
func TestAddMemberOfGenerations(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *Config) { cfg.MembersInterval = time.Hour })
	lead := c.leader()
	follower := c.follower()
	node := follower.id
	member := func() (found []raft.Server) {
		for _, s := range lead.servers() {
			if codec.NodeOf(s.ID) == node {
				found = append(found, s)
			}
		}
		return found
	}
	for _, step := range []struct {
		add   Generation
		want  error
		is    Generation
		voter bool
		stop  bool // stop the follower before this step
	}{
		{1, nil, 1, true, false},
		{3, ErrInvalid, 1, true, false}, // the follower is still running, as if a clone of it had asked
		{3, nil, 3, false, true},
		{2, ErrInvalid, 3, false, false},
		{1, ErrInvalid, 3, false, false},
		{0, ErrInvalid, 3, false, false},
		{3, nil, 3, false, false},
	} {
		if step.stop {
			c.stop(follower)
		}
		if err := lead.AddMember(t.Context(), node, step.add); !errors.Is(err, step.want) {
			t.Errorf("AddMember of generation %d = %v, want %v", step.add, err, step.want)
		}
		got := member()
		if len(got) != 1 || got[0].ID != (codec.Server{Node: node, Generation: step.is}).ID() || (got[0].Suffrage == raft.Voter) != step.voter {
			t.Errorf("after generation %d: %v, want generation %d, voter %t", step.add, got, step.is, step.voter)
		}
	}
	if err := lead.AddMember(t.Context(), lead.id, 2); !errors.Is(err, ErrInvalid) {
		t.Errorf("AddMember of the leader's next generation = %v, want ErrInvalid", err)
	}
}

// A response from one generation of a node never counts as a response from another.
func TestAGenerationAnswersForItselfOnly(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *Config) { cfg.MembersInterval, cfg.Timeout = time.Hour, time.Second })
	lead := c.leader()
	other := c.follower()
	third := c.voterExcept(lead, other)
	for _, gen := range []Generation{1, 2} {
		_, err := lead.call(t.Context(), codec.Server{Node: other.id, Generation: gen}, request{kind: messageTerm}, lead.cfg.Peers.Term)
		if (err == nil) != (gen == 1) {
			t.Errorf("question for generation %d answered by generation 1: %v", gen, err)
		}
	}
	liar := func(_ context.Context, _ layout.NodeID, b []byte) ([]byte, error) {
		var q request
		if err := codec.Decode(b, q.code); err != nil {
			return nil, err
		}
		a := response{kind: q.kind, from: codec.Server{Node: other.id, Generation: 2}, number: q.number, term: q.term}
		return codec.Encode(a.code)
	}
	if _, err := lead.call(t.Context(), other.self, request{kind: messageTerm}, liar); !errors.Is(err, codec.ErrMalformed) {
		t.Errorf("answer of another generation = %v, want ErrMalformed", err)
	}
	// The follower's next generation refuses calls and connections that are meant for the previous one.
	c.stop(third)
	c.stop(other)
	c.restart(other, 2)
	if err := lead.confirmTerm(t.Context(), lead.raft.CurrentTerm(), []codec.Server{{Node: other.id, Generation: 1}}, 1); !errors.Is(err, errNoQuorum) {
		t.Errorf("confirmation by the next generation = %v, want errNoQuorum", err)
	}
	if err := lead.CreateBucket(t.Context(), Bucket{Name: "b", Owner: "me"}); !errors.Is(err, ErrUnavailable) {
		t.Errorf("CreateBucket with the next generation in place of a voter = %v, want ErrUnavailable", err)
	}
}
