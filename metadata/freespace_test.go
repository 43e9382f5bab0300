package metadata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// freeSpaceFS is a file system that reports avail as its free space.
type freeSpaceFS struct {
	vfs.FS
	avail *atomic.Uint64
}

func (f freeSpaceFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: f.avail.Load(), TotalBytes: 1 << 40}, nil
}
func (f freeSpaceFS) Unwrap() vfs.FS { return f.FS }

// newFreeSpaceCluster returns a cluster and the free space of each node, which is ample at first. Below 1000
// bytes, a node is low on space.
func newFreeSpaceCluster(t *testing.T, n int) (*cluster, []*atomic.Uint64) {
	var freeSpace []*atomic.Uint64
	of := map[layout.NodeID]*atomic.Uint64{}
	c := newCluster(t, n, func(cfg *Config) {
		if of[cfg.Node] == nil {
			avail := &atomic.Uint64{}
			avail.Store(1 << 30)
			of[cfg.Node] = avail
			freeSpace = append(freeSpace, avail)
		}
		cfg.fs = freeSpaceFS{vfs.Default, of[cfg.Node]}
		cfg.LowSpace, cfg.SpaceInterval = 1000, 5*time.Millisecond
	})
	return c, freeSpace
}

func (c *cluster) create(n *testNode, key string) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
	defer cancel()
	return n.CreateUpload(ctx, Upload{UploadRef: UploadRef{Bucket: "b", Key: key, ID: layout.NewUploadID()}})
}

// While a majority of voters is low on space, commands that grow the registry fail on every node. Aborts and
// deletes still work.
func TestLowSpaceRefusesGrowth(t *testing.T) {
	t.Parallel()
	c, freeSpace := newFreeSpaceCluster(t, 3)
	setUpRegistry(t, c.nodes[0])
	var refs []UploadRef
	for range 3 {
		refs = append(refs, newUpload(t, c.nodes[0], "b", "k"))
	}
	freeSpace[0].Store(900)
	c.eventually("one node that is low", func() bool { return c.nodes[0].space.now() == spaceLow })
	newUpload(t, c.nodes[0], "b", "one is low")
	freeSpace[1].Store(900)
	for i, n := range c.nodes {
		c.eventually("refusal", func() bool { return errors.Is(c.create(n, "two are low"), ErrFull) })
		if err := n.AbortUpload(t.Context(), refs[i]); err != nil {
			t.Errorf("node %d: AbortUpload = %v", i, err)
		}
		if _, err := n.Upload(t.Context(), refs[i]); !errors.Is(err, ErrUploadNotFound) {
			t.Errorf("node %d: aborted upload = %v", i, err)
		}
		if err := n.DeleteObject(t.Context(), "b", "none"); err != nil {
			t.Errorf("node %d: DeleteObject = %v", i, err)
		}
	}
	freeSpace[0].Store(1 << 30)
	c.eventually("growth", func() bool { return c.create(c.nodes[2], "one is low") == nil })
	c.sameState()
}

// createBucket creates a bucket. It retries after ErrFull, until the leader has learned that space was freed.
func (c *cluster) createBucket(n *testNode, name string) {
	c.t.Helper()
	c.eventually("space for bucket "+name, func() bool {
		err := n.CreateBucket(c.t.Context(), Bucket{Name: name})
		if err != nil && !errors.Is(err, ErrFull) {
			c.t.Fatalf("CreateBucket %s = %v", name, err)
		}
		return err == nil
	})
}

