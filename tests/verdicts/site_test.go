package verdicts

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

const bucket = "verdicts"

type shape struct {
	nodes, drives int // drives per node
	scheme        layout.Scheme
}

// dirSet is a set of directories that is safe for concurrent use.
type dirSet struct{ sync.Map }

func (s *dirSet) covers(name string) bool {
	for dir := range s.Range {
		if vfs.Within(name, dir.(string)) {
			return true
		}
	}
	return false
}

// fillable reports no free space in the directories that are full.
type fillable struct {
	vfs.FS
	full *dirSet
}

func (f fillable) Space(name string) (vfs.Space, error) {
	space, err := f.FS.Space(name)
	if f.full.covers(name) {
		space.Free = 0
	}
	return space, err
}

type drive struct {
	id   layout.DriveID
	node int
	dir  string
}

// site is a cluster whose healing is paused except in repairBriefly, so that a verdict and its trial see the same state.
type site struct {
	*testcluster.Cluster
	rnd     *rand.Rand
	drives  []drive
	objects map[string][]byte // the acknowledged uploads

	pulled, full, syncFails dirSet
}

func startSite(t *testing.T, shape shape, seed uint64) *site {
	t.Helper()
	s := &site{rnd: rand.New(rand.NewPCG(seed, 0)), objects: map[string][]byte{}}
	s.Cluster = testcluster.Start(t, shape.nodes, shape.scheme, func(cfg *node.Config) {
		cfg.OutGrace, cfg.HealInterval, cfg.StoreDirs = time.Hour, time.Second, nil
		for i := 1; i < shape.drives; i++ {
			dir := fmt.Sprint(cfg.DataDir, "-drive", i)
			if cfg.StoreDirs = append(cfg.StoreDirs, dir); os.MkdirAll(dir, 0o700) != nil {
				t.Errorf("cannot create %s", dir)
			}
		}
		cfg.StoreFS = &vfs.Fault{FS: fillable{cfg.StoreFS, &s.full}, Before: s.fault}
	})
	for i := 1; i <= shape.nodes; i++ {
		var drives []admin.Store
		s.Eventually("the node lists its drives", func() bool {
			drives = s.describe(i).Stores
			return len(drives) == shape.drives && !slices.ContainsFunc(drives, func(d admin.Store) bool { return d.Dir == "" })
		})
		slices.SortFunc(drives, func(a, b admin.Store) int { return cmp.Compare(a.Dir, b.Dir) })
		for _, d := range drives {
			s.drives = append(s.drives, drive{d.ID, i, d.Dir})
		}
	}
	s.AwaitStatus(1, "the voters are chosen", func(status admin.Status) bool { return len(status.Voters) >= min(shape.nodes, 3) })
	s.Must(s.Client(1).CreateBucket(t.Context(), bucket))
	s.Must(s.admin().ChangeRepair(t.Context(), metadata.RepairThrottle, 1<<20))
	s.Must(s.admin().ChangeRepair(t.Context(), metadata.RepairPause, 0))
	return s
}

func (s *site) fault(op vfs.Op) error {
	if op.Kind == vfs.OpSync && s.syncFails.covers(op.Name) || op.Kind == vfs.OpRead && s.pulled.covers(op.Name) {
		return syscall.EIO
	}
	return nil
}

