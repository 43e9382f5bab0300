package metadata

import (
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Marks never decrease, survive a crash, and are ignored in another cluster.
func TestMarksAreKept(t *testing.T) {
	fs, ours := vfs.NewCrashableMem(), layout.ClusterID{1}
	open := func(cluster layout.ClusterID) *marks {
		m, err := openMarks(fs, "", cluster)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	m := open(ours)
	voter := codec.Server{Node: testNodeID(1), Generation: 2}
	for _, said := range []mark{{2, 100, 7}, {2, 90, 8}, {1, 500, 9}} {
		m.note(codec.Server{Node: voter.Node, Generation: said.generation}, said.index, said.term)
	}
	want := map[layout.NodeID]mark{voter.Node: {2, 100, 8}}
	for i := range 3 { // the first save creates the file, and the others overwrite it
		m.note(codec.Server{Node: testNodeID(byte(10 + i)), Generation: 1}, 5, 5)
		want[testNodeID(byte(10+i))] = mark{1, 5, 5}
		if err := m.save(nil); err != nil {
			t.Fatal(err)
		}
	}
	fs = fs.CrashClone(vfs.CrashCloneCfg{})
	if got := open(ours).of; !maps.Equal(got, want) {
		t.Errorf("after a crash: %v, want %v", got, want)
	}
	if got := open(layout.ClusterID{2}).of; len(got) > 0 {
		t.Errorf("in another cluster: %v", got)
	}
	m = open(ours)
	for i := range maxMarks {
		m.note(codec.Server{Node: testNodeID(byte(100 + i)), Generation: 1}, 5, 5)
	}
	if err := m.save([]codec.Server{voter}); err != nil || m.get(voter.Node).index != 100 || len(m.of) > maxMarks {
		t.Errorf("with too many: %v, %d marks, that of a voter is %v", err, len(m.of), m.get(voter.Node))
	}
	if got := open(ours).of; !maps.Equal(got, m.of) {
		t.Errorf("after too many: %v, want %v", got, m.of)
	}
}

// A voter that restarts from a stale copy goes out of service before it takes part in Raft. It then rejoins as a
// generation that was never used, and resyncs.
func TestAStaleCopyIsNotAdmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.solid, w.forked = true, true
		w.calm = weather{delay: time.Millisecond}
		w.net.setWeather(w.calm)
		w.form(3)
		w.within(time.Minute, "leader", func() bool { return len(w.leaders()) == 1 })
		victim := w.nodes[0]
		if victim.up() == w.leaders()[0] {
			victim = w.nodes[1]
		}
		w.crash(victim.up(), 0, 0, 0)
		old := victim.disk.copy()
		w.start(victim)
		if err := victim.up().CreateBucket(t.Context(), Bucket{Name: "acknowledged", Owner: "me"}); err != nil {
			t.Fatal(err)
		}
		w.within(time.Minute, "equal copies", w.copiesAreEqual)
		for _, next := range []Generation{2, 3} { // in the second pass, generation 2 is already a member
			time.Sleep(2 * victim.up().cfg.MarksInterval) // wait until the other nodes' marks are up to date
			w.crash(victim.up(), 0, 0, 0)
			victim.disk, victim.generation = old.copy(), 1
			w.start(victim)
			p := victim.up()
			if w.within(time.Minute, "end of admission", func() bool { return p.admission.granted() || p.ctx.Err() != nil }); !errors.Is(p.failure(), ErrEarlierCopy) {
				t.Errorf("a stale copy stays in service: %v", p.failure())
			}
			w.within(time.Minute, "next generation with all there is", func() bool {
				now := victim.up()
				if now == nil || now.self.Generation != next {
					return false
				}
				_, err := now.Bucket(t.Context(), "acknowledged")
				return err == nil
			})
		}
		if found := w.hits["stale copies"]; found != 2 {
			t.Errorf("%d copies were detected, want 2: a generation was reused", found)
		}
		w.close()
	})
}