// A node without free space stores and acknowledges no entries, and does not lead. The other nodes continue
// without it, and it catches up automatically once space is freed.
func TestAFullNodeStopsStoringAndRecovers(t *testing.T) {
	t.Parallel()
	c, freeSpace := newFreeSpaceCluster(t, 3)
	setUpRegistry(t, c.nodes[0])
	for i, n := range c.nodes {
		freeSpace[i].Store(100)
		c.eventually("a node without free space", func() bool { return n.space.now() == spaceNone })
		c.leader(n)
		for j, other := range c.nodes {
			if other == n {
				continue
			}
			c.createBucket(other, fmt.Sprintf("%d-%d", i, j))
		}
		if a, b := n.raft.LastIndex(), c.leader(n).raft.LastIndex(); a >= b {
			t.Errorf("node %d is full and has entry %d of %d", i, a, b)
		}
		freeSpace[i].Store(1 << 30)
		c.eventually("the node to catch up", func() bool {
			_, err := n.Bucket(t.Context(), fmt.Sprintf("%d-%d", i, (i+1)%3))
			return err == nil
		})
	}
	for i := range c.nodes {
		freeSpace[i].Store(0)
	}
	c.eventually("no node that stores entries", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		return errors.Is(c.nodes[0].CreateBucket(ctx, Bucket{Name: "full"}), ErrUnavailable)
	})
	for i := range c.nodes {
		freeSpace[i].Store(1 << 30)
	}
	c.createBucket(c.nodes[0], "space again")
	c.sameState()
}

func TestSpaceLevelsHaveHysteresis(t *testing.T) {
	before := spaceEnough
	for _, step := range []struct {
		avail uint64
		want  spaceLevel
	}{
		{5000, spaceEnough}, {1000, spaceEnough}, {999, spaceLow}, {1100, spaceLow}, {1250, spaceEnough},
		{250, spaceLow}, {249, spaceNone}, {374, spaceNone}, {375, spaceLow}, {1249, spaceLow}, {1250, spaceEnough}, {0, spaceNone}, {2000, spaceEnough},
	} {
		if before = classifySpace(before, step.avail, 1000, 250); before != step.want {
			t.Fatalf("classifySpace at %d = %s, want %s", step.avail, before, step.want)
		}
	}
}

// The ballast file is small for an empty registry and grows with the registry, because shrinking the rows needs
// space to rewrite them.
func TestReservesGrowWithTheRegistry(t *testing.T) {
	dir := t.TempDir()
	var avail atomic.Uint64
	avail.Store(1 << 40)
	open := func() *space {
		s := openSpace(Config{fs: freeSpaceFS{vfs.Default, &avail}, Dir: dir, LowSpace: 64 << 20})
		t.Cleanup(s.releaseSpares)
		return s
	}
	ballast := func() int64 {
		var st unix.Stat_t
		if err := unix.Stat(filepath.Join(dir, ballastName), &st); err != nil {
			t.Fatal(err)
		}
		return st.Blocks * 512 >> 20
	}
	s := open()
	for _, step := range []struct{ registry, want int64 }{{0, 8}, {4, 8}, {10, 20}, {12, 20}, {500, 32}} {
		if err := os.WriteFile(filepath.Join(dir, journal.LogName), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(filepath.Join(dir, journal.LogName), step.registry<<20); err != nil {
			t.Fatal(err)
		}
		if s.refresh(); ballast() != step.want {
			t.Errorf("with %d MiB in the registry, the ballast is %d MiB, want %d", step.registry, ballast(), step.want)
		}
	}
	if err := os.Remove(filepath.Join(dir, journal.LogName)); err != nil {
		t.Fatal(err)
	}
	if open(); ballast() != 8 {
		t.Errorf("after a restart with an empty registry, the ballast is %d MiB, want 8", ballast())
	}
}

// mountSmall mounts a tmpfs of the given size, or skips the test if that is not permitted.
func mountSmall(t *testing.T, size int) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", size)); err != nil {
		t.Skipf("SKIPPED: mount: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, 0); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	return dir
}

// hog fills the file system except for rest bytes, and returns a function that frees the space again.
func hog(t *testing.T, dir string, rest uint64) (giveBack func()) {
	t.Helper()
	usage, err := vfs.Default.GetDiskUsage(dir)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "hog")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	size := int64(usage.AvailBytes) - int64(rest)
	for size > 0 && unix.Fallocate(int(f.Fd()), 0, 0, size) != nil {
		// the registry has written in the meantime; do not measure again, or a deleted ballast would be taken too
		size -= 64 << 10
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
	}
}