func (s *site) running() (nodes []int) {
	for i := 1; i <= s.Nodes; i++ {
		if s.Running(i) {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

func (s *site) admin() *admin.Client { return s.Admin(s.running()[0]) }

func (s *site) describe(i int) admin.Node {
	list, err := s.admin().Nodes(s.T.Context())
	s.Must(err)
	return list.Nodes[i-1] // they are sorted by name
}

func (s *site) state(d drive) admin.Store {
	drives := s.describe(d.node).Stores
	return drives[slices.IndexFunc(drives, func(x admin.Store) bool { return x.ID == d.id })]
}

// upload returns how many of n uploads succeed. Some are small enough to be stored as copies.
func (s *site) upload(n int) (stored int) {
	for range n {
		key := fmt.Sprintf("%016x", s.rnd.Uint64())
		body := bytes.Repeat([]byte(key), []int{100, 20_000, 40_000}[s.rnd.IntN(3)])
		if s.Client(s.running()[0]).PutObject(s.T.Context(), bucket, key, bytes.NewReader(body), int64(len(body))) == nil {
			s.objects[key] = body
			stored++
		}
	}
	return stored
}

// unreadable downloads everything, and returns the number of failures.
func (s *site) unreadable() (failed int) {
	client := s.Client(s.running()[0])
	for _, ok := range fanout.Map(slices.Collect(maps.Keys(s.objects)), func(key string) bool {
		r, err := client.GetObject(s.T.Context(), bucket, key, "")
		if err != nil {
			return false
		}
		defer r.Close()
		got, err := io.ReadAll(r)
		return err == nil && bytes.Equal(got, s.objects[key])
	}) {
		if !ok {
			failed++
		}
	}
	return failed
}

func (s *site) addDrive(i int) drive {
	dir := fmt.Sprint(s.Dir(i), "-added", len(s.drives))
	s.Must(os.Mkdir(dir, 0o700))
	var added admin.AddedDrive
	s.Await("the node accepts the drive", func() (err error) { // it may still be starting
		added, err = admin.AddDrive.Call(s.T.Context(), s.admin(), admin.DriveAddition{Node: s.describe(i).ID, Path: dir, AllowUnmounted: true})
		return err
	})
	d := drive{added.ID, i, dir}
	s.drives = append(s.drives, d)
	return d
}

func (s *site) pull(d drive) {
	s.pulled.Store(d.dir, true)
	s.Must(os.Rename(d.dir, d.dir+"-pulled"))
	s.settle()
}

func (s *site) putBack(d drive) {
	s.pulled.Delete(d.dir)
	s.Must(os.RemoveAll(d.dir)) // the settings create an empty mount point
	s.Must(os.Rename(d.dir+"-pulled", d.dir))
	s.settle()
}

// start lends a node its pulled drives, because it may not start without them.
func (s *site) start(i int) {
	for _, d := range s.drives {
		if d.node == i && s.pulled.covers(d.dir) {
			s.putBack(d)
			defer s.pull(d)
		}
	}
	s.Must(s.Start(i))
	s.settle()
}

// decide ignores the verdict unless it is a dry run.
func (s *site) decide(d drive, state string, dryRun bool) (plan admin.StorePlan) {
	s.Await("the drive's state is decided", func() (err error) {
		q := admin.StoreDecision{Store: d.id, Duty: state, Reason: "test", Version: s.state(d).Version, NoRoom: !dryRun, DryRun: dryRun}
		plan, err = s.admin().DecideStore(s.T.Context(), q)
		return err
	})
	return plan
}

// repairBriefly usually leaves slots whose chunks are divided between two drives.
func (s *site) repairBriefly() {
	s.Must(s.admin().ChangeRepair(s.T.Context(), metadata.RepairResume, 0))
	time.Sleep(time.Duration(500+s.rnd.IntN(1500)) * time.Millisecond)
	s.Must(s.admin().ChangeRepair(s.T.Context(), metadata.RepairPause, 0))
}

// settle waits until the cluster has noticed which nodes and drives are there.
func (s *site) settle() {
	s.Await("the cluster knows its nodes and drives", func() error {
		if _, err := s.admin().Members(s.T.Context()); err != nil {
			return err
		}
		for _, d := range s.drives {
			got, there := s.state(d), s.Running(d.node) && !s.pulled.covers(d.dir)
			if (got.State != admin.StoreDown) != there && !got.Retired() {
				return fmt.Errorf("%s is %+v", d.dir, got)
			}
		}
		return nil
	})
}
