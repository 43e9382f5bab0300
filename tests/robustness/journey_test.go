package robustness

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

var (
	journeyKills = flag.Int("journey.kills", 4, "how often TestAClusterGrows kills a node")
	journeyFar   = flag.Bool("journey.far", false, "have TestAClusterGrows go on to nine nodes in three zones, and back to six")
)

const (
	journeySizes = "1-64KiB,32KiB-200KiB:2,200KiB-1MiB"
	journeyMix   = `
keys: {count: 100}
mix:
- {do: put, weight: 6, size: "` + journeySizes + `"}
- {do: upload, size: "` + journeySizes + `"}
- {do: get, weight: 10}
- {do: list}
- {do: delete}`
)

// stage is what a cluster is grown to.
type stage struct {
	nodes    int
	scheme   layout.Scheme
	survives layout.Level
}

// A cluster begins on one drive, grows and changes its scheme, while clients use it and nodes
// are killed at random moments. After each step every byte is there.
func TestAClusterGrows(t *testing.T) {
	testtier.Slow(t)
	j := beginJourney(t)
	stages := []stage{
		{1, layout.Scheme{Data: 1, Parity: 1}, layout.LevelDrive}, // a second drive
		{3, layout.Scheme{Data: 2, Parity: 1}, layout.LevelZone},
	}
	if *journeyFar {
		stages = append(stages,
			stage{6, layout.Scheme{Data: 4, Parity: 2}, layout.LevelZone},
			stage{9, layout.Scheme{Data: 6, Parity: 3}, layout.LevelZone},
			stage{6, layout.Scheme{Data: 4, Parity: 2}, layout.LevelZone},
		)
	}
	for i, s := range stages {
		j.reach(s, (*journeyKills+i)/len(stages))
	}
	j.Must(j.Kill(2 + j.rnd.IntN(j.now.nodes-1)))
	j.book.verify()
	j.awaitSpare(int(j.now.scheme.Parity)-1, false) // the metrics do notice a loss
	if j.looks.Load() == 0 || j.scrapes.Load() == 0 {
		t.Error("margins were not judged on the way")
	}
}

// journey is a cluster on its way.
type journey struct {
	*cluster
	rnd         *rand.Rand
	book        book
	kept        []string // keys that are never written again
	now         stage
	spareChunks atomic.Int32 // spare chunks that every part must have, except during a kill
	looks       atomic.Int32 // at parts, for that
	scrapes     atomic.Int32 // of metrics, for that
	away        sync.RWMutex // held while a node is
	second      atomic.Bool  // node 1 has a second drive
}

func beginJourney(t *testing.T) *journey {
	t.Helper()
	t.Parallel()
	rnd := testrand.New(t)
	j := &journey{rnd: rnd, now: stage{nodes: 1}}
	dir := t.TempDir()
	drive := filepath.Join(dir, "drive")
	j.cluster = run(t, testprocess.Config{
		Dir: dir, Nodes: 1, Later: 8,
		Env: []string{"PARTSTORE_HEAL_INTERVAL=1s", "PARTSTORE_GC_GRACE=3s", "PARTSTORE_GC_INTERVAL=1s", "PARTSTORE_OUT_GRACE=1h"},
		Own: func(i int) []string {
			env := []string{fmt.Sprintf("PARTSTORE_ZONE=zone%d", i%3)}
			if i == 1 && j.second.Load() {
				env = append(env, "PARTSTORE_STORE_DIRS="+drive)
			}
			return env
		},
	})
	j.Must(os.Mkdir(drive, 0o700))
	j.operate("repair", "full-speed") // the more is under way, the more a kill can hit
	j.book = j.newBook()
	j.kept = j.book.fill(20, journeySizes)
	if s, err := j.Status(1); err != nil || s.Health != admin.HealthOK || s.Survives != "nothing" ||
		!slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonNoRedundancy }) {
		t.Errorf("a lone drive: %+v, %v", s, err)
	}
	return j
}