// The disk of one node, and later of all nodes, repeatedly fills up during writes. The test uses real file
// systems. Afterwards every node has every acknowledged write, without any manual recovery.
func TestFullDisksLoseNothing(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	const size = 192 << 20
	rnd := testrand.New(t)
	dirs := map[layout.NodeID]string{}
	var order []string
	c := newCluster(t, 3, func(cfg *Config) {
		if dirs[cfg.Node] == "" {
			dirs[cfg.Node] = mountSmall(t, size)
			order = append(order, dirs[cfg.Node])
		}
		cfg.Dir = filepath.Join(dirs[cfg.Node], "registry")
		cfg.LowSpace, cfg.SpaceInterval = 32<<20, 20*time.Millisecond
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 200, 50, 50*time.Millisecond
		cfg.Timeout = time.Second
	})
	t.Cleanup(c.close) // close the nodes before the file systems are unmounted
	inc := setUpRegistry(t, c.leader())
	ref := UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}
	retryUntilKnown(t, "CreateUpload", nil, func() error { return c.nodes[0].CreateUpload(t.Context(), Upload{UploadRef: ref}) })

	var mu sync.Mutex // guards acked
	acked := map[layout.PartNumber]layout.AttemptID{}
	var sequence atomic.Uint64
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	for _, n := range c.nodes {
		for range 2 {
			work.Go(func() {
				for ctx.Err() == nil {
					s := sequence.Add(1)
					p := testPart(layout.PartNumber(s%9999), 5<<20, layout.NewAttemptID(inc, n.Now(), s))
					switch err := n.CommitPart(ctx, ref, p); {
					case err == nil && s < 9999:
						mu.Lock()
						acked[p.Number] = p.Layout.Attempt
						mu.Unlock()
					case err != nil && !errors.Is(err, ErrUnavailable) && ctx.Err() == nil:
						t.Errorf("CommitPart: %v", err)
						return
					}
				}
			})
		}
	}
	count := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(acked)
	}
	grown := func(what string) {
		before := sequence.Load()
		c.eventually(what, func() bool { return sequence.Load() > before+20 || t.Failed() })
	}
	for round := range 6 {
		grown("writes with space")
		full := order[round%3 : round%3+1]
		if round >= 3 {
			full = order
		}
		var giveBack []func()
		for _, dir := range full {
			giveBack = append(giveBack, hog(t, dir, uint64(rnd.IntN(64<<10))))
		}
		if len(full) == 1 {
			grown("writes while one node is full")
		} else {
			c.eventually("no node that stores entries, or growth refused", func() bool {
				err := c.create(c.nodes[0], "full")
				return errors.Is(err, ErrUnavailable) || errors.Is(err, context.DeadlineExceeded)
			})
			c.eventually("an abort on full disks", func() bool {
				return c.nodes[0].AbortUpload(t.Context(), UploadRef{Bucket: "b", Key: "other", ID: layout.NewUploadID()}) == nil
			})
		}
		for _, f := range giveBack {
			f()
		}
		c.eventually("space again", func() bool { return c.create(c.nodes[round%3], "space") == nil })
	}
	stop()
	work.Wait()
	if count() == 0 {
		t.Fatal("nothing was acknowledged")
	}
	for i, n := range c.nodes {
		if err := n.failure(); err != nil {
			t.Fatalf("node %d is out of service: %v", i, err)
		}
	}
	for i, n := range c.nodes {
		c.eventually("space for all", func() bool { return n.space.now() == spaceEnough })
		s := n.Status()
		t.Logf("node %d: applied %d of %d, snapshot %d", i, s.AppliedIndex, s.CommitIndex, s.SnapshotIndex)
	}
	c.sameState()
	for i, n := range c.nodes {
		page, err := n.Parts(t.Context(), ref, -1, 10000)
		if err != nil {
			t.Fatalf("node %d: Parts: %v", i, err)
		}
		found := map[layout.PartNumber]layout.AttemptID{}
		for _, p := range page.Parts {
			found[p.Number] = p.Layout.Attempt
		}
		for number, attempt := range acked {
			if _, ok := found[number]; !ok {
				t.Errorf("node %d: part %d of attempt %s was acknowledged and is gone", i, number, attempt)
			}
		}
	}
	t.Logf("%d parts acknowledged of %d tried", count(), sequence.Load())
}

