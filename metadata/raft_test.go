package metadata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/journal"
)

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) != "" {
		os.Exit(m.Run()) // skip the leak check in a child process (see inChild)
	}
	goleak.VerifyTestMain(m)
}

// newUpload opens an upload under a fresh ID.
func newUpload(t testing.TB, r interface {
	CreateUpload(ctx context.Context, u Upload) error
}, bucket, key string) UploadRef {
	t.Helper()
	ref := UploadRef{Bucket: bucket, Key: key, ID: layout.NewUploadID()}
	if err := r.CreateUpload(t.Context(), Upload{UploadRef: ref, Created: time.Unix(1, 0)}); err != nil {
		t.Fatalf("CreateUpload: %v", err)
	}
	return ref
}

func TestEveryNodeAnswersWhatAnyNodeWrote(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, 3, 5} {
		t.Run(fmt.Sprintf("%d nodes", n), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, n, nil)
			if err := c.nodes[0].CreateBucket(t.Context(), Bucket{Name: "b", Owner: "me"}); err != nil {
				t.Fatalf("CreateBucket: %v", err)
			}
			for _, writer := range c.nodes {
				ref := newUpload(t, writer, "b", "key")
				for i, reader := range c.nodes {
					if u, err := reader.Upload(t.Context(), ref); err != nil || u.UploadRef != ref {
						t.Errorf("node %d: Upload(%v) = %v, %v", i, ref, u, err)
					}
				}
				if err := writer.AbortUpload(t.Context(), ref); err != nil {
					t.Errorf("AbortUpload: %v", err)
				}
				for i, reader := range c.nodes {
					if _, err := reader.UploadOpen(t.Context(), ref); i != 0 && err != nil && !errors.Is(err, ErrUploadNotFound) {
						t.Errorf("node %d: UploadOpen of aborted upload = %v", i, err)
					}
					if _, err := reader.Upload(t.Context(), ref); !errors.Is(err, ErrUploadNotFound) {
						t.Errorf("node %d: Upload of aborted upload = %v, want ErrUploadNotFound", i, err)
					}
				}
			}
		})
	}
}

// setUpRegistry creates bucket "b", a node with drives, and placement groups. It returns the node's incarnation,
// which the attempt IDs of parts need.
func setUpRegistry(t testing.TB, r interface {
	CreateBucket(ctx context.Context, b Bucket) error
	StartNode(ctx context.Context, s StartNode) (layout.Incarnation, error)
	CreateGroups(ctx context.Context, scheme layout.Scheme, groups []layout.Group) error
}) (inc layout.Incarnation) {
	t.Helper()
	retryUntilKnown(t, "CreateBucket", ErrBucketExists, func() error {
		return r.CreateBucket(t.Context(), Bucket{Name: "b", Owner: "me"})
	})
	start := testStart(1)
	retryUntilKnown(t, "StartNode", nil, func() (err error) {
		inc, err = r.StartNode(t.Context(), start)
		return err
	})
	retryUntilKnown(t, "CreateGroups", ErrGroupsExist, func() error {
		return r.CreateGroups(t.Context(), testScheme, testGroups())
	})
	return inc
}

// retryUntilKnown repeats call while it returns ErrUnavailable, so that a test's short Config.Timeout does not
// fail its setup. A repeated call may return done, which means that an earlier call took effect.
func retryUntilKnown(t testing.TB, what string, done error, call func() error) {
	t.Helper()
	repeated := false
	testwait.Until(t, what, func() bool {
		err := call()
		switch {
		case errors.Is(err, ErrUnavailable):
			repeated = true
			return false
		case err != nil && !(repeated && done != nil && errors.Is(err, done)):
			t.Fatalf("%s: %v", what, err)
		}
		return true
	})
}

