package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

func aTrace() Trace {
	return Trace{Node: layout.NewNodeID(), Name: "node1", Cluster: layout.NewClusterID(), Since: time.Unix(1700000000, 0).UTC()}
}

func mustFind(t *testing.T, dir string, want Trace) {
	t.Helper()
	if got, found, err := FindTrace(dir); err != nil || !found || got != want {
		t.Errorf("FindTrace = %+v, %t, %v; want %+v", got, found, err, want)
	}
}

// leaveOneTrace treats dir as part of the root file system. If /tmp is a mount, LeaveTrace would also write into /.
func leaveOneTrace(dir string, trace Trace) error {
	return leaveTrace(dir, trace, func(string) (string, error) { return "/", nil })
}

func TestATraceOutlivesItsDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if got, found, err := FindTrace(dir); err != nil || found {
		t.Fatalf("FindTrace of a new directory = %+v, %t, %v", got, found, err)
	}
	first, second := aTrace(), aTrace()
	for _, trace := range []Trace{first, first, second} { // each trace replaces the previous trace
		if err := leaveOneTrace(dir, trace); err != nil {
			t.Fatal(err)
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		mustFind(t, dir, trace)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	mustFind(t, link, second)
	if _, found, err := FindTrace(filepath.Dir(dir)); found || err != nil {
		t.Errorf("the directory above has a trace: %t, %v", found, err)
	}
}

// A trace file that a crash has truncated still shows that a node used the directory. An empty file, which an
// operator may create in advance, does not.
func TestATraceMayBeShort(t *testing.T) {
	dir := t.TempDir()
	for content, want := range map[string]bool{"": false, "{\"node\":": true} {
		if err := os.WriteFile(dir+traceSuffix, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, found, err := FindTrace(dir); found != want || err != nil || !got.Node.IsZero() {
			t.Errorf("FindTrace beside %q = %+v, %t, %v", content, got, found, err)
		}
	}
	if err := os.Remove(dir + traceSuffix); err != nil {
		t.Fatal(err)
	}
}

// If the data directory is below the mount point of its drive, the trace is still found after the drive is
// unmounted.
func TestATraceIsFoundWithoutTheDrive(t *testing.T) {
	testtier.Gate(t)
	mount := filepath.Join(t.TempDir(), "drive")
	dir := filepath.Join(mount, "of", "node1")
	if err := os.Mkdir(mount, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("none", mount, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("SKIPPED: no mounts here: %v", err)
	}
	mounted := true
	t.Cleanup(func() {
		if mounted {
			_ = unix.Unmount(mount, unix.MNT_DETACH)
		}
	})
	trace := aTrace()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := LeaveTrace(dir, trace); err != nil {
		t.Fatal(err)
	}
	mustFind(t, dir, trace)
	if err := unix.Unmount(mount, 0); err != nil {
		t.Fatal(err)
	}
	mounted = false
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	mustFind(t, dir, trace)
	if _, found, err := FindTrace(filepath.Join(mount, "of")); found || err != nil {
		t.Errorf("another directory on the drive has the trace: %t, %v", found, err)
	}
}

func TestADirectoryThatWasCovered(t *testing.T) {
	root := t.TempDir()
	dir, drive := filepath.Join(root, "data"), filepath.Join(root, "drive")
	for _, d := range []string{dir, drive} {
		if err := os.Mkdir(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	lock, err := Lock(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	check := func(what string, fresh, want bool) {
		t.Helper()
		if err := Covered(dir, lock, fresh); (err != nil) != want || err != nil && !errors.Is(err, ErrCovered) {
			t.Errorf("%s: %v", what, err)
		}
	}
	check("its own", true, false)
	if err := Save(dir, newIdentity("node1")); err != nil {
		t.Fatal(err)
	}
	check("its own, with its identity", false, false)
	check("an identity that is not its own", true, true)

	other, err := Lock(drive)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(dir, filepath.Join(root, "hidden")); err != nil {
		t.Fatal(err)
	}
	check("nothing is there", false, false)
	if err := os.Rename(drive, dir); err != nil {
		t.Fatal(err)
	}
	check("a drive in use by another process", false, false)
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	check("a drive", false, true)
	check("a drive, before anything was kept", true, true)

	// After a shutdown, XFS fails every call, even on an open file.
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	check("a drive in place of a failed one", false, true)
	if err := os.Rename(dir, drive); err != nil {
		t.Fatal(err)
	}
	check("a failed drive", false, false)
}