// If another program uses up all free space, a registry of any size can still apply the commands that shrink it,
// even after a restart.
func TestARegistryOfAnySizeCanShrinkOnAFullDisk(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, parts := range []int{0, 60_000} {
		t.Run(fmt.Sprintf("parts=%d", parts), func(t *testing.T) {
			if parts > 0 {
				testrace.Skip(t, "mostly work of one goroutine")
			}
			t.Parallel()
			dir := mountSmall(t, 512<<20)
			c := newCluster(t, 1, func(cfg *Config) {
				cfg.Dir, cfg.LowSpace, cfg.SpaceInterval = filepath.Join(dir, "registry"), 0, 20*time.Millisecond
				cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 200, 50, 50*time.Millisecond
			})
			t.Cleanup(c.close) // close the node before the file system is unmounted
			n := c.leader()
			inc := setUpRegistry(t, n)
			var refs []UploadRef
			for from := 0; from <= parts; from += 10_000 {
				refs = append(refs, newUpload(t, n, "b", "k"))
				if err := commitMany(t, n, refs[len(refs)-1], inc, from, min(10_000, parts-from)); err != nil {
					t.Fatal(err)
				}
			}
			giveBack := hog(t, dir, 0)
			for i, ref := range refs {
				c.eventually("an abort on a full disk", func() bool { return n.AbortUpload(t.Context(), ref) == nil })
				if i == len(refs)/2 {
					c.stop(n)
					c.start(n)
				}
			}
			c.eventually("all garbage to be freed", func() bool { return freeOne(t, n) })
			giveBack()
			c.createBucket(n, "space again")
		})
	}
}

// freeOne takes some parts off the garbage queue, and reports whether it is empty.
func freeOne(t *testing.T, n *testNode) (empty bool) {
	queue, err := n.Garbage(nil, 1)
	if err != nil || len(queue) == 0 {
		return err == nil
	}
	g := queue[0]
	parts, err := n.GarbageParts(g, -1, 1000)
	if err != nil {
		t.Fatal(err)
	}
	freed := FreedGarbage{Since: g.Since, Sequence: g.Sequence, Upload: g.Upload}
	for _, p := range parts {
		freed.Parts = append(freed.Parts, FreedPart{Number: p.Number, Attempt: p.Layout.Attempt})
	}
	if err := n.FreeGarbage(t.Context(), []FreedGarbage{freed}); err != nil && !errors.Is(err, ErrUnavailable) {
		t.Fatal(err)
	}
	return false
}

// faultyLog is a log whose appends may fail.
type faultyLog struct {
	journal.File
	fails *atomic.Bool
}

func (l faultyLog) StoreLogs(logs []*raft.Log) error {
	if l.fails.Load() {
		return &os.PathError{Op: "write", Path: "raft.db", Err: syscall.EIO}
	}
	return l.File.StoreLogs(logs)
}