func TestLeaderLossIsAPauseNotAnError(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, nil)
	inc := setUpRegistry(t, c.nodes[0])
	victim := c.leader()
	ref := newUpload(t, c.follower(), "b", "k")
	missing := UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}

	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	var seq, after atomic.Uint64
	for _, n := range c.nodes {
		if n == victim {
			continue
		}
		for w := range 3 {
			work.Go(func() {
				for ctx.Err() == nil {
					s := seq.Add(1)
					p := testPart(layout.PartNumber(s%1000), 1, layout.NewAttemptID(inc, n.Now(), s))
					if err := n.CommitPart(t.Context(), ref, p); err != nil {
						t.Errorf("CommitPart: %v", err)
						return
					}
					if _, err := n.Upload(t.Context(), missing); !errors.Is(err, ErrUploadNotFound) {
						t.Errorf("Upload of unknown ID = %v", err)
						return
					}
					if _, err := n.Upload(t.Context(), ref); err != nil {
						t.Errorf("Upload of open upload = %v (worker %d)", err, w)
						return
					}
					after.Add(1)
				}
			})
		}
	}
	testwait.Until(t, "work before the loss", func() bool { return after.Load() > 50 })
	c.stop(victim)
	c.leader()
	done := after.Load()
	testwait.Until(t, "work after the loss", func() bool { return after.Load() > done+50 || t.Failed() })
	stop()
	work.Wait()
}

func TestCutOffNodeKnowsNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	setUpRegistry(t, c.nodes[0])
	ref := newUpload(t, c.leader(), "b", "k")
	for _, cut := range []*testNode{c.follower(), c.leader()} {
		if _, err := cut.Upload(t.Context(), ref); err != nil {
			t.Fatalf("Upload before the cut: %v", err)
		}
		c.net.isolate(cut.id, cutAll)
		unknown := UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if _, err := cut.Upload(ctx, unknown); !errors.Is(err, ErrUnavailable) {
			t.Errorf("Upload on a node cut off = %v, want ErrUnavailable", err)
		}
		if _, err := cut.UploadOpen(ctx, unknown); !errors.Is(err, ErrUnavailable) {
			t.Errorf("UploadOpen on a node cut off = %v, want ErrUnavailable", err)
		}
		if _, err := cut.BucketPermissions(ctx, "no-such-bucket"); !errors.Is(err, ErrUnavailable) {
			t.Errorf("BucketRights of an unknown bucket on a node cut off = %v, want ErrUnavailable", err)
		}
		if _, err := cut.UploadOpen(ctx, ref); err != nil {
			t.Errorf("UploadOpen of a local upload on a node cut off = %v", err)
		}
		if err := cut.AbortUpload(ctx, unknown); !errors.Is(err, ErrUnavailable) {
			t.Errorf("AbortUpload on a node cut off = %v, want ErrUnavailable", err)
		}
		c.net.isolate(cut.id, cutNothing)
		if _, err := cut.Upload(t.Context(), unknown); !errors.Is(err, ErrUploadNotFound) {
			t.Errorf("Upload after the cut = %v, want ErrUploadNotFound", err)
		}
	}
}

