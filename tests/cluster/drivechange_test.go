package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// steadyLoad uploads and downloads through every node, and never retries.
type steadyLoad struct {
	c        *testcluster.Cluster
	stop     func()
	requests atomic.Int64
	keys     sync.Map // of the acknowledged uploads
}

// bodyOf is up to 200 KiB, so that some objects are copies and others are erasure coded.
func bodyOf(key string) []byte {
	return bytes.Repeat([]byte(key), 1+int(key[len(key)-1]-'0')*2000)
}

func startLoad(c *testcluster.Cluster) *steadyLoad {
	ctx, cancel := context.WithCancel(c.T.Context())
	var clients sync.WaitGroup
	l := &steadyLoad{c: c, stop: func() { cancel(); clients.Wait() }}
	c.T.Cleanup(l.stop)
	for client := range 3 {
		clients.Go(func() {
			through := 1 + client%c.Nodes
			for i := 0; ctx.Err() == nil; i++ {
				key := fmt.Sprintf("load-%d-%d", client, i)
				err := c.Client(through).PutObject(context.WithoutCancel(ctx), bucket, key, bytes.NewReader(bodyOf(key)), int64(len(bodyOf(key))))
				if err == nil {
					l.keys.Store(key, true)
					err = l.read(through, fmt.Sprintf("load-%d-%d", client, i/2))
				}
				if err != nil {
					c.T.Errorf("request for %s through node %d: %v", key, through, err)
					return
				}
				l.requests.Add(1)
				time.Sleep(30 * time.Millisecond)
			}
		})
	}
	l.awaitMore()
	return l
}

func (l *steadyLoad) read(through int, key string) error {
	body, err := l.c.Client(through).GetObject(context.WithoutCancel(l.c.T.Context()), bucket, key, "")
	if err != nil {
		return err
	}
	defer body.Close()
	got, err := io.ReadAll(body)
	if err == nil && !bytes.Equal(got, bodyOf(key)) {
		err = fmt.Errorf("%s has other content", key)
	}
	return err
}

func (l *steadyLoad) awaitMore() {
	want := l.requests.Load() + 20
	l.c.Eventually("the clients make progress", func() bool { return l.requests.Load() >= want || l.c.T.Failed() })
}

func (l *steadyLoad) readAll(through int) {
	l.c.T.Helper()
	for key := range l.keys.Range {
		l.c.Must(l.read(through, key.(string)))
	}
}

// openFiles lists what this process has open below a directory.
func openFiles(dir string) (open []string) {
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil && vfs.Within(target, dir) {
			open = append(open, target)
		}
	}
	return open
}

func awaitClosed(c *testcluster.Cluster, dir string) {
	c.T.Helper()
	c.Await("no file is open in "+dir, func() error {
		if open := openFiles(dir); len(open) > 0 {
			return fmt.Errorf("open: %q", open)
		}
		return nil
	})
}

// driveIn waits until node i has a drive in service in a directory.
func driveIn(c *testcluster.Cluster, i int, dir string) (found admin.Store) {
	c.T.Helper()
	c.Await("a drive is in service in "+dir, func() error {
		drives := nodeNamed(c, 1, i).Stores
		at := slices.IndexFunc(drives, func(s admin.Store) bool { return s.Dir == dir && inService(s) })
		if at < 0 {
			return fmt.Errorf("%+v", drives)
		}
		found = drives[at]
		return nil
	})
	return found
}

func emptyDir(c *testcluster.Cluster, dir string) string {
	c.T.Helper()
	c.Must(os.Mkdir(dir, 0o700))
	return dir
}

func replaceWith(c *testcluster.Cluster, old layout.DriveID, dir, state string) admin.ReplacedDrive {
	c.T.Helper()
	r, err := admin.ReplaceDrive.Call(c.T.Context(), c.Admin(1), admin.DriveReplacement{Store: old, Path: dir})
	c.Must(err)
	if !r.Done || r.Duty != state {
		c.T.Errorf("the replacement is %+v, want the old drive %s", r, state)
	}
	return r
}

func awaitClean(c *testcluster.Cluster) {
	c.T.Helper()
	c.Await("the cluster is clean", func() error { return isClean(c) })
	awaitHealthy(c, 1)
}

func quickRepair(cfg *node.Config) {
	cfg.OutGrace, cfg.HealInterval, cfg.GCGrace, cfg.GCInterval = time.Hour, 300*time.Millisecond, 100*time.Millisecond, 100*time.Millisecond
}