// A disk fault takes only the affected node out of service, and Run reports the cause. Once the disk works again,
// the same copy can be reopened.
func TestDiskFaultTakesTheNodeOutOfService(t *testing.T) {
	t.Parallel()
	fails := map[layout.NodeID]*atomic.Bool{}
	c := newCluster(t, 3, func(cfg *Config) {
		if fails[cfg.Node] == nil {
			fails[cfg.Node] = &atomic.Bool{}
		}
		f := fails[cfg.Node]
		cfg.openLog = func(path string, create bool) (journal.File, error) {
			l, err := journal.OpenFile(path, create)
			return faultyLog{l, f}, err
		}
	})
	setUpRegistry(t, c.nodes[0])
	bad := c.leader()
	fails[bad.id].Store(true)
	for i, n := range c.nodes {
		if n != bad {
			if err := n.CreateBucket(t.Context(), Bucket{Name: fmt.Sprintf("after-%d", i)}); err != nil {
				t.Errorf("CreateBucket through node %d = %v", i, err)
			}
		}
	}
	if err := bad.Run(t.Context()); !errors.Is(err, ErrDiskFault) || !errors.Is(err, syscall.EIO) {
		t.Errorf("Run of the node with the fault = %v, want ErrDiskFault", err)
	}
	if _, err := bad.Bucket(t.Context(), "b"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("look-up on it = %v, want ErrUnavailable", err)
	}
	c.stop(bad)
	if err := c.tryStart(bad); err != nil {
		t.Fatalf("Open before the first append = %v", err)
	}
	if err := bad.Run(t.Context()); !errors.Is(err, ErrDiskFault) {
		t.Errorf("Run with a disk that still fails = %v, want ErrDiskFault", err)
	}
	c.stop(bad)
	fails[bad.id].Store(false)
	c.startAgain(bad)
	if err := bad.CreateBucket(t.Context(), Bucket{Name: "well again"}); err != nil {
		t.Errorf("CreateBucket on the node that had the fault = %v", err)
	}
	c.sameState()
}

// childEnv is the environment variable that names the test running in a child process.
const childEnv = "METADATA_TEST_CHILD"

// inChild runs the current test again in a child process. It returns true in the child and false in the parent.
func inChild(t *testing.T) bool {
	t.Helper()
	if os.Getenv(childEnv) == t.Name() {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
	cmd.Env = append(os.Environ(), childEnv+"="+t.Name())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("child: %v\n%s", err, out)
	}
	return false
}

// commitMany commits parts of an upload in full batches.
func commitMany(t *testing.T, n *testNode, ref UploadRef, inc layout.Incarnation, from, count int) error {
	for i := from; i < from+count; i += txn.MaxBatchCommands {
		var commands []catalog.Proposal
		for j := i; j < min(from+count, i+txn.MaxBatchCommands); j++ {
			p := testPart(layout.PartNumber(j%10000), 5<<20, layout.NewAttemptID(inc, 0, uint64(j)))
			enc, err := catalog.EncodeCommand(commitCommand(ref, p))
			if err != nil {
				return err
			}
			commands = append(commands, enc)
		}
		for _, out := range n.local.submit(t.Context(), commands...) {
			if err := errors.Join(out.err, out.result.Err()); err != nil {
				return err
			}
		}
	}
	return nil
}

// A process that reaches its limit of open files uses the spare descriptors to create new tables for the rows, and
// loses no data.
func TestOutOfFiles(t *testing.T) {
	if !inChild(t) {
		return
	}
	c := newCluster(t, 1, nil)
	n := c.leader()
	inc := setUpRegistry(t, n)
	ref := newUpload(t, n, "b", "k")
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	before := limit
	limit.Cur = 256
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	var taken []*os.File
	for {
		f, err := os.Open("/dev/null")
		if errors.Is(err, syscall.EMFILE) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		taken = append(taken, f)
	}
	const rounds, count = 3, 1000
	g, _ := n.state.Acquire()
	for round := range rounds { // each flush creates new files
		if err := commitMany(t, n, ref, inc, round*count, count); err != nil {
			t.Fatalf("commit: %v", err)
		}
		flushed, err := g.DB.AsyncFlush()
		if err != nil {
			t.Fatalf("flush: %v", err)
		}
		<-flushed
	}
	n.state.Release(g)
	for _, f := range taken {
		_ = f.Close()
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	if page, err := n.Parts(t.Context(), ref, -1, 10); err != nil || page.Total != rounds*count {
		t.Errorf("Parts = %d, %v; want %d", page.Total, err, rounds*count)
	}
	c.stop(n)
	c.start(n)
	if page, err := n.Parts(t.Context(), ref, -1, 10); err != nil || page.Total != rounds*count {
		t.Errorf("Parts after a restart = %d, %v; want %d", page.Total, err, rounds*count)
	}
}

func TestAReadWithoutFileDescriptorsIsUnavailable(t *testing.T) {
	n := newCluster(t, 1, nil).leader()
	err := n.view(func(pebble.Reader) error { return &os.PathError{Op: "open", Path: "000006.sst", Err: syscall.EMFILE} })
	if !errors.Is(err, ErrUnavailable) || n.inService() != nil {
		t.Errorf("the read fails with %v, and the registry reports %v", err, n.inService())
	}
}

// brokenFS fails every write to the matching files while broken is set.
type brokenFS struct {
	vfs.FS
	broken *atomic.Bool
	files  string // a glob pattern for the file names
}

func (f brokenFS) Unwrap() vfs.FS { return f.FS }

func (f brokenFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, c)
	if match, _ := filepath.Match(f.files, filepath.Base(name)); err == nil && match {
		file = brokenFile{file, f.broken}
	}
	return file, err
}

