package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// faultyDrive injects faults into the drive in the data directory of one node. As on a real drive, a stat is served
// from the cache.
type faultyDrive struct {
	node      int
	delay     atomic.Int64 // of each read, write and sync
	failing   atomic.Bool
	readsWork bool         // the delay spares reads
	begun     atomic.Int32 // chunks that the drive has been asked to create
}

func (d *faultyDrive) setDelay(delay time.Duration) { d.delay.Store(int64(delay)) }

func (d *faultyDrive) configure(cfg *node.Config) {
	if testcluster.Number(cfg) != d.node {
		return
	}
	dir := cfg.DataDir
	cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
		switch {
		case !vfs.Within(op.Name, dir):
		case op.Kind == vfs.OpStat && filepath.Base(op.Name) == "segments":
			d.begun.Add(1)
		case op.Mutates() && d.failing.Load():
			return syscall.EIO
		case op.Mutates() || op.Kind == vfs.OpRead && !d.readsWork:
			for began := time.Now(); time.Since(began) < time.Duration(d.delay.Load()); {
				time.Sleep(10 * time.Millisecond)
			}
		}
		return nil
	}}
}

// hit runs uploads that stop half-way, and calls fault once all of them are writing to the drive.
func (s *spanning) hit(t *testing.T, d *faultyDrive, uploads map[string]func(string) error, fault func(), want layout.Scheme) {
	t.Helper()
	defer d.setDelay(0)
	d.begun.Store(0)
	s.across(t, uploads, func() {
		s.Eventually("the uploads have reached the drive", func() bool { return int(d.begun.Load()) >= len(uploads) })
		fault()
	}, want)
}

func TestRunningUploadsOutliveOneFault(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	hang := func(_ *spanning, d *faultyDrive) { d.setDelay(time.Hour) }
	for name, tc := range map[string]struct {
		node  int
		fault func(*spanning, *faultyDrive)
	}{
		"a node is killed":            {3, func(s *spanning, _ *faultyDrive) { s.Must(s.Kill(3)) }},
		"they outlast a node's drain": {3, func(s *spanning, _ *faultyDrive) { s.Must(s.Stop(3)) }},
		"a drive fails":               {3, func(_ *spanning, d *faultyDrive) { d.failing.Store(true) }},
		"a remote drive hangs":        {3, hang},
		"the local drive hangs":       {1, hang},
	} {
		t.Run(name, func(t *testing.T) {
			d := &faultyDrive{node: tc.node}
			s := startSpanning(t, 3, twoPlusOne, d.configure)
			s.hit(t, d, s.streaming(), func() { tc.fault(s, d) }, twoCopies)
		})
	}
}

func TestManyUploadsAreStoredAgainAtOnce(t *testing.T) {
	testtier.Gate(t)
	d := &faultyDrive{node: 3}
	s := startSpanning(t, 3, twoPlusOne, d.configure)
	s.body = s.body[:600<<10]
	uploads := map[string]func(string) error{}
	for i := range 200 {
		uploads[fmt.Sprint("key", i)] = s.streaming()["s3-put"]
	}
	s.hit(t, d, uploads, func() { s.Must(s.Kill(3)) }, twoCopies)
}

// schemeOfUpload uploads an object through node 1, and returns the scheme that it is stored with.
func schemeOfUpload(c *testcluster.Cluster, key string, body io.Reader, size int) layout.Scheme {
	c.T.Helper()
	c.Must(c.Client(1).PutObject(c.T.Context(), bucket, key, body, int64(size)))
	report, err := c.Admin(1).InspectVersion(c.T.Context(), bucket, key, "")
	c.Must(err)
	return report.Parts[0].Scheme
}

