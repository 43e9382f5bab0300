package metadata

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// survivor opens the copy of a stopped node with OpenSurvivor.
func (c *cluster) survivor(n *testNode) *Survivor {
	c.t.Helper()
	s, err := OpenSurvivor(Config{Dir: n.dir, Node: n.id, Generation: n.gen, Cluster: c.id, Peers: testPeers{c.net, n.id}, LowSpace: 1 << 20})
	if err != nil {
		c.t.Fatalf("OpenSurvivor: %v", err)
	}
	return s
}

// newRestoredCluster returns a cluster with a new ID and no nodes yet.
func (c *cluster) newRestoredCluster() *cluster {
	next := &cluster{t: c.t, dir: c.t.TempDir(), net: newNetwork(), id: layout.NewClusterID(), running: map[layout.NodeID]bool{}}
	c.t.Cleanup(next.close)
	return next
}

// Recover turns a single copy into a working registry. That registry has every entry that reached the copy,
// including log entries that were not applied yet. The copy itself is unchanged.
func TestRecoveredCopyIsACluster(t *testing.T) {
	t.Parallel()
	old := newCluster(t, 3, nil)
	inc := setUpRegistry(t, old.nodes[0])
	ref := newUpload(t, old.nodes[0], "b", "k")
	n := old.nodes[1]
	for i := range 50 {
		if err := n.CommitPart(t.Context(), ref, testPart(layout.PartNumber(i), MinPartSize, layout.NewAttemptID(inc, n.Now(), uint64(i)))); err != nil {
			t.Fatal(err)
		}
	}
	// The other two nodes are a majority, so only a read makes sure that this copy has every part.
	if _, err := n.Parts(t.Context(), ref, -1, 100); err != nil {
		t.Fatal(err)
	}
	late := testPart(50, MinPartSize, layout.NewAttemptID(inc, n.Now(), 50))
	for _, n := range old.nodes {
		old.stop(n)
	}
	appendEntry(t, old.config(n), commitCommand(ref, late))

	s := old.survivor(n)
	report := s.Report()
	if report.Last <= report.Committed || len(report.Members) != 3 || report.Written.IsZero() {
		t.Errorf("Report = %+v, want three members and an entry that is not known to be committed", report)
	}
	c := old.newRestoredCluster()
	restored := &testNode{id: n.id, gen: 2, dir: filepath.Join(c.dir, "registry")}
	made, err := s.Recover(Config{Dir: restored.dir, Node: restored.id, Generation: restored.gen, Cluster: c.id}, func(int) {})
	if err != nil || made.Index != report.Last {
		t.Fatalf("Recover = %+v, %v; want all up to entry %d", made, err, report.Last)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	again := old.survivor(n)
	if !reflect.DeepEqual(again.Report(), report) {
		t.Errorf("the copy has %+v now, had %+v", again.Report(), report)
	}
	if err := again.Close(); err != nil {
		t.Fatal(err)
	}

	c.nodes = append(c.nodes, restored)
	c.start(restored)
	joined := c.add()
	if err := restored.AddMember(t.Context(), joined.id, 1); err != nil {
		t.Fatal(err)
	}
	for i, n := range c.nodes {
		page, err := n.Parts(t.Context(), ref, -1, 100)
		if err != nil || len(page.Parts) != 51 || page.Parts[50].ETag != late.ETag {
			t.Errorf("node %d: %d parts, %v", i, len(page.Parts), err)
		}
		if _, err := n.Upload(t.Context(), UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}); !errors.Is(err, ErrUploadNotFound) {
			t.Errorf("node %d: an upload that never was = %v, want ErrUploadNotFound", i, err)
		}
	}
	start := testStart(1)
	start.Request = layout.NewRequestID()
	if next, err := restored.StartNode(t.Context(), start); err != nil || next <= inc+1<<20 {
		t.Errorf("StartNode = incarnation %d, %v; want one beyond all that were given", next, err)
	}
	c.sameState()
}

// appendEntry appends a command to the log of a stopped node, as if the leader had replicated it just before
// failing.
func appendEntry(t *testing.T, cfg Config, cmd txn.Command) {
	t.Helper()
	cfg = cfg.withDefaults()
	files := cfg.journal()
	files.Covered, files.Fail = func() uint64 { return 0 }, func(err error) { t.Error(err) }
	j, err := journal.Open(files)
	if err != nil {
		t.Fatal(err)
	}
	var last raft.Log
	if err := j.Log.Read(j.Log.Last(), &last); err != nil {
		t.Fatal(err)
	}
	encoded, err := catalog.EncodeCommand(cmd)
	if err != nil {
		t.Fatal(err)
	}
	entry := raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogCommand, Data: txn.EncodeBatch(txn.CommandBatch{Commands: [][]byte{encoded.Command}})}
	if err := errors.Join(j.Log.StoreLog(&entry), j.Close(), cfg.Raft.Close()); err != nil {
		t.Fatal(err)
	}
}

// AskOthers returns ErrQuorum if there is a quorum, or would be if this node ran. A voter that has since discarded
// its copy does not count.
func TestNoRecoveryWhileThereIsAQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	setUpRegistry(t, c.nodes[0])
	n := c.nodes[0]
	c.stop(n)
	ask := func() (map[layout.NodeID]error, error) {
		t.Helper()
		s := c.survivor(n)
		silent, err := s.AskOthers(t.Context())
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		return silent, err
	}
	c.leader()
	if silent, err := ask(); !errors.Is(err, ErrQuorum) || len(silent) != 0 {
		t.Errorf("two of three voters run: AskOthers = %v, %v; want ErrQuorum", silent, err)
	}
	c.stop(c.nodes[1])
	if silent, err := ask(); !errors.Is(err, ErrQuorum) || len(silent) != 1 {
		t.Errorf("one runs besides the survivor: AskOthers = %v, %v; want ErrQuorum", silent, err)
	}
	c.stop(c.nodes[2])
	c.restart(c.nodes[2], 2)
	if silent, err := ask(); err != nil || len(silent) != 2 {
		t.Errorf("one runs that gave its copy up: AskOthers = %v, %v; want two that are silent", silent, err)
	}
}

// OpenSurvivor refuses a damaged copy and an empty copy.
func TestADamagedCopyIsNotRecovered(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	setUpRegistry(t, n)
	empty := c.add()
	c.stop(n)
	c.stop(empty)
	b, err := os.ReadFile(filepath.Join(n.dir, journal.LogName))
	if err != nil {
		t.Fatal(err)
	}
	b[16+60] ^= 2 // in a meta page of the bbolt file
	if err := os.WriteFile(filepath.Join(n.dir, journal.LogName), b, 0o600); err != nil {
		t.Fatal(err)
	}
	for node, want := range map[*testNode]error{n: ErrDamaged, empty: ErrInvalid} {
		s, err := OpenSurvivor(Config{Dir: node.dir, Node: node.id, Cluster: c.id, LowSpace: 1 << 20})
		if !errors.Is(err, want) {
			t.Errorf("OpenSurvivor = %v, want %v", err, want)
		}
		if err == nil {
			_ = s.Close()
		}
	}
}