func (f brokenFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name, c, o...)
	if match, _ := filepath.Match(f.files, filepath.Base(name)); err == nil && match {
		file = brokenFile{file, f.broken}
	}
	return file, err
}

type brokenFile struct {
	vfs.File
	broken *atomic.Bool
}

func (f brokenFile) WriteAt(b []byte, at int64) (int, error) {
	if f.broken.Load() {
		return 0, syscall.EIO
	}
	return f.File.WriteAt(b, at)
}

func (f brokenFile) Write(b []byte) (int, error) {
	if f.broken.Load() {
		return 0, syscall.EIO
	}
	return f.File.Write(b)
}

// If the rows cannot be written, the registry goes out of service, but the process neither exits nor hangs in
// Close. The acknowledged writes are in the log, so the copy can be reopened once the disk works.
func TestRowsThatCannotBeWrittenEndTheService(t *testing.T) {
	t.Parallel()
	testRowsThatCannotBeWritten(t, "*.sst")
}

// The same holds if Pebble cannot write its manifest, where by default it would exit the process. Pebble then
// leaks goroutines, so this test runs in a child process.
func TestAManifestThatCannotBeWrittenEndsTheService(t *testing.T) {
	if inChild(t) {
		testRowsThatCannotBeWritten(t, "MANIFEST-*")
	}
}

func testRowsThatCannotBeWritten(t *testing.T, files string) {
	broken := map[layout.NodeID]*atomic.Bool{}
	c := newCluster(t, 3, func(cfg *Config) {
		if broken[cfg.Node] == nil {
			broken[cfg.Node] = &atomic.Bool{}
		}
		cfg.fs = brokenFS{vfs.Default, broken[cfg.Node], files}
	})
	inc := setUpRegistry(t, c.nodes[0])
	ref := newUpload(t, c.nodes[0], "b", "k")
	bad := c.leader()
	broken[bad.id].Store(true)
	c.eventually("the end of its service", func() bool {
		if g, ok := bad.state.Acquire(); ok {
			_, _ = g.DB.AsyncFlush() // the flush is meant to fail
			bad.state.Release(g)
		}
		_ = commitMany(t, bad, ref, inc, 0, 100)
		return bad.failure() != nil
	})
	if err := bad.Run(t.Context()); !errors.Is(err, ErrDiskFault) {
		t.Errorf("Run = %v, want ErrDiskFault", err)
	}
	next := c.leader(bad)
	if err := next.CreateBucket(t.Context(), Bucket{Name: "after"}); err != nil {
		t.Errorf("CreateBucket through another node = %v", err)
	}
	c.stop(bad)
	c.sameState()
	broken[bad.id].Store(false)
	c.startAgain(bad)
	c.sameState()
}

// startAgain renews and reopens the copy of a node after a disk fault.
func (c *cluster) startAgain(n *testNode) {
	c.t.Helper()
	if err := Renew(n.dir); err != nil {
		c.t.Fatal(err)
	}
	c.start(n)
}