// A working drive, a fenced one and one that has vanished are replaced in turn. The scheme has two parity
// chunks, because with one, an upload needs every drive that it has begun with.
func TestDrivesAreReplacedUnderLoad(t *testing.T) {
	testtier.Slow(t)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, "-nodes"), func(t *testing.T) {
			var failing atomic.Pointer[string]
			c := startNodes(t, nodes, layout.BaseScheme, quickRepair, func(cfg *node.Config) {
				cfg.StoreDirs = []string{driveOf(cfg.DataDir)}
				for i := 2; i < layout.BaseScheme.Total()/nodes; i++ {
					cfg.StoreDirs = append(cfg.StoreDirs, fmt.Sprint(cfg.DataDir, "-more", i))
				}
				for _, dir := range cfg.StoreDirs {
					if err := os.MkdirAll(dir, 0o700); err != nil {
						t.Error(err)
					}
				}
				cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
					if dir := failing.Load(); dir != nil && op.Kind == vfs.OpSync && vfs.Within(op.Name, *dir) {
						return syscall.EIO
					}
					return nil
				}}
			})
			c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
			first, running := driveOf(c.Dir(nodes)), c.Node(nodes)
			working, load := driveIn(c, nodes, first), startLoad(c)

			second := emptyDir(c, first+"-second")
			added := replaceWith(c, working.ID, second, "draining").New
			awaitClosed(c, first)
			if again := replaceWith(c, working.ID, second, "dead").New; again.ID != added.ID || !again.Existing {
				t.Errorf("a repeat returns %+v after %+v", again, added)
			}
			load.awaitMore()

			failing.Store(&second)
			c.Eventually("the drive is fenced", func() bool {
				return slices.ContainsFunc(nodeNamed(c, 1, nodes).Stores, func(s admin.Store) bool { return s.State == admin.StoreFenced })
			})
			third := emptyDir(c, first+"-next")
			replaceWith(c, added.ID, third, "out")
			awaitClosed(c, second)
			vanishing := driveIn(c, nodes, third)
			awaitClean(c)

			c.Must(os.Rename(third, third+"-gone"))
			last := replaceWith(c, vanishing.ID, emptyDir(c, third), "dead").New
			awaitClosed(c, third+"-gone")
			driveIn(c, nodes, third)
			load.awaitMore()
			load.stop()
			awaitClean(c)
			if c.Node(nodes) != running {
				t.Error("the node was restarted")
			}
			load.readAll(1)

			// store_dirs still lists the first drive, whose mount point is empty now.
			c.Must(os.RemoveAll(first))
			emptyDir(c, first)
			restartNode(c, nodes)
			if s := driveIn(c, nodes, third); s.ID != last.ID {
				t.Errorf("drive %s came back as %s", last.ID, s.ID)
			}
			awaitClean(c)
			if entries, _ := os.ReadDir(first); len(entries) > 0 {
				t.Errorf("the empty mount point holds %v", entries)
			}
			if dirs := datadir.DriveDirs(c.Dir(nodes), nil); !slices.Equal(dirs, []string{third}) {
				t.Errorf("the node remembers %q", dirs)
			}
			c.Must(os.Rename(filepath.Join(c.Dir(nodes), "store"), c.Dir(nodes)+"-lost")) // now the new drive is needed
			awaitClosed(c, c.Dir(nodes)+"-lost")
			load.readAll(nodes)
		})
	}
}