// A deposed leader that has not noticed the new term has stale rows. Only the term requests to the other voters
// keep it from serving them.
func TestDeposedLeaderDoesNotAnswerFromOldRows(t *testing.T) {
	t.Parallel()
	opened := 0
	c := newCluster(t, 3, func(cfg *Config) {
		if opened++; opened == 3 { // this node will be deposed, and must not notice that through a timeout
			cfg.HeartbeatTimeout = 10 * time.Minute
		}
	})
	old := c.nodes[2]
	setUpRegistry(t, c.nodes[1])
	if lead := c.leader(); lead != old {
		transfer := lead.raft.LeadershipTransferToServer(old.self.ID(), old.self.Address())
		if err := lead.await(t.Context(), func() raft.Future { return transfer }); err != nil {
			t.Fatalf("transfer leadership: %v", err)
		}
		c.eventually("the slow leader", func() bool { _, ok := old.leads(); return ok })
	}
	c.net.isolate(old.id, cutRaft)
	ref := newUpload(t, c.leader(old), "b", "k")
	if _, ok := old.leads(); !ok {
		t.Fatal("the deposed leader has noticed; the test shows nothing")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := old.Upload(ctx, ref); !errors.Is(err, ErrUnavailable) {
		t.Errorf("Upload on the deposed leader = %v, want ErrUnavailable", err)
	}
	c.net.isolate(old.id, cutNothing)
	if _, err := old.Upload(t.Context(), ref); err != nil {
		t.Errorf("Upload on the former leader = %v, want the upload", err)
	}
}

// gatedLog is a log whose appends block while its gate is shut.
type gatedLog struct {
	journal.File
	gate *gate
}

type gate struct {
	shut    atomic.Bool
	waiting atomic.Int64
	through chan struct{} // each send lets one append through; closing the channel lets all through
}

func (l gatedLog) StoreLogs(logs []*raft.Log) error {
	if l.gate.shut.Load() {
		l.gate.waiting.Add(1)
		<-l.gate.through
		l.gate.waiting.Add(-1)
	}
	return l.File.StoreLogs(logs)
}

// A new leader has every acknowledged entry in its log, but may not know that the last ones are committed. It must
// serve no reads until it has applied its fence, the empty entry that it proposes after its election.
func TestALeaderBeforeItsFenceAnswersNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in real time, a busy machine causes elections, whose entries stop at the gates too
		w, gates := newWorld(t, 1, 1), map[layout.NodeID]*gate{}
		w.tune = func(cfg *Config) {
			g, open := &gate{through: make(chan struct{})}, cfg.openLog
			gates[cfg.Node] = g
			cfg.TickInterval, cfg.MembersInterval, cfg.SpaceInterval = time.Hour, time.Hour, time.Hour // prevent all other log entries
			cfg.openLog = func(path string, create bool) (journal.File, error) {
				l, err := open(path, create)
				return gatedLog{l, g}, err
			}
		}
		w.form(3)
		defer w.close()
		release := sync.OnceFunc(func() {
			for _, g := range gates {
				close(g.through)
			}
		})
		defer release() // otherwise Close would wait for the blocked append
		ref := acknowledgeAndCrash(w, gates)

		survivors := w.running()
		elected := func(p *process) bool { return p.raft.State() == raft.Leader && gates[p.node.id].waiting.Load() == 1 }
		if !w.within(time.Minute, "leader that commits nothing yet", func() bool { return slices.ContainsFunc(survivors, elected) }) {
			return
		}
		next := survivors[slices.IndexFunc(survivors, elected)]
		if s := next.Status(); s.CommitIndex >= s.LastIndex {
			t.Fatalf("the new leader knows that the upload is committed; the test shows nothing: %+v", s)
		}
		for range 5 {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			if _, err := next.Upload(ctx, ref); !errors.Is(err, ErrUnavailable) {
				t.Errorf("an acknowledged upload, on a leader without a fence: %v, want ErrUnavailable", err)
			}
			cancel()
		}
		release()
		if _, err := next.Upload(t.Context(), ref); err != nil {
			t.Errorf("the upload afterwards: %v", err)
		}
	})
}

// acknowledgeAndCrash creates an upload, and kills the leader. Every follower has the entry, but none has learned that
// it is committed, so it does not matter which one is elected. Their gates stay shut.
func acknowledgeAndCrash(w *world, gates map[layout.NodeID]*gate) UploadRef {
	time.Sleep(10 * time.Second) // until the nodes have registered
	old := w.leaders()[0]
	followers := slices.DeleteFunc(w.running(), func(p *process) bool { return p == old })
	for _, p := range followers {
		gates[p.node.id].shut.Store(true)
	}
	ref := UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}
	created := make(chan error, 1)
	go func() { created <- old.CreateUpload(w.t.Context(), Upload{UploadRef: ref, Created: time.Unix(1, 0)}) }()
	for _, p := range followers {
		if !w.within(time.Second, "entry on its way into the log", func() bool { return gates[p.node.id].waiting.Load() == 1 }) {
			w.t.FailNow()
		}
		w.net.block(direction{old.node.id, p.node.id})
	}
	for _, p := range followers {
		gates[p.node.id].through <- struct{}{}
	}
	if err := <-created; err != nil {
		w.t.Fatalf("CreateUpload: %v", err)
	}
	w.crash(old, 0, 0, 0)
	return ref
}

