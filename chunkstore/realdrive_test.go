//go:build linux

package chunkstore_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

// workerDir is an environment variable that turns this test binary into a worker process. The worker writes and
// deletes chunks in the store in that directory until it is killed, and prints each step.
const workerDir = "CHUNKSTORE_TEST_WORKER_DIR"

// A worker deletes each chunk after writing workerKeeps further ones, but keeps one in every workerSpare chunks.
const (
	workerKeeps = 12
	workerSpare = 5
)

func workerSize(n int) int { return []int{100, 66_000, 600_000, 65_536, 1_400_000}[n%5] }

// TestWorker is not a test, but the main function of the worker process.
func TestWorker(t *testing.T) {
	dir := os.Getenv(workerDir)
	if dir == "" {
		t.Skip("helper: runs as a process of other tests")
	}
	first, _ := strconv.Atoi(os.Getenv(workerDir + "_FIRST"))
	d, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: dir, Cluster: testCluster, SegmentBytes: 4 << 20})
	if err != nil {
		fmt.Println("failed", err)
		os.Exit(3)
	}
	fmt.Println("open")
	for n := first; n < first+2000; n++ {
		id := chunkstoretest.ID(n)
		fmt.Println("writing", n)
		if err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, workerSize(n))); err != nil {
			fmt.Println("failed", err)
			os.Exit(3)
		}
		fmt.Println("wrote", n)
		if victim := n - workerKeeps; victim >= first && victim%workerSpare != 0 {
			fmt.Println("deleting", victim)
			if err := d.Delete(t.Context(), chunkstoretest.ID(victim)); err != nil {
				fmt.Println("failed", err)
				os.Exit(3)
			}
			fmt.Println("deleted", victim)
		}
	}
}

// workerLog maps each chunk number to the last step that a worker printed for it, such as "wrote" or "deleting".
type workerLog map[int]string

// work runs a worker, prefixed by command if one is given, and records its output in w. It calls stop once the
// worker has printed the given number of lines, and returns when the worker exits.
func (w workerLog) work(t *testing.T, dir string, first, lines int, stop func(*exec.Cmd), command ...string) {
	t.Helper()
	command = append(command, os.Args[0], "-test.run=^TestWorker$")
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(os.Environ(), workerDir+"="+dir, workerDir+"_FIRST="+strconv.Itoa(first))
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.SysProcAttr = &unix.SysProcAttr{Setpgid: true} // use a process group, so that kill ends both strace and the worker
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	scanner := bufio.NewScanner(out)
	for said := 0; scanner.Scan(); {
		verb, number, ok := strings.Cut(scanner.Text(), " ")
		if n, err := strconv.Atoi(number); ok && err == nil {
			w[n] = verb
		}
		if said++; said == lines {
			stop(cmd)
		}
	}
	_ = cmd.Wait() // the worker was killed or its drive failed, so an error is expected
}

// check opens the store and compares its chunks with what the workers printed.
func (w workerLog) check(t *testing.T, dir string) {
	t.Helper()
	d, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: dir, Cluster: testCluster, SegmentBytes: 4 << 20})
	if err != nil {
		t.Errorf("open: %v", err)
		return
	}
	defer d.Close()
	if err := d.Fenced(); err != nil {
		t.Errorf("the store is fenced: %v", err)
	}
	for n, verb := range w {
		id := chunkstoretest.ID(n)
		got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1)
		exact := err == nil && bytes.Equal(got, chunkstoretest.Content(id, workerSize(n)))
		gone := errors.Is(err, chunkstore.ErrNotFound)
		if verb == "wrote" && !exact || verb == "deleted" && !gone || !exact && !gone {
			t.Errorf("chunk %d, of which was said %q, is %d bytes, %v", n, verb, len(got), err)
		}
		switch {
		case exact:
			w[n] = "wrote"
		case gone:
			w[n] = "deleted"
		}
	}
}

// TestKilledAtAnySystemCall uses strace to kill a worker as it enters a randomly chosen system call that changes
// files, and then checks the store.
func TestKilledAtAnySystemCall(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	strace, err := exec.LookPath("strace")
	if err != nil {
		t.Skip("SKIPPED: there is no strace here")
	}
	if out, err := exec.Command(strace, "-o", "/dev/null", "true").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: strace may not trace: %s", out)
	}
	rng := testrand.New(t)
	dir := t.TempDir()
	said := workerLog{}
	const rounds = 10
	for round := range rounds {
		call := []string{"pwrite64", "pwritev", "fdatasync", "fallocate", "openat", "unlinkat", "ftruncate"}[rng.IntN(7)]
		at := 1 + rng.IntN(20)
		said.work(t, dir, 10_000*round, 200, kill, strace, "-f", "-qq", "-o", "/dev/null",
			"-e", "trace="+call, "-e", fmt.Sprintf("inject=%s:signal=KILL:when=%d", call, at))
		said.check(t, dir)
		if t.Failed() {
			t.Fatalf("round %d: killed at %s number %d", round, call, at)
		}
	}
	checkWorked(t, said)
}

