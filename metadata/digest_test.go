package metadata

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// takeDigest makes all copies hash and compare their rows now.
func (c *cluster) takeDigest() {
	c.t.Helper()
	if _, err := c.leader().propose(c.t.Context(), &catalog.TakeDigest{}); err != nil {
		c.t.Fatalf("propose digest: %v", err)
	}
}

// equalDigests waits until all n members have the same digest. It proposes TakeDigest repeatedly, because a member
// that skips that entry by installing a snapshot has no digest for it.
func (c *cluster) equalDigests(n int) (found Digest) {
	c.t.Helper()
	before := c.leader().Status().Digest.Index
	polls := 0
	c.eventually("equal digests", func() bool {
		if polls++; polls%200 == 1 {
			c.takeDigest()
		}
		found = c.leader().Status().Digest
		if len(found.Other) > 0 {
			c.t.Fatalf("digest of the leader: %+v", found)
		}
		return found.Index > before && found.Equal == n
	})
	return found
}

// Equal rows have equal digests, whether the entries were applied singly or in batches, replayed after a restart,
// or received in a snapshot.
func TestEqualStateHasEqualDigests(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 5, 10*time.Millisecond
	})
	inc := setUpRegistry(t, c.nodes[0])
	ref := newUpload(t, c.nodes[0], "b", "k")
	write := func(n *testNode, from uint64) {
		for s := from; s < from+40; s++ {
			p := testPart(layout.PartNumber(s), 1, layout.NewAttemptID(inc, n.Now(), s))
			if err := n.CommitPart(t.Context(), ref, p); err != nil {
				t.Fatalf("CommitPart: %v", err)
			}
		}
	}
	write(c.nodes[0], 1)
	first := c.equalDigests(3)
	for i, n := range slices.Clone(c.nodes) {
		c.stop(n)
		write(c.leader(n), uint64(100*(i+1)))
		c.start(n)
	}
	c.join()
	second := c.equalDigests(4)
	if first.Sum == second.Sum {
		t.Error("other rows have the same digest")
	}
}

// tamper writes a row directly to Pebble, bypassing the state machine.
func tamper(t *testing.T, n *testNode) {
	t.Helper()
	g, ok := n.state.Acquire()
	if !ok {
		t.Fatal("state is closed")
	}
	defer n.state.Release(g)
	if err := g.DB.Set([]byte("bghost"), []byte("?"), pebble.NoSync); err != nil {
		t.Fatal(err)
	}
}

func TestAlteredRowsAreFoundAndOnlyThatNodeLeaves(t *testing.T) {
	t.Parallel()
	for _, victim := range []string{"leader", "follower", "non-voter"} {
		t.Run(victim, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, nil)
			setUpRegistry(t, c.nodes[0])
			bad := c.leader()
			switch victim {
			case "follower":
				bad = c.follower()
			case "non-voter":
				bad = c.join()
			}
			members := len(c.nodes)
			c.equalDigests(members)
			tamper(t, bad)
			c.takeDigest()
			if err := bad.Run(t.Context()); !errors.Is(err, errDiffers) {
				t.Errorf("Run of the altered node = %v, want errDiffers", err)
			}
			if _, err := bad.Bucket(t.Context(), "ghost"); !errors.Is(err, ErrUnavailable) {
				t.Errorf("look-up on the altered node = %v, want ErrUnavailable", err)
			}
			for i, n := range c.nodes {
				if n == bad {
					continue
				}
				c.eventually("a finding", func() bool {
					d := n.Status().Digest
					return slices.Contains(d.Other, bad.id) && d.Equal == members-1 && d.Asked == members
				})
				if err := n.CreateBucket(t.Context(), Bucket{Name: "after" + n.id.String()}); err != nil {
					t.Errorf("node %d: CreateBucket = %v", i, err)
				}
			}
		})
	}
}

func TestWithoutAMajorityDigestAllCopiesStayInService(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	setUpRegistry(t, c.nodes[0])
	other := c.join()
	c.equalDigests(2)
	tamper(t, other)
	c.takeDigest()
	for i, n := range c.nodes {
		c.eventually("a finding", func() bool { return len(n.Status().Digest.Other) == 1 })
		if _, err := n.Bucket(t.Context(), "b"); err != nil {
			t.Errorf("node %d: look-up = %v", i, err)
		}
		if err := n.failure(); err != nil {
			t.Errorf("node %d left: %v", i, err)
		}
	}
}

func TestTallyWantsAMajorityOfAllMembers(t *testing.T) {
	members := []layout.NodeID{testNodeID(1), testNodeID(2), testNodeID(3), testNodeID(4), testNodeID(5)}
	tests := []struct {
		name  string
		found string // one letter per member for its hash; '.' if the member has not responded
		wrong bool
		equal int
		other int
	}{
		{"all equal", "aaaaa", false, 5, 0},
		{"only this one answered", "a....", false, 1, 0},
		{"one other", "aaaab", false, 4, 1},
		{"this one against all", "abbbb", true, 1, 4},
		{"this one against a bare majority", "aabbb", true, 2, 3},
		{"this one against two, two offline", "abb..", false, 1, 2},
		{"all differ", "abcde", false, 1, 4},
		{"no majority among the others", "abbcc", false, 1, 4},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			found := map[layout.NodeID][32]byte{}
			for i, c := range tc.found {
				if c != '.' {
					found[members[i]] = [32]byte{byte(c)}
				}
			}
			d, wrong := tally(Digest{Sum: [32]byte{'a'}}, found, members, members[0])
			if wrong != tc.wrong || d.Equal != tc.equal || len(d.Other) != tc.other || d.Asked != 5 {
				t.Errorf("tally = %+v, %t", d, wrong)
			}
		})
	}
}

// A digest covers the rows exactly as of its own entry, however Raft groups the entries for ApplyBatch. Replaying
// entries does not change it.
func TestADigestCutsItsBatch(t *testing.T) {
	logs := []*raft.Log{
		logOf(t, 1, bucketCommand("one")),
		logOf(t, 2, bucketCommand("two"), &catalog.TakeDigest{}),
		logOf(t, 3, bucketCommand("three")),
	}
	want := [32]byte{}
	for _, batches := range [][][]*raft.Log{
		{logs[:1], logs[1:2], logs[2:]},
		{logs},
		{logs[:2], logs[1:]},
		{logs[:1], logs},
	} {
		s, err := snapshot.OpenState(Config{Dir: t.TempDir()}.withDefaults().rows(vfs.Default, func(error) {}))
		if err != nil {
			t.Fatal(err)
		}
		f, err := openFSM(t.Context(), s, layout.ClusterID{}, func(err error) { t.Errorf("failed: %v", err) })
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range batches {
			f.ApplyBatch(b)
		}
		d, err := f.digests.compute(context.Background())
		if err != nil || d.Index != 2 {
			t.Fatalf("digest %+v, %v; want index 2", d, err)
		}
		if want == ([32]byte{}) {
			want = d.Sum
		}
		if d.Sum != want {
			t.Errorf("%d batches: digest %x, want %x", len(batches), d.Sum, want)
		}
		if f.applied.load() != 3 {
			t.Errorf("%d batches: applied %d, want 3", len(batches), f.applied.load())
		}
		f.digests.stop()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

func logOf(t testing.TB, index uint64, commands ...txn.Command) *raft.Log {
	t.Helper()
	var p txn.CommandBatch
	for _, cmd := range commands {
		b, err := catalog.EncodeCommand(cmd)
		if err != nil {
			t.Fatal(err)
		}
		p.Commands = append(p.Commands, b.Command)
	}
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: txn.EncodeBatch(p)}
}