// TransferLeadership also works while a voter is offline. It chooses a responsive voter, even if more entries were
// sent to the offline one.
func TestLeadershipIsHandedToAVoterThatAnswers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	setUpRegistry(t, c.nodes[0])
	for offline := range c.nodes {
		old := c.leader()
		if c.nodes[offline] == old {
			continue
		}
		c.net.isolate(c.nodes[offline].id, cutAll)
		before, _ := old.leads()
		if err := old.TransferLeadership(t.Context()); err != nil {
			t.Fatalf("with node %d offline: %v", offline, err)
		}
		c.eventually("a leader of a later term", func() bool { // on a busy machine, the old leader may be elected again
			next := c.leader()
			if term, leads := next.leads(); !leads || term <= before {
				return false
			}
			if next == c.nodes[offline] {
				t.Errorf("node %d leads, which is offline", offline)
			}
			return true
		})
		c.net.isolate(c.nodes[offline].id, cutNothing)
		newUpload(t, c.nodes[offline], "b", "k") // wait until the node is back in service
	}
}

func TestNewNodeJoinsBySnapshotAndIsPromoted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 1, 10*time.Millisecond
	})
	first := c.nodes[0]
	setUpRegistry(t, first)
	ref := newUpload(t, first, "b", "k")
	for range 60 {
		newUpload(t, first, "b", "other")
	}
	testwait.Until(t, "a snapshot", func() bool { return first.Status().SnapshotIndex > 20 })
	second, third := c.add(), c.add()

	// A new node has no rows yet, and must not report an upload as not found.
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := second.UploadOpen(short, ref); !errors.Is(err, ErrUnavailable) {
		t.Errorf("UploadOpen on a node that is no member = %v, want ErrUnavailable", err)
	}
	for _, n := range []*testNode{second, third} {
		for range 2 { // AddMember is idempotent
			if err := first.AddMember(t.Context(), n.id, 1); err != nil {
				t.Fatalf("AddMember: %v", err)
			}
		}
		if _, err := n.UploadOpen(t.Context(), ref); err != nil {
			t.Errorf("UploadOpen on a new member = %v", err)
		}
	}
	testwait.Until(t, "three voters", func() bool {
		return countVoters(first.servers()) == 3
	})
	fourth := c.add()
	if err := c.follower().AddMember(t.Context(), fourth.id, 1); err != nil {
		t.Fatalf("AddMember through a follower: %v", err)
	}
	if _, err := fourth.Upload(t.Context(), UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}); !errors.Is(err, ErrUploadNotFound) {
		t.Errorf("unknown upload on a non-voter = %v", err)
	}
	if n := countVoters(c.leader().servers()); n != 3 {
		t.Errorf("%d voters of four members, want 3", n)
	}
	fifth := c.add()
	if err := fourth.AddMember(t.Context(), fifth.id, 1); err != nil {
		t.Fatalf("AddMember through a non-voter: %v", err)
	}
	testwait.Until(t, "five voters", func() bool { return countVoters(c.leader().servers()) == 5 })
	if err := c.change(fourth, MembersChange{Verb: MembersPromote, Node: layout.NewNodeID()}); !errors.Is(err, ErrInvalid) {
		t.Errorf("promote a stranger = %v, want ErrInvalid", err)
	}
	if err := c.change(fourth, MembersChange{Verb: MembersRemove, Node: fifth.id}); err != nil {
		t.Errorf("remove: %v", err)
	}
	c.settled()
	c.sameState()
}

