// Package verdicts asks real nodes in random states whether a node or a drive may go, takes it away, and reads
// everything.
package verdicts

import (
	"bytes"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

var (
	seeds = flag.Uint64("seeds", 4, "number of clusters, with consecutive seeds")
	steps = flag.Int("steps", 5, "number of faults and verdicts in each cluster")
)

var shapes = []shape{
	{1, 5, layout.Scheme{Data: 2, Parity: 1}},
	{3, 2, layout.Scheme{Data: 4, Parity: 2}},
	{4, 1, layout.Scheme{Data: 2, Parity: 1}},
	{4, 2, layout.Scheme{Data: 4, Parity: 2}},
	{6, 1, layout.Scheme{Data: 4, Parity: 2}},
}

func TestEveryVerdictIsTried(t *testing.T) {
	testtier.Slow(t)
	first := testrand.Seed(t)
	for i := range *seeds {
		seed := first + i
		shape := shapes[seed%uint64(len(shapes))]
		t.Run(fmt.Sprintf("seed-%d-%dx%d", seed, shape.nodes, shape.drives), func(t *testing.T) {
			t.Parallel()
			s := startSite(t, shape, seed)
			if n := 2 + s.rnd.IntN(30); s.upload(n) != n {
				t.Fatal("an upload to the healthy cluster failed")
			}
			for range *steps {
				s.disturb()
				s.upload(2)
				s.settle()
				if d := s.anyDrive(); s.Nodes > 1 && s.rnd.IntN(2) == 0 {
					s.tryStop(d.node)
				} else {
					s.tryGivingUp(d)
				}
			}
		})
	}
}

// A drive with a loose cable is marked out, and a second drive fails before the first is rebuilt.
func TestADriveThatIsMarkedOutIsStillProtected(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s := startSite(t, shapes[0], 1)
	s.upload(60)
	loose := s.drives[0]
	s.pull(loose)
	s.decide(loose, "out", false)
	s.Eventually("its slots are reassigned", func() bool { return s.state(loose).Slots == 0 })
	s.pull(s.drives[1])
	if s.unreadable() == 0 {
		t.Fatal("no object needs the drive")
	}
	s.tryGivingUp(loose)
	_, err := admin.ReplaceDrive.Call(t.Context(), s.admin(), admin.DriveReplacement{Store: loose.id, Path: t.TempDir(), AllowUnmounted: true})
	if err == nil || !strings.Contains(err.Error(), unreadableText) {
		t.Errorf("the replacement returns %v", err)
	}
}

// Healing is paused, so only a download knows of the damage.
func TestDamageThatAReadHasMetCounts(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s := startSite(t, shape{3, 1, layout.Scheme{Data: 2, Parity: 1}}, 1)
	body := bytes.Repeat([]byte("the only object."), 40_000)
	s.objects["only"] = body
	s.Must(s.Client(1).PutObject(t.Context(), bucket, "only", bytes.NewReader(body), int64(len(body))))
	report, err := s.admin().InspectVersion(t.Context(), bucket, "only", "")
	s.Must(err)
	at := slices.IndexFunc(s.drives, func(d drive) bool { return d.id == report.Parts[0].Chunks[0].Store })
	damaged, other := s.drives[at], s.drives[(at+1)%3]
	s.Damage(damaged.node, body[:64])
	s.pull(other)
	if s.unreadable() != 1 {
		t.Fatal("the object does not need the drive")
	}
	s.AwaitStatus(1, "status says so", func(status admin.Status) bool {
		return strings.Contains(health.FaultTolerance(&status), "cannot be read")
	})
	s.tryGivingUp(other)
	s.putBack(other)
	s.tryStop(other.node)

	s.Must(s.admin().ChangeRepair(t.Context(), metadata.RepairResume, 0))
	s.Eventually("the chunk is healed", func() bool { return s.state(damaged).DamagedChunks == 0 })
	s.tryStop(other.node)
}

func TestNotCleanBeforeANewDriveHasItsShare(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s := startSite(t, shapes[0], 1)
	s.upload(30)
	clean := func() bool {
		waits, err := health.UntilClean(t.Context(), s.admin())
		return err == nil && len(waits) == 0
	}
	s.Must(s.admin().ChangeRepair(t.Context(), metadata.RepairResume, 0))
	s.Eventually("the cluster is clean", clean)
	added := s.addDrive(1)
	s.Eventually("it is clean again", clean)
	if got := s.state(added); got.Slots == 0 {
		t.Errorf("the cluster is clean, but the new drive is %+v", got)
	}
}

// anyDrive returns a drive of a running node.
func (s *site) anyDrive() drive {
	for {
		if d := s.drives[s.rnd.IntN(len(s.drives))]; s.Running(d.node) {
			return d
		}
	}
}

// disturb makes one random change.
func (s *site) disturb() {
	d := s.anyDrive()
	kinds := []string{"cable", "cable", "rebuild", "draining", "out", "add", "fence", "full", "power"}
	kind := kinds[s.rnd.IntN(len(kinds))]
	s.T.Logf("%s: %s", kind, d.dir)
	switch pulled := s.pulled.covers(d.dir); {
	case kind == "power":
		s.switchNode(d.node)
	case kind == "add":
		s.addDrive(d.node)
		s.repairBriefly()
	case kind == "draining" || kind == "out":
		s.decide(d, kind, false)
		s.repairBriefly()
	case pulled:
		s.putBack(d)
	case kind == "cable":
		s.pull(d)
	case kind == "rebuild":
		s.pull(d)
		s.decide(d, "out", false)
		s.repairBriefly()
	case kind == "fence":
		s.syncFails.Store(d.dir, true)
		s.upload(4)
		s.syncFails.Delete(d.dir)
	case kind == "full":
		s.full.Store(d.dir, true)
		s.Eventually("the drive is full", func() bool { got := s.state(d); return got.Full || got.State != admin.StoreUp })
	}
}

// switchNode starts the node that is stopped, or else stops node i.
func (s *site) switchNode(i int) {
	for stopped := 1; stopped <= s.Nodes; stopped++ {
		if !s.Running(stopped) {
			s.start(stopped)
			return
		}
	}
	if s.Nodes > 1 {
		s.Must(s.Stop(i))
		s.settle()
	}
}

const unreadableText = "would be unreadable"

// verdict is what the cluster says about the data.
type verdict struct {
	problems string
	spare    int
}

func (v verdict) claimsUnreadable() bool {
	return v.spare < 0 || strings.Contains(v.problems, unreadableText)
}

// claimsReadable is also true for a refusal that has other reasons.
func (v verdict) claimsReadable() bool {
	return !strings.Contains(v.problems, unreadableText) && !strings.Contains(v.problems, "not checked yet")
}

// try compares a verdict with a trial, which returns how many objects are unreadable with and without the node or drive.
func (s *site) try(what string, ask func() verdict, trial func() (with, without int)) {
	v := ask()
	with, without := trial()
	s.T.Logf("%s: %+v; unreadable with it: %d, without it: %d", what, v, with, without)
	if v.claimsReadable() && without > with {
		s.T.Fatalf("%s: the verdict missed %d objects\n%s", what, without-with, s.Describe())
	}
	// A chunk that was being healed when healing was paused can arrive after the verdict, which must then change.
	if v.claimsUnreadable() && without == 0 && ask().claimsUnreadable() {
		s.T.Fatalf("%s: the verdict says unreadable, but everything can be read\n%s", what, s.Describe())
	}
}

func (s *site) tryStop(i int) {
	var got admin.StopVerdict
	ask := func() verdict {
		s.Await("a verdict", func() (err error) {
			got, err = s.admin().JudgeStop(s.T.Context(), []layout.NodeID{s.describe(i).ID})
			return err
		})
		return verdict{strings.Join(got.Problems, "; "), got.Margin}
	}
	acceptsUploads := s.upload(1) == 1
	s.try(fmt.Sprint("stop node", i), ask, func() (with, without int) {
		with = s.unreadable()
		if got.Voters < got.Majority { // nothing could be read without a quorum, so only the drives go
			for _, d := range s.drives {
				if d.node == i && !s.pulled.covers(d.dir) {
					s.pull(d)
					defer s.putBack(d)
				}
			}
			return with, s.unreadable()
		}
		s.Must(s.Stop(i))
		s.settle()
		without = s.unreadable()
		if acceptsUploads && len(got.Problems) == 0 && s.upload(1) == 0 {
			s.T.Errorf("node %d was safe to stop, but an upload fails without it\n%s", i, s.Describe())
		}
		s.start(i)
		return with, without
	})
}

func (s *site) tryGivingUp(d drive) {
	ask := func() verdict {
		plan := s.decide(d, "dead", true)
		return verdict{plan.Problem, plan.Margin}
	}
	s.try("give up "+d.dir, ask, func() (with, without int) {
		if s.pulled.covers(d.dir) {
			without = s.unreadable()
			s.putBack(d)
			defer s.pull(d)
			return s.unreadable(), without
		}
		with = s.unreadable()
		s.pull(d)
		defer s.putBack(d)
		return with, s.unreadable()
	})
}