func kill(cmd *exec.Cmd) { _ = unix.Kill(-cmd.Process.Pid, unix.SIGKILL) }

// checkWorked checks that the workers wrote and deleted enough chunks for the test to be meaningful.
func checkWorked(t *testing.T, said workerLog) {
	t.Helper()
	wrote, deleted := 0, 0
	for _, verb := range said {
		switch verb {
		case "wrote":
			wrote++
		case "deleted":
			deleted++
		}
	}
	t.Logf("%d chunks kept, %d gone", wrote, deleted)
	if wrote < 20 || deleted < 20 {
		t.Errorf("workers left %d chunks and deleted %d; that proves little", wrote, deleted)
	}
}

// ext4Shutdown is the ioctl EXT4_IOC_SHUTDOWN. With the flag noLogFlush, it simulates a power cut: the file system
// fails all further operations, and discards whatever has not reached the drive.
const (
	ext4Shutdown  = 0x8004587d
	noLogFlush    = 2
	imageMegabyte = 96
)

// aloneWithMounts is an environment variable that is set in a process with its own mount namespace.
const aloneWithMounts = "CHUNKSTORE_TEST_ALONE_WITH_MOUNTS"

// runAlone runs the current test again in a process with its own mount namespace. If the test's mounts were
// shared, any other process that creates a namespace would copy them, which keeps a file system alive after it is
// unmounted here. Mounting the image again would then return the same file system that was shut down.
func runAlone(t *testing.T) {
	t.Helper()
	args := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(arg string) bool { return strings.HasPrefix(arg, "-test.testlogfile") })
	cmd := exec.Command(os.Args[0], append(args, "-test.run=^"+t.Name()+"$", "-test.count=1", "-test.v")...)
	cmd.Env = append(os.Environ(), aloneWithMounts+"=1")
	cmd.SysProcAttr = &unix.SysProcAttr{Unshareflags: unix.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	switch {
	case errors.Is(err, unix.EPERM):
		t.Skip("SKIPPED: no mount namespace may be made here")
	case err != nil:
		t.Fatalf("%v\n%s", err, out)
	case bytes.Contains(out, []byte("--- SKIP")):
		t.Skipf("SKIPPED: %s", out)
	}
}

// TestPowerCutOfARealDrive shuts down a real ext4 file system while a worker is using a store on it. It then
// mounts the file system again and checks the store.
func TestPowerCutOfARealDrive(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	if !withMounts(t) {
		return
	}
	drive := mountDrive(t, imageMegabyte)
	dir := drive.dir
	rng := testrand.New(t)
	store := filepath.Join(dir, "store")
	said := workerLog{}
	const rounds = 6
	for round := range rounds {
		refused := false
		said.work(t, store, 10_000*round, 10+rng.IntN(150), func(cmd *exec.Cmd) {
			refused = shutDown(dir) != nil
			if refused {
				kill(cmd)
			}
		})
		if refused {
			t.Skip("SKIPPED: the kernel does not cut ext4 off")
		}
		drive.unmount(t)
		drive.mount(t)
		// The store may have correctly fenced itself (stopped accepting writes), because a sync did fail. Remove
		// the marker file, as an operator would.
		_ = os.Remove(filepath.Join(store, "fenced"))
		said.check(t, store)
		if t.Failed() {
			t.Fatalf("round %d", round)
		}
	}
	checkWorked(t, said)
}

func shutDown(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.IoctlSetPointerInt(int(f.Fd()), ext4Shutdown, noLogFlush)
}

// withMounts reports whether this process has its own mount namespace, and so should run the test. If not,
// withMounts has already run the test in a subprocess, and the caller should return.
func withMounts(t *testing.T) bool {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: mounting needs root")
	}
	alone := os.Getenv(aloneWithMounts) != ""
	if !alone {
		runAlone(t)
	}
	return alone
}

// drive is a file system in an image file, mounted through a loop device.
type drive struct {
	image, dir string
	mounted    bool
}

// mountDrive creates an ext4 drive of the given size in MiB, and mounts it until the end of the test.
func mountDrive(t *testing.T, megabytes int64) *drive {
	t.Helper()
	return mountFormatted(t, megabytes, "mkfs.ext4", "-q", "-F", "-m", "0")
}