// sameState waits until every running member has the same rows as the leader.
func (c *cluster) sameState() {
	c.t.Helper()
	lead := c.leader()
	for i, n := range c.nodes {
		member := slices.ContainsFunc(lead.servers(), func(s raft.Server) bool { return s.ID == n.self.ID() })
		if !c.running[n.id] || !member {
			continue
		}
		c.eventually(fmt.Sprintf("state of node %d", i), func() bool { return hashOf(c.t, n) == hashOf(c.t, lead) })
	}
}

func hashOf(t testing.TB, n *testNode) (h [32]byte) {
	t.Helper()
	err := n.view(func(rows pebble.Reader) (err error) {
		h, _, err = verify.Audit(rows, func(time.Duration) error { return nil })
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// After a power loss, Pebble may have lost any or all of its unsynced rows. They are restored from the snapshot
// and the log.
func TestRowsBehindTheSnapshotAreRestored(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 10, 1, 10*time.Millisecond
	})
	n := c.nodes[0]
	setUpRegistry(t, n)
	ref := newUpload(t, n, "b", "k")
	testwait.Until(t, "a snapshot", func() bool {
		newUpload(t, n, "b", "more")
		return n.Status().SnapshotIndex > 10
	})
	c.stop(n)
	if err := os.RemoveAll(filepath.Join(n.dir, "state")); err != nil {
		t.Fatal(err)
	}
	// Create the leftovers of an interrupted restore and an interrupted snapshot.
	for _, leftover := range []string{"state/building", "snapshots/partial-000000ff"} {
		if err := os.MkdirAll(filepath.Join(n.dir, leftover), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	c.start(n)
	if _, err := n.Upload(t.Context(), ref); err != nil {
		t.Errorf("Upload after the loss = %v", err)
	}
	for _, leftover := range []string{"state/building", "snapshots/partial-000000ff"} {
		if _, err := os.Stat(filepath.Join(n.dir, leftover)); !os.IsNotExist(err) {
			t.Errorf("%s was not swept: %v", leftover, err)
		}
	}
}

func TestIdleConfigurationEntriesDoNotBlockReads(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.MembersInterval = time.Hour })
	n := c.nodes[0]
	setUpRegistry(t, n)
	offline := layout.NewNodeID()
	if err := n.AddMember(t.Context(), offline, 1); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Bucket(t.Context(), "b"); err != nil {
		t.Errorf("read on top of a configuration entry = %v", err)
	}
	c.stop(n)
	c.start(n) // the log now ends with Raft's no-op and the new leader's empty entry
	if _, err := n.Bucket(t.Context(), "b"); err != nil {
		t.Errorf("read on top of a new term = %v", err)
	}
}

func TestUnreadableEntryTakesTheNodeOutOfService(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.Timeout = time.Second })
	n := c.nodes[0]
	c.leader()
	setUpRegistry(t, n)
	// Append a command in a format that only a newer release would write.
	n.raft.Apply(txn.EncodeBatch(txn.CommandBatch{Commands: [][]byte{{200, 1}}}), time.Second)
	if err := n.Run(t.Context()); !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), "command version 200") {
		t.Errorf("Run = %v, want the reason", err)
	}
	if _, err := n.Bucket(t.Context(), "b"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("Bucket on a node out of service = %v, want ErrUnavailable", err)
	}
	if n.Status().Failed == nil {
		t.Error("Status does not say so")
	}
}

