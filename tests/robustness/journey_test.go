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
	"github.com/partstore/partstore/internal/load/ledger"
	"github.com/partstore/partstore/internal/processes"
	"github.com/partstore/partstore/internal/testrand"
	"github.com/partstore/partstore/node/admin"
)

var (
	journeyKills = flag.Int("journey.kills", 4, "how often TestAClusterGrows kills a node")
	journeyFar   = flag.Bool("journey.far", false, "have TestAClusterGrows go on to nine nodes in three zones, and back to six")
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
	j.must(j.Kill(1 + j.rnd.IntN(j.now.nodes)))
	j.check()
	if j.looks.Load() == 0 {
		t.Error("no part was inspected on the way")
	}
}

// journey is a cluster on its way.
type journey struct {
	*cluster
	rnd     *rand.Rand
	clients users
	kept    *user // never written again
	serving atomic.Int32
	now     stage
	margin  atomic.Int32 // that parts have at any moment, but for what a kill takes
	looks   atomic.Int32 // at parts, for that
	away    sync.RWMutex // held while a node is
	second  atomic.Bool  // node 1 has a second drive
}

func beginJourney(t *testing.T) *journey {
	t.Helper()
	t.Parallel()
	rnd := testrand.New(t)
	j := &journey{rnd: rnd, now: stage{nodes: 1}}
	dir := t.TempDir()
	drive := filepath.Join(dir, "drive")
	j.cluster = run(t, processes.Config{
		Partd: partd, Dir: dir, Nodes: 1, Later: 8,
		Env: []string{"PARTSTORE_HEAL_INTERVAL=1s", "PARTSTORE_GC_GRACE=3s", "PARTSTORE_GC_INTERVAL=1s", "PARTSTORE_OUT_GRACE=1h"},
		Own: func(i int) []string {
			env := []string{fmt.Sprintf("PARTSTORE_ZONE=zone%d", i%3)}
			if i == 1 && j.second.Load() {
				env = append(env, "PARTSTORE_STORE_DIRS="+drive)
			}
			return env
		},
	})
	j.must(os.Mkdir(drive, 0o700))
	newUser := func(name string) *user {
		return &user{c: j.cluster, nodes: &j.serving, name: name, rnd: rand.New(rand.NewPCG(rnd.Uint64(), 0)), keys: map[string]*ledger.Register{}, done: &gauge{}}
	}
	j.serving.Store(1)
	j.kept = newUser("kept")
	for i := range 20 {
		j.must(j.insist(func() error { return j.kept.put(t.Context(), fmt.Sprint("kept-", i)) }))
	}
	if s, err := j.status(1); err != nil || s.Health != admin.HealthOK || s.Survives != "nothing" ||
		!slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonNoRedundancy }) {
		t.Errorf("a lone drive: %+v, %v", s, err)
	}
	for i := range 4 {
		j.clients = append(j.clients, newUser(fmt.Sprint("client", i)))
		j.clients[i].done = j.clients[0].done
	}
	return j
}

// reach has the cluster become what a stage says, and kills nodes on the way.
func (j *journey) reach(s stage, kills int) {
	j.t.Helper()
	began := time.Now()
	j.margin.Store(int32(min(j.now.scheme.Parity, s.scheme.Parity)))
	stop := j.clients.work(j.t.Context())
	look, end := context.WithCancel(j.t.Context())
	var watcher sync.WaitGroup
	watcher.Go(func() { j.watch(look) })
	j.progress(200, j.clients[0].done.successes)
	changes := time.Now()
	if s.nodes == 1 {
		j.second.Store(true)
		j.kill(1)
	}
	for i := j.now.nodes + 1; i <= s.nodes; i++ {
		j.must(j.Start(i))
	}
	j.ready()
	j.serving.Store(int32(s.nodes))
	early := j.rnd.IntN(kills + 1)
	j.killSome(early, s.nodes)
	must, moved := 0, j.moved()
	if s.nodes > 1 {
		must = j.setScheme(s.scheme)
	}
	j.killSome(kills-early, s.nodes)
	j.await(s)
	moved = j.moved() - moved
	// Nothing is stored twice, unless a node was killed that stored it, or was to have a chunk.
	// What clients were writing meanwhile is not in the plan.
	if kills == 0 && moved > must+must/10 {
		j.t.Errorf("%d bytes were moved, %d must be", moved, must)
	}
	j.serving.Store(int32(s.nodes))
	for i := s.nodes + 1; i <= j.now.nodes; i++ {
		j.leave(i)
	}
	j.await(s)
	done := time.Now()
	end()
	watcher.Wait()
	stop()
	j.t.Logf("%d nodes, %s after %s, killed %d times", s.nodes, s.scheme, done.Sub(began).Round(time.Second), kills)
	j.t.Logf("stored anew: %d bytes were moved, %d must be; %d looks at parts so far", moved, must, j.looks.Load())
	j.t.Logf("before: %s", j.clients[0].done.since(began, changes))
	j.t.Logf("meanwhile: %s", j.clients[0].done.since(changes, done))
	j.now = s
	j.check()
}