func mountFormatted(t *testing.T, megabytes int64, mkfs string, options ...string) *drive {
	t.Helper()
	d := &drive{image: filepath.Join(t.TempDir(), "drive"), dir: t.TempDir()}
	if err := errors.Join(os.WriteFile(d.image, nil, 0o600), os.Truncate(d.image, megabytes<<20)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(run(mkfs, append(options, d.image)...), run("mount", "-o", "loop", d.image, d.dir)); err != nil {
		t.Skipf("SKIPPED: no file system to try: %v", err)
	}
	d.mounted = true
	t.Cleanup(func() {
		if d.mounted {
			_ = run("umount", d.dir)
		}
	})
	return d
}

func (d *drive) mount(t *testing.T) {
	t.Helper()
	if err := run("mount", "-o", "loop", d.image, d.dir); err != nil {
		t.Fatal(err)
	}
	d.mounted = true
}

// unmount unmounts the drive, and retries while a process is still using it.
func (d *drive) unmount(t *testing.T) {
	t.Helper()
	err := run("umount", d.dir)
	for deadline := time.Now().Add(time.Minute); err != nil && time.Now().Before(deadline); err = run("umount", d.dir) {
		time.Sleep(20 * time.Millisecond)
	}
	if err != nil {
		t.Fatal(err)
	}
	d.mounted = false
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return nil
}

// TestAFullDriveIsOpenedAndEmptied fills a drive to the last byte with an unrelated file. The store must still
// open, serve reads and delete chunks.
func TestAFullDriveIsOpenedAndEmptied(t *testing.T) {
	testtier.Gate(t)
	if !withMounts(t) {
		return
	}
	drive := mountDrive(t, 32)
	cfg := chunkstore.DiskConfig{Dir: filepath.Join(drive.dir, "store"), SegmentBytes: 4 << 20}
	const chunks, size = 12, 700_000
	write := func(s chunkstore.Store, n int) error {
		return chunkstoretest.Write(t.Context(), s, chunkstoretest.ID(n), nil, chunkstoretest.Content(chunkstoretest.ID(n), size))
	}
	check := func(s chunkstore.Store, n int) {
		t.Helper()
		got, err := chunkstoretest.Read(t.Context(), s, chunkstoretest.ID(n), 0, -1)
		if err != nil || !bytes.Equal(got, chunkstoretest.Content(chunkstoretest.ID(n), size)) {
			t.Errorf("chunk %d is %d bytes, %v", n, len(got), err)
		}
	}
	d := openDisk(t, cfg)
	for n := range chunks {
		if err := write(d, n); err != nil {
			t.Fatal(err)
		}
	}
	filler, err := os.Create(filepath.Join(drive.dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	fill := func() {
		for block := make([]byte, 1<<20); len(block) > 0; {
			if _, err := filler.Write(block); err != nil {
				block = block[:len(block)/2]
			}
		}
		if err := filler.Sync(); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 { // the first store was opened with free space, and the second on a full drive
		fill()
		if err := d.Close(); err != nil {
			t.Error(err)
		}
		fill()
		d = openDisk(t, cfg)
		if err := d.Fenced(); err != nil {
			t.Fatalf("a store is fenced because its drive is full: %v", err)
		}
		if err := write(d, chunks); !errors.Is(err, chunkstore.ErrFull) {
			t.Fatalf("write on a full drive = %v, want ErrFull", err)
		}
		for n := range chunks {
			check(d, n)
		}
	}
	for n := range chunks - 1 {
		if err := d.Delete(t.Context(), chunkstoretest.ID(n)); err != nil {
			t.Fatalf("delete on a full drive = %v", err)
		}
	}
	check(d, chunks-1)
	wrote := errors.New("not tried")
	for deadline := time.Now().Add(time.Minute); wrote != nil && time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		wrote = write(d, chunks)
	}
	if wrote != nil {
		t.Fatalf("no space for a chunk after %d were deleted: %v", chunks-1, wrote)
	}
	check(d, chunks)
	if _, err := chunkstoretest.Read(t.Context(), d, chunkstoretest.ID(0), 0, -1); !errors.Is(err, chunkstore.ErrNotFound) {
		t.Errorf("a chunk deleted on a full drive = %v", err)
	}
}

// TestAReadOnlyDriveIsOpened reads from a drive that was remounted read-only, as the kernel does after file system
// errors.
func TestAReadOnlyDriveIsOpened(t *testing.T) {
	testtier.Gate(t)
	if !withMounts(t) {
		return
	}
	drive := mountDrive(t, 32)
	cfg := chunkstore.DiskConfig{Dir: filepath.Join(drive.dir, "store")}
	content := chunkstoretest.Content(chunkstoretest.ID(1), 700_000)
	d := openDisk(t, cfg)
	if err := errors.Join(chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(1), nil, content), d.Close(),
		run("mount", "-o", "remount,ro", drive.dir)); err != nil {
		t.Fatal(err)
	}
	d = openDisk(t, cfg)
	if err := d.Fenced(); !errors.Is(err, unix.EROFS) {
		t.Errorf("Fenced() on a read-only drive = %v", err)
	}
	if got, err := chunkstoretest.Read(t.Context(), d, chunkstoretest.ID(1), 0, -1); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
	if err := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(2), nil, content); !errors.Is(err, chunkstore.ErrFenced) {
		t.Errorf("write = %v", err)
	}
	cfg.Cluster = testCluster
	if _, err := chunkstore.OpenDisk(cfg); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("opened twice: %v", err)
	}
	if err := errors.Join(d.Close(), run("mount", "-o", "remount,rw", drive.dir)); err != nil {
		t.Fatal(err)
	}
	d = openDisk(t, cfg)
	if err := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(2), nil, content); err != nil {
		t.Errorf("write once the drive takes writes again = %v", err)
	}
}