func TestADirectoryThatIsNoNewDriveIsRefused(t *testing.T) {
	testtier.Gate(t)
	c := startDrives(t, time.Hour)
	own, id := driveOf(c.Dir(2)), nodeNamed(c, 1, 2).ID
	old, root := driveIn(c, 2, own), t.TempDir()
	used, link := emptyDir(c, filepath.Join(root, "used")), filepath.Join(root, "link")
	c.Must(errors.Join(os.WriteFile(filepath.Join(used, "photo.jpg"), nil, 0o600), os.Symlink(own, link)))
	before, err := os.ReadFile(filepath.Join(c.Dir(2), datadir.IdentityFile))
	c.Must(err)
	for path, want := range map[string]string{
		"drive":                             "not an absolute path",
		"/mnt/a,b":                          "contains a comma",
		filepath.Join(root, "absent"):       "does not exist",
		filepath.Join(used, "photo.jpg"):    "not a directory",
		used:                                "a new drive must be empty",
		driveOf(c.Dir(3)):                   "belongs to another node",
		emptyDir(c, own+"/lost+found"):      "inside the drive",
		link + "/lost+found":                "inside the drive",
		emptyDir(c, c.Dir(2)+"/lost+found"): "inside the data directory",
		emptyDir(c, c.Dir(3)+"/lost+found"): "inside the data directory",
		filepath.Dir(c.Dir(2)):              "which this node already uses",
	} {
		_, errAdd := admin.AddDrive.Call(t.Context(), c.Admin(1), admin.DriveAddition{Node: id, Path: path})
		_, errReplace := admin.ReplaceDrive.Call(t.Context(), c.Admin(1), admin.DriveReplacement{Store: old.ID, Path: path})
		for _, err := range []error{errAdd, errReplace} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", path, err, want)
			}
		}
	}
	for path, want := range map[string]string{own: "still holds drive", filepath.Join(c.Dir(2), "store"): "already in use"} {
		if _, err := admin.ReplaceDrive.Call(t.Context(), c.Admin(1), admin.DriveReplacement{Store: old.ID, Path: path}); !errors.Is(err, admin.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
	empty := emptyDir(c, filepath.Join(root, "empty"))
	if r, err := admin.ReplaceDrive.Call(t.Context(), c.Admin(1), admin.DriveReplacement{Store: old.ID, Path: empty, DryRun: true}); err != nil || r.Done || r.Slots == 0 || r.Problem != "" {
		t.Errorf("dry run: %+v, %v", r, err)
	}
	after, err := os.ReadFile(filepath.Join(c.Dir(2), datadir.IdentityFile))
	if entries, _ := os.ReadDir(empty); err != nil || len(entries) > 0 || !bytes.Equal(before, after) || len(nodeNamed(c, 1, 2).Stores) != 2 || driveIn(c, 2, own).Version != old.Version {
		t.Errorf("something has changed: %v, %v, node.json:\n%s", err, entries, after)
	}
}

// The second drive of a single node gets a copy of everything, and is found again whether or not store_dirs lists it.
func TestASingleNodeGetsASecondDrive(t *testing.T) {
	testtier.Gate(t)
	var listed []string
	c := startNodes(t, 1, layout.Scheme{}, quickRepair, func(cfg *node.Config) { cfg.StoreDirs = listed })
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	load, dir := startLoad(c), emptyDir(c, driveOf(c.Dir(1)))
	added, err := admin.AddDrive.Call(t.Context(), c.Admin(1), admin.DriveAddition{Node: nodeNamed(c, 1, 1).ID, Path: dir + "/"})
	c.Must(err)
	c.Await("the cluster is clean", func() error { return isClean(c) })
	if s, err := c.Status(1); err != nil || s.Groups.Empty > 0 {
		t.Errorf("clean with %+v, %v", s.Groups, err)
	}
	load.awaitMore()
	load.stop()
	for _, listed = range [][]string{{dir}, nil} {
		restartNode(c, 1)
		if n := nodeNamed(c, 1, 1); driveIn(c, 1, dir).ID != added.ID || len(n.Stores) != 2 || len(n.Refused) > 0 {
			t.Errorf("with store_dirs %q, the node is %+v", listed, n)
		}
	}
	c.Await("the cluster is clean", func() error { return isClean(c) })
	c.Must(os.Rename(filepath.Join(c.Dir(1), "store"), c.Dir(1)+"-lost"))
	awaitClosed(c, c.Dir(1)+"-lost")
	load.readAll(1)
}

func TestANodeRejoinsWithADriveThatWasAdded(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme, testcluster.DefaultProbe, quickRepair)
	id, dir := nodeNamed(c, 1, 2).ID, emptyDir(c, driveOf(c.Dir(2)))
	added, err := admin.AddDrive.Call(t.Context(), c.Admin(1), admin.DriveAddition{Node: id, Path: dir})
	c.Must(err)
	driveIn(c, 2, dir)
	loseDataDir(c, 2)
	c.Must(c.Start(2))
	if got := awaitIdentity(c, 2); got.Node != id {
		t.Fatalf("node %s came back as %s", id, got.Node)
	}
	awaitThreeVoters(c)
	if s := driveIn(c, 2, dir); s.ID != added.ID {
		t.Errorf("drive %s came back as %s", added.ID, s.ID)
	}
}

// A drive that hangs is replaced at its own mount point, and the node stops without waiting for it.
func TestAHungDriveIsReplaced(t *testing.T) {
	testtier.Gate(t)
	var hangs atomic.Pointer[string]
	released := make(chan struct{})
	defer close(released)
	c := startNodes(t, 1, layout.Scheme{Data: 1, Parity: 1}, quickRepair, func(cfg *node.Config) {
		cfg.StoreDirs = []string{driveOf(cfg.DataDir)}
		if err := os.MkdirAll(cfg.StoreDirs[0], 0o700); err != nil {
			t.Error(err)
		}
		cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
			if dir := hangs.Load(); dir != nil && vfs.Within(op.Name, *dir) {
				<-released
			}
			return nil
		}}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	load, dir := startLoad(c), driveOf(c.Dir(1))
	load.stop()
	old := driveIn(c, 1, dir)
	c.Await("the cluster is clean", func() error { return isClean(c) })
	hangs.Store(&dir)
	nodeNamed(c, 1, 1) // its probes now hang
	hangs.Store(nil)   // later calls reach the new drive
	c.Must(os.Rename(dir, dir+"-hung"))
	replaceWith(c, old.ID, emptyDir(c, dir), "dead")
	driveIn(c, 1, dir)
	restartNode(c, 1)
	load.readAll(1)
}