// check reads all that was acknowledged.
func (j *journey) check() { append(j.clients, j.kept).check() }

// moved is how many bytes were read and written to store parts anew.
func (j *journey) moved() (sum int) {
	j.t.Helper()
	for i := 1; i <= j.Nodes(); i++ {
		if j.Running(i) {
			sum += j.metric(i, "partstore_scheme_moved_bytes_total")
		}
	}
	return sum
}

// killSome kills random nodes at random moments.
func (j *journey) killSome(times, nodes int) {
	j.t.Helper()
	for range times {
		time.Sleep(time.Duration(j.rnd.IntN(1500)) * time.Millisecond)
		j.kill(1 + j.rnd.IntN(nodes))
	}
}

// kill kills a node and starts it again.
func (j *journey) kill(i int) {
	j.t.Helper()
	j.away.Lock()
	defer j.away.Unlock()
	j.must(j.Kill(i))
	time.Sleep(time.Duration(j.rnd.IntN(500)) * time.Millisecond)
	j.must(j.Start(i))
	j.ready()
}

// setScheme changes the scheme as an operator does, and returns how many bytes that moves.
func (j *journey) setScheme(to layout.Scheme) (bytes int) {
	j.t.Helper()
	j.eventually("the scheme is "+to.String(), func() error {
		client, err := j.Admin(1)
		if err != nil {
			return err
		}
		plan, err := client.ChangeScheme(j.t.Context(), admin.SchemeChange{To: to})
		if err == nil && !plan.Done {
			err = fmt.Errorf("%+v", plan)
		}
		bytes = int(plan.Bytes)
		return err
	})
	return bytes
}

// await waits until all parts are as the stage says.
func (j *journey) await(s stage) {
	j.t.Helper()
	client, err := j.Admin(1)
	j.must(err)
	j.eventually(fmt.Sprintf("%d nodes, %s", s.nodes, s.scheme), func() error {
		scheme, err := client.Scheme(j.t.Context())
		if err != nil {
			return err
		}
		for _, g := range scheme.Groups {
			if scheme.Scheme != s.scheme || g.Scheme != s.scheme && g.Parts > 0 {
				return fmt.Errorf("%+v", scheme)
			}
		}
		now, err := client.Status(j.t.Context())
		if err == nil && (now.Groups.Moving > 0 || now.Groups.Empty > 0 || scheme.Groups[0].Survives < s.survives) {
			err = fmt.Errorf("%+v, %+v", scheme, now.Groups)
		}
		return err
	})
}

// leave takes a node out for good.
func (j *journey) leave(i int) {
	j.t.Helper()
	name := fmt.Sprint("node", i)
	for _, args := range [][]string{{"drain", name, "--wait", patience.String()}, {"decommission", name, "--yes"}} {
		j.eventually(args[0]+" "+name, func() error { // its groups of the scheme before may have to end first
			out, err := exec.Command(partctl, append([]string{"node", "--admin", j.AdminURL(1)}, args...)...).CombinedOutput()
			if err != nil {
				err = fmt.Errorf("%w: %s", err, out)
			}
			return err
		})
	}
	j.must(j.Stop(i))
}

// watch has parts inspected, and compares how many chunks they could lose with what
// they must have at any moment.
func (j *journey) watch(ctx context.Context) {
	rnd := rand.New(rand.NewPCG(uint64(j.margin.Load()), 1))
	keys := make([]string, 0, len(j.kept.keys))
	for key := range j.kept.keys {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	client, err := j.Admin(1)
	if err != nil {
		j.t.Error(err)
		return
	}
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		key := keys[rnd.IntN(len(keys))]
		j.away.RLock()
		report, err := client.InspectObject(ctx, bucket, key)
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
			if spare := good - int(p.Scheme.Data); spare < int(j.margin.Load()) {
				j.t.Errorf("%s could lose %d chunks, not %d: %+v", key, spare, j.margin.Load(), p)
			}
		}
	}
}