func TestAStoppingNodeFinishesOpenChunksAndTakesNoNewOnes(t *testing.T) {
	testtier.Gate(t)
	d := &faultyDrive{node: 3}
	c := startWithBucket(t, 3, twoPlusOne, d.configure, func(cfg *node.Config) { cfg.DrainTimeout, cfg.StallTimeout = testwait.Timeout, testwait.Timeout })
	body, stopping := payload(1, 1<<20), c.Node(3)
	ended := make(chan error, 3)
	var running []*io.PipeWriter
	d.begun.Store(0)
	for _, through := range []int{3, 1} { // the upload through node 3 keeps that node in gossip
		r, w := io.Pipe()
		defer w.Close()
		go func() {
			ended <- c.Client(through).PutObject(t.Context(), bucket, fmt.Sprint("through", through), r, 2<<20)
		}()
		w.Write(body)
		running = append(running, w)
	}
	c.Eventually("the uploads have reached the drive", func() bool { return d.begun.Load() >= 2 })
	go func() { ended <- c.Stop(3) }()
	c.Eventually("the node is stopping", func() bool { return stopping.Ready(t.Context()) != nil })
	if got := schemeOfUpload(c, "new", bytes.NewReader(body), len(body)); got != twoCopies {
		t.Errorf("a new upload has scheme %s, so it used the stopping node", got)
	}
	running[0].Write(body)
	running[0].Close()
	io.Copy(running[1], io.MultiReader(pause(4*time.Second), bytes.NewReader(body)))
	running[1].Close()
	for range cap(ended) {
		c.Must(<-ended)
	}
	report, err := c.Admin(1).InspectVersion(t.Context(), bucket, "through1", "")
	c.Must(err)
	if got := report.Parts[0].Scheme; got != twoPlusOne {
		t.Errorf("the running upload has scheme %s, so its chunk was interrupted", got)
	}
}

// namesDrive reports whether the status has a finding with the code that mentions dir.
func namesDrive(s admin.Status, code, dir string) bool {
	return slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == code && strings.Contains(r.Message, dir) })
}

func TestASlowDriveIsAvoidedAndNamedUntilItRecovers(t *testing.T) {
	testtier.Slow(t)
	d := &faultyDrive{node: 3}
	c := startWithBucket(t, 3, twoPlusOne, d.configure, func(cfg *node.Config) { cfg.OutGrace = time.Second })
	body := payload(1, 256<<10)
	gets := func(want layout.Scheme) func() bool {
		return func() bool { return schemeOfUpload(c, "key", bytes.NewReader(body), len(body)) == want }
	}
	d.setDelay(400 * time.Millisecond)
	defer d.setDelay(0)
	c.Eventually("uploads avoid the drive", gets(twoCopies))
	s := c.AwaitStatus(2, "health names the drive", func(s admin.Status) bool { return namesDrive(s, admin.ReasonDriveSlow, c.Dir(3)) })
	if drive := nodeNamed(c, 1, 3).Stores[0]; drive.State != admin.StoreUp || drive.Duty != "in" || s.Groups.Whole != s.Groups.Total {
		t.Errorf("the slow drive is %s and %s, and the groups are %+v", drive.State, drive.Duty, s.Groups)
	}
	d.setDelay(0)
	c.AwaitStatus(2, "the drive has recovered", func(s admin.Status) bool { return s.Health == admin.HealthOK })
	c.Eventually("uploads use the drive", gets(twoPlusOne))
}

func TestASlowDriveIsNotTestedOrReportedWhileItIsRetired(t *testing.T) {
	testtier.Slow(t)
	for name, tc := range map[string]struct {
		nodes, extraDrives int
		state              string
	}{
		"out on four nodes":  {4, 0, "out"},
		"dead on four nodes": {4, 0, "dead"},
		"out on one node":    {1, 3, "out"},
	} {
		t.Run(name, func(t *testing.T) {
			d := &faultyDrive{node: tc.nodes}
			c := startWithBucket(t, tc.nodes, twoPlusOne, d.configure, func(cfg *node.Config) {
				for range tc.extraDrives {
					cfg.StoreDirs = append(cfg.StoreDirs, t.TempDir())
				}
			})
			drive := func() admin.Store {
				drives := nodeNamed(c, 1, d.node).Stores
				return drives[slices.IndexFunc(drives, func(s admin.Store) bool { return vfs.Within(s.Dir, c.Dir(d.node)) })]
			}
			mark := func(state string) {
				s := drive()
				_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: s.ID, Version: s.Version, Duty: state, NoRoom: true})
				c.Must(err)
			}
			body := payload(1, 256<<10)
			d.setDelay(200 * time.Millisecond)
			defer d.setDelay(0)
			c.Eventually("the drive is reported as slow", func() bool {
				c.Must(c.Client(1).PutObject(t.Context(), bucket, "key", bytes.NewReader(body), int64(len(body))))
				return drive().SlowLatencySeconds > 0
			})

			mark(tc.state)
			c.Eventually("the drive is retired, and no longer reported", func() bool {
				s := drive()
				return s.Retired() && s.SlowLatencySeconds == 0
			})
			time.Sleep(time.Second) // the last trial write may have only just been started
			begun := d.begun.Load()
			time.Sleep(10 * time.Second)
			if trials := d.begun.Load() - begun; trials > 0 {
				t.Errorf("the retired drive got %d writes", trials)
			}
			if tc.state == "out" {
				mark("in")
				c.Eventually("the drive is tested and reported again", func() bool {
					return d.begun.Load() > begun && drive().SlowLatencySeconds > 0
				})
			}
		})
	}
}

