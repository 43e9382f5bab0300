package journal

import (
	"errors"
	"io"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// unsyncedRegistry returns a file system in the state that a failed sync leaves: the files in the directory r can
// be read in full, but a power loss would revert their newest bytes. want holds the readable contents by file
// name.
func unsyncedRegistry(t *testing.T) (fs *vfs.MemFS, want map[string]string) {
	t.Helper()
	fs, want = vfs.NewCrashableMem(), map[string]string{}
	if err := fs.MkdirAll("r/state/state-1", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"", "r", "r/state"} {
		if err := disk.SyncDir(fs, dir); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{LogName, WitnessName, VoteName, "state/state-1/000001.sst"} {
		path := filepath.Join("r", name)
		f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		old, fresh := strings.Repeat("old ", 1<<19), "fresh of "+name
		_, errOld := f.Write([]byte(old)) // pass a copy, because Write may overwrite its argument in race builds
		err = errors.Join(errOld, f.Sync(), disk.SyncDir(fs, filepath.Dir(path)))
		_, errFresh := f.WriteAt([]byte(fresh), 0)
		if err := errors.Join(err, errFresh, f.Close()); err != nil {
			t.Fatal(err)
		}
		want[name] = fresh + old[len(fresh):]
	}
	return fs, want
}

func contents(t *testing.T, fs vfs.FS, name string) string {
	t.Helper()
	f, err := fs.Open(filepath.Join("r", name))
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// After Renew, a power loss preserves everything that could be read from the log, witness and vote files,
// including bytes that had never been synced.
func TestRenewMakesDurableWhatCanBeRead(t *testing.T) {
	fs, want := unsyncedRegistry(t)
	if err := Renew(fs, "r"); err != nil {
		t.Fatal(err)
	}
	after := fs.CrashClone(vfs.CrashCloneCfg{})
	for _, name := range []string{LogName, WitnessName, VoteName} {
		if got := contents(t, after, name); got != want[name] {
			t.Errorf("%s after the power loss has %d bytes that begin with %.20q, want %.20q", name, len(got), got, want[name])
		}
	}
	names, err := fs.List("r")
	if err != nil || strings.Contains(strings.Join(names, " "), disk.NewSuffix) {
		t.Errorf("left in the directory: %v, %v", names, err)
	}
}

// If any write fails, Renew returns an error that does not count as damage. If a file cannot be read although
// writes succeed, Renew reports damage. In both cases, the contents of the files stay the same.
func TestRenewOnADiskThatStillFails(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	inject := func(fault func(op errorfs.Op) bool) errorfs.Injector {
		return errorfs.InjectorFunc(func(op errorfs.Op) error {
			if fault(op) {
				return syscall.EIO
			}
			return nil
		})
	}
	check := func(when string, injector errorfs.Injector, damage bool) (failed bool) {
		fs, want := unsyncedRegistry(t)
		err := Renew(errorfs.Wrap(fs, injector), "r")
		if err != nil && (!errors.Is(err, syscall.EIO) || errors.Is(err, disk.ErrDamaged) != damage) {
			t.Errorf("%s: renew = %v, want damage: %t", when, err, damage)
		}
		for name, want := range want {
			if got := contents(t, fs, name); got != want {
				t.Errorf("%s: %s begins with %.20q, want %.20q", when, name, got, want)
			}
		}
		return err != nil
	}
	for n := 0; ; n++ {
		writes := 0
		if !check("a write", inject(func(op errorfs.Op) bool {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				writes++
				return writes == n+1
			}
			return false
		}), false) {
			if n < 10 {
				t.Errorf("there were only %d writes to fail", n)
			}
			break
		}
	}
	for _, name := range []string{LogName, WitnessName, VoteName, "000001.sst"} {
		if !check("reading "+name, inject(func(op errorfs.Op) bool {
			return op.Kind == errorfs.OpFileRead && filepath.Base(op.Path) == name
		}), true) {
			t.Errorf("renew did not read %s", name)
		}
	}
}