// reach has the cluster become what a stage says, and kills nodes on the way.
func (j *journey) reach(s stage, kills int) {
	j.T.Helper()
	began := time.Now()
	j.spareChunks.Store(int32(min(j.now.scheme.Parity, s.scheme.Parity)))
	clients := j.book.start(j.loadConfig(4, j.rnd.Uint64(), upTo(s.nodes)...), journeyMix) // new nodes are asked as soon as they listen
	look, end := context.WithCancel(j.T.Context())
	var watcher sync.WaitGroup
	watcher.Go(func() { j.watch(look) })
	watcher.Go(func() { j.watchRedundancy(look) })
	j.progress(50, clients.successes)
	if s.nodes == 1 {
		j.second.Store(true)
		j.kill(1)
	}
	for i := j.now.nodes + 1; i <= s.nodes; i++ {
		j.Must(j.Start(i))
	}
	j.AwaitReady()
	j.progress(150, clients.successes)
	early := j.rnd.IntN(kills + 1)
	j.killSome(early, s.nodes)
	if s.nodes > 1 {
		j.setScheme(s.scheme)
	}
	j.killSome(kills-early, s.nodes)
	j.awaitStage(s)
	for i := s.nodes + 1; i <= j.now.nodes; i++ {
		j.leave(i)
	}
	j.awaitStage(s)
	end()
	watcher.Wait()
	clients.stop()
	j.awaitSpare(int(s.scheme.Parity), true)
	j.T.Logf("%d nodes, %s after %s, killed %d times; %d looks at parts and %d at metrics so far",
		s.nodes, s.scheme, time.Since(began).Round(time.Second), kills, j.looks.Load(), j.scrapes.Load())
	j.now = s
	j.book.verify()
}

// killSome kills random nodes at random moments.
func (j *journey) killSome(times, nodes int) {
	j.T.Helper()
	for range times {
		time.Sleep(time.Duration(j.rnd.IntN(1500)) * time.Millisecond)
		j.kill(1 + j.rnd.IntN(nodes))
	}
}

// kill kills a node and starts it again.
func (j *journey) kill(i int) {
	j.T.Helper()
	j.away.Lock()
	defer j.away.Unlock()
	j.Must(j.Kill(i))
	time.Sleep(time.Duration(j.rnd.IntN(500)) * time.Millisecond)
	j.Must(j.Start(i))
	j.AwaitReady()
}

// setScheme changes the scheme as an operator does.
func (c *cluster) setScheme(to layout.Scheme) {
	c.T.Helper()
	c.Await("the scheme is "+to.String(), func() error {
		plan, err := c.Admin(1).ChangeScheme(c.T.Context(), admin.SchemeChange{To: to})
		if err == nil && !plan.Done {
			err = fmt.Errorf("%+v", plan)
		}
		return err
	})
}

// awaitStage waits until all parts are as the stage says.
func (c *cluster) awaitStage(s stage) {
	c.T.Helper()
	client := c.Admin(1)
	c.Await(fmt.Sprintf("%d nodes, %s", s.nodes, s.scheme), func() error {
		time.Sleep(time.Second) // the question is a walk through all parts
		scheme, err := client.Scheme(c.T.Context())
		if err != nil {
			return err
		}
		for _, g := range scheme.Groups {
			if scheme.Scheme != s.scheme || g.Scheme != s.scheme && g.Parts > 0 {
				return fmt.Errorf("%+v", scheme)
			}
		}
		now, err := client.Status(c.T.Context())
		if err == nil && (now.Groups.Moving > 0 || now.Groups.Empty > 0 || scheme.Groups[0].Survives < s.survives) {
			err = fmt.Errorf("%+v, %+v", scheme, now.Groups)
		}
		return err
	})
}

// leave takes a node out for good.
func (j *journey) leave(i int) {
	j.T.Helper()
	name := fmt.Sprint("node", i)
	j.operate("node", "drain", name, "--wait", waitTimeout.String()) // its groups of the scheme before may have to end first
	j.operate("node", "decommission", name, "--yes")
	j.Must(j.Stop(i))
}

// operate runs a command of partctl until it succeeds.
func (c *cluster) operate(args ...string) {
	c.T.Helper()
	c.Await(fmt.Sprint("partctl ", args), func() error {
		out, err := exec.Command(partctl, append([]string{"--admin", c.AdminURL(1)}, args...)...).CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		return err
	})
}

// watch has parts inspected, and compares how many chunks they could lose with what
// they must have at any moment.
func (j *journey) watch(ctx context.Context) {
	rnd := rand.New(rand.NewPCG(uint64(j.spareChunks.Load()), 1))
	client := j.Admin(1)
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		key := j.kept[rnd.IntN(len(j.kept))]
		j.away.RLock()
		report, err := client.InspectVersion(ctx, bucket, key, "")
		j.away.RUnlock()
		if err != nil {
			continue // an election; those who read find what is missing
		}
		j.looks.Add(1)
		for _, p := range report.Parts {
			good := 0
			for _, c := range p.Chunks {
				if c.State == admin.ChunkOK {
					good++
				}
			}
			if spare := good - int(p.Scheme.Data); spare < int(j.spareChunks.Load()) {
				j.T.Errorf("%s could lose %d chunks, not %d: %+v", key, spare, j.spareChunks.Load(), p)
			}
		}
	}
}