func TestRegistryTimeSurvivesLeaders(t *testing.T) {
	t.Parallel()
	var elapsed atomic.Int64 // the monotonic clock of all nodes
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.TickInterval = 20 * time.Millisecond
		cfg.elapsed = func() time.Duration { return time.Duration(elapsed.Load()) }
	})
	c.leader()
	elapsed.Add(int64(time.Hour))
	hour := layout.RegistryTime(time.Hour.Milliseconds())
	for _, n := range c.nodes {
		c.eventually("an hour", func() bool { return n.Now() == hour })
	}
	old := c.leader()
	c.stop(old)
	elapsed.Add(int64(time.Hour)) // this hour does not count if no node is the leader
	next := c.leader(old)
	base := next.Now()
	elapsed.Add(int64(time.Hour))
	c.eventually("another hour", func() bool { return next.Now() >= base+hour })
}

func TestTopologyIsAnnounced(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	n := c.follower()
	top, version := n.LocalTopology()
	if len(top.Members) != 0 || top.Cluster != c.id {
		t.Errorf("LocalTopology of an empty registry = %+v", top)
	}
	changed := n.TopologyChanged(version)
	setUpRegistry(t, c.nodes[0])
	<-changed
	if got, err := n.Topology(t.Context()); err != nil || len(got.Stores) != 6 || len(got.Groups) != 2 || got.Scheme().Data != 4 {
		t.Errorf("Topology = %+v, %v", got, err)
	}
	if local, now := n.LocalTopology(); now == version || len(local.Groups) != 2 {
		t.Errorf("LocalTopology after Topology = version %d, %+v", now, local)
	}
	select {
	case <-n.TopologyChanged(version):
	default:
		t.Error("TopologyChanged of an old version is not closed")
	}
}

func TestStrayMessagesAreRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.leader()
	good := request{kind: messageTerm, cluster: c.id, to: n.self, number: 4}
	for name, change := range map[string]func(*request){
		"another cluster":    func(q *request) { q.cluster = layout.NewClusterID() },
		"another node":       func(q *request) { q.to.Node = layout.NewNodeID() },
		"another generation": func(q *request) { q.to.Generation++ },
		"another kind":       func(q *request) { q.kind = messageReadIndex },
	} {
		q := good
		change(&q)
		b, err := codec.Encode(q.code)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.HandleTerm(t.Context(), b); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v, want ErrInvalid", name, err)
		}
	}
	b, err := codec.Encode(good.code)
	if err != nil {
		t.Fatal(err)
	}
	var a response
	if b, err = n.HandleTerm(t.Context(), b); err != nil || codec.Decode(b, a.code) != nil || a.from != n.self || a.number != 4 || a.term == 0 {
		t.Errorf("HandleTerm = %+v, %v", a, err)
	}
	bad := request{kind: messagePropose, cluster: c.id, to: n.self, term: a.term, commands: [][]byte{{1, 99}}}
	if b, err = codec.Encode(bad.code); err != nil {
		t.Fatal(err)
	}
	if _, err := n.HandlePropose(t.Context(), b); !errors.Is(err, ErrInvalid) {
		t.Errorf("HandlePropose of an unknown command = %v, want ErrInvalid", err)
	}
}

// During a bootstrap, Raft stores the term and then the configuration. After a crash between the two writes,
// Bootstrap must still succeed.
func TestBootstrapIsCutShort(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir(), net: newNetwork(), id: layout.NewClusterID(), running: map[layout.NodeID]bool{}}
	t.Cleanup(c.close)
	n := c.add()
	if err := n.journal.Votes.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		t.Fatal(err)
	}
	c.stop(n)
	c.start(n)
	if err := n.Bootstrap([]layout.NodeID{n.id}); err != nil {
		t.Fatal(err)
	}
	c.leader()
}

func TestBootstrapTwice(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.leader()
	if err := n.Bootstrap([]layout.NodeID{n.id}); err != nil {
		t.Errorf("second Bootstrap = %v", err)
	}
	if err := n.Bootstrap([]layout.NodeID{layout.NewNodeID()}); err == nil {
		t.Error("Bootstrap of a bootstrapped node with others succeeded")
	}
}

func countVoters(servers []raft.Server) (n int) {
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}
