package robustness

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// otherDrive returns a directory on another file system than dir.
func otherDrive(t *testing.T, dir string) string {
	t.Helper()
	other, err := os.MkdirTemp("/dev/shm", "partstore-robustness-") //nolint:usetesting // which would be on the drive of dir
	if err != nil {
		t.Skip("SKIPPED: there is no second file system: ", err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(other); err != nil {
			t.Error(err)
		}
	})
	if !datadir.OnOtherDrive(dir, other) {
		t.Skipf("SKIPPED: %s and %s are on one file system", dir, other)
	}
	return other
}

// Property: on a node with two drives, a SIGKILL and the loss of the drive of the data
// directory lose nothing that was acknowledged: "partd recover" makes the directory again,
// with the registry and who the node is.
func TestTheLossOfTheDataDriveLosesNothing(t *testing.T) {
	testtier.Gate(t)
	other := otherDrive(t, t.TempDir())
	c := startNodes(t, 1, "PARTSTORE_STORE_DIRS="+other)
	c.AwaitStatus(1, "a mirror", func(s admin.Status) bool { return s.Mirror != "" })
	cfg := c.loadConfig(16, testrand.New(t).Uint64())
	cfg.Retries = 5 // they must give up before the recovery
	writers := c.newBook().start(cfg, `{keys: {count: 100000}, mix: [{do: put, size: "1-150000,30000-150000:3"}]}`)
	c.progress(200, writers.successes)
	c.Must(c.Kill(1))
	writers.stop()
	c.Must(os.RemoveAll(c.DataDir(1)))
	lost := c.recoverDir(other)
	c.Must(c.Start(1))
	c.AwaitReady()
	writers.verify()
	c.partctl(0, "drive", "replace", lost, "--override", "allow-data-loss", "--admin", c.AdminURL(1))
	c.partctl(0, "registry", "release", "--admin", c.AdminURL(1))
	c.AwaitStatus(1, "a second copy of everything", func(s admin.Status) bool {
		// The machine's drives may be nearly full, or differ in size, which is another matter.
		other := func(r admin.Reason) bool {
			return r.Code != admin.ReasonDrivesFilling && r.Code != admin.ReasonCapacityLimited
		}
		return !slices.ContainsFunc(s.Reasons, other) && s.Survives == "drive" && s.Mirror != ""
	})
}

// recoverDir makes the data directory again, first without confirmation, and returns the store
// that was in it.
func (c *cluster) recoverDir(stores string) (lost string) {
	c.T.Helper()
	args := []string{"recover", "--data-dir", c.DataDir(1), "--store-dirs", stores}
	shown, err := exec.Command(partd, args...).CombinedOutput()
	confirm := regexp.MustCompile(`--confirm [0-9a-f]+`).Find(shown)
	if _, errDir := os.Stat(filepath.Join(c.DataDir(1), datadir.IdentityFile)); err != nil || confirm == nil || errDir == nil {
		c.T.Fatalf("partd recover: %v, %s", err, shown)
	}
	done, err := exec.Command(partd, append(args, strings.Fields(string(confirm))...)...).CombinedOutput()
	store := regexp.MustCompile(`drive replace ([0-9a-f]+)`).FindSubmatch(done)
	if err != nil || store == nil {
		c.T.Fatalf("partd recover %s: %v, %s", confirm, err, done)
	}
	return string(store[1])
}

func TestTheMirrorLeavesARetiredDrive(t *testing.T) {
	testtier.Slow(t)
	first, second := otherDrive(t, t.TempDir()), otherDrive(t, t.TempDir())
	dirs := strings.Join([]string{first, second, t.TempDir()}, ",") // the third shares the data directory's file system
	s := startSmall(t, 1, nil, "PARTSTORE_STORE_DIRS="+dirs, "PARTSTORE_SCHEME=1+1")
	awaitMirror := func(drive string) {
		t.Helper()
		s.AwaitStatus(1, "the mirror is on "+drive, func(st admin.Status) bool { return strings.HasPrefix(st.Mirror, drive) })
	}
	retire := func(drive string) {
		s.name(1, drive)
		s.do("partctl drive drain DRIVE --yes", "partctl wait --for clean", "partctl drive out DRIVE --yes")
	}
	awaitMirror(first)
	retire(first)
	awaitMirror(second)
	s.Eventually("the former mirror is deleted", func() bool {
		_, err := os.Stat(filepath.Join(first, datadir.MirrorDir))
		return errors.Is(err, os.ErrNotExist)
	})
	s.Must(s.Stop(1))
	s.Must(s.Start(1))
	s.AwaitReady()
	awaitMirror(second)

	retire(second)
	s.AwaitStatus(1, "the status says that there is no mirror", func(st admin.Status) bool {
		return st.Mirror == "" && slices.ContainsFunc(st.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonOneDrive })
	})
	s.do("partctl drive in DRIVE")
	awaitMirror(second)
	s.verify()
}