func TestAHungDriveGoesOfflineAndIsRebuilt(t *testing.T) {
	testtier.Slow(t)
	d := &faultyDrive{node: 3}
	c := startWithBucket(t, 3, twoPlusOne, d.configure, func(cfg *node.Config) {
		cfg.OutGrace, cfg.StoreDirs = time.Second, []string{driveOf(cfg.DataDir)}
		if err := os.MkdirAll(cfg.StoreDirs[0], 0o700); err != nil {
			t.Error(err)
		}
	})
	const objects = 60 // half of them are enough to use every drive
	body, next := payload(1, 100<<10), nodeNamed(c, 1, 2).ID
	c.Await("node 2 may stop", func() error { return mayStop(c, next) })
	defer d.setDelay(0)
	for i := range objects {
		if i == objects/2 {
			d.setDelay(time.Hour)
		}
		c.Must(c.Client(1).PutObject(t.Context(), bucket, fmt.Sprint(i), bytes.NewReader(body), int64(len(body))))
	}
	if mayStop(c, next) == nil {
		t.Error("node 2 may stop while a drive of node 3 hangs")
	}
	c.AwaitStatus(1, "health names the drive", func(s admin.Status) bool { return namesDrive(s, admin.ReasonDriveHung, c.Dir(3)) })
	c.Await("the drive is rebuilt", func() error { return mayStop(c, next) })
	c.Must(c.Kill(2))
	rnd := testrand.New(t)
	for i := range objects {
		checkExact(t, c, rnd, 1, fmt.Sprint(i), body)
	}
	d.setDelay(0)
	c.AwaitStatus(1, "the drive is back", func(s admin.Status) bool { return len(s.Upkeep.DrivesHung) == 0 && s.Stores.Up == 4 })
}

func TestAFrozenDriveThatIsNeededStillServesReads(t *testing.T) {
	testtier.Slow(t)
	d := &faultyDrive{node: 1, readsWork: true}
	c := startWithBucket(t, 1, layout.Scheme{}, d.configure)
	body := payload(1, 100<<10)
	c.Must(c.Client(1).PutObject(t.Context(), bucket, "old", bytes.NewReader(body), int64(len(body))))
	d.setDelay(time.Hour)
	defer d.setDelay(0)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if c.Client(1).PutObject(ctx, bucket, "new", bytes.NewReader(body), int64(len(body))) == nil {
		t.Fatal("the frozen drive stored an upload")
	}
	c.AwaitStatus(1, "health names the drive", func(s admin.Status) bool { return namesDrive(s, admin.ReasonDriveHung, c.Dir(1)) })
	checkExact(t, c, testrand.New(t), 1, "old", body)
}

func TestOnlyTheNodeOfAnIdleHungDriveMayStopAndItDoes(t *testing.T) {
	testtier.Gate(t)
	d := &faultyDrive{node: 3}
	c := startWithBucket(t, 3, twoPlusOne, d.configure)
	other, owner := nodeNamed(c, 1, 2).ID, nodeNamed(c, 1, 3).ID
	c.Await("node 2 may stop", func() error { return mayStop(c, other) })
	d.setDelay(time.Hour)
	defer d.setDelay(0)
	if err := mayStop(c, other); err == nil || !strings.Contains(err.Error(), "on node3") {
		t.Errorf("stopping node 2: %v; want a refusal that names the drive", err)
	}
	c.Await("node 3 may stop", func() error { return mayStop(c, owner) })
	stopped := make(chan error, 1)
	go func() { stopped <- c.Stop(3) }()
	c.Eventually("node 3 has stopped", func() bool { return len(stopped) > 0 })
	c.Must(<-stopped)
}
