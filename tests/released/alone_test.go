package released

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// startAlone starts a node that has no setting but its data directory, and what env says.
func startAlone(t *testing.T, partd, dir string, env ...string) *cluster {
	t.Helper()
	for _, name := range []string{"SEEDS", "BOOTSTRAP_EXPECT", "ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "CLUSTER_SECRET", "SEALING_KEYS"} {
		env = append(env, "PARTSTORE_"+name+"=")
	}
	c := start(t, testprocess.Config{Partd: partd, Dir: dir, Nodes: 1, Env: env})
	made, err := datadir.LoadSecrets(c.DataDir(1))
	c.Must(err)
	c.AccessKeyID, c.SecretAccessKey, c.ClusterSecret = made.AccessKeyID, made.SecretAccessKey, made.ClusterSecret
	return c
}

// makeAlone has a node of a release found a cluster by itself, and be killed.
func makeAlone(t *testing.T, p programs, dir string, env ...string) *ledger {
	t.Helper()
	c := startAlone(t, p.partd, dir, env...)
	c.rises(p.knows) // so that it writes its newest formats
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	s := &shelf{cluster: c, ledger: &ledger{Objects: map[string]object{}}}
	s.fill()
	c.Must(c.Kill(1))
	c.Must(os.Remove(c.Log(1)))
	return s.ledger
}

// openAlone checks that a lone node has what it was told, and spreads it over a second drive.
func openAlone(t *testing.T, dir string, was *ledger) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(dir, "node1", datadir.SecretsFile)); errors.Is(err, fs.ErrNotExist) {
		t.Fatal("the release made no secrets")
	}
	drive := filepath.Join(dir, "drive")
	if err := os.Mkdir(drive, 0o700); err != nil {
		t.Fatal(err)
	}
	c := startAlone(t, today.partd, dir, "PARTSTORE_STORE_DIRS="+drive, "PARTSTORE_HEAL_INTERVAL=1s", "PARTSTORE_IGNORE_SHARED_HARDWARE=true")
	s := &shelf{cluster: c, ledger: was}
	s.checkEach()
	c.Await("a drive may be lost", func() error {
		is, err := c.Status(1)
		if err == nil && is.Survives != layout.LevelDrive.String() {
			err = fmt.Errorf("%+v", is.Groups)
		}
		return err
	})
	s.complete(was.Open[0])
	s.checkEach()
}

// mirrorsSince is the version of a cluster from which on a lone node mirrors its data directory.
const mirrorsSince = metadata.Version4

// mirrorLogSince is the first cluster version whose mirror keeps the log in segments.
const mirrorLogSince = metadata.Version8

// makeMirrored has a lone node of a release use two drives, and lose the first.
func makeMirrored(t *testing.T, p programs, dir string) *ledger {
	t.Helper()
	drive, err := os.MkdirTemp("/dev/shm", "partstore-drive-") //nolint:usetesting // a mirror needs another file system
	if err != nil {
		t.Fatal(err)
	}
	was := makeAlone(t, p, dir, "PARTSTORE_STORE_DIRS="+drive)
	data := filepath.Join(dir, "node1")
	if err := errors.Join(os.RemoveAll(data), os.Mkdir(data, 0o700), os.CopyFS(filepath.Join(dir, "drive"), os.DirFS(drive)), os.RemoveAll(drive)); err != nil {
		t.Fatal(err)
	}
	return was
}

// openMirrored checks that today's program recovers everything from the second drive.
func openMirrored(t *testing.T, version metadata.Version, dir string, was *ledger) {
	t.Helper()
	drive := filepath.Join(dir, "drive")
	if segments, err := os.ReadDir(filepath.Join(drive, "mirror", "mirror-log")); (len(segments) > 0) != (version >= mirrorLogSince) {
		t.Fatalf("the mirror of version %d has %d log segments: %v", version, len(segments), err)
	}
	args := []string{"recover", "--data-dir", filepath.Join(dir, "node1"), "--store-dirs", drive}
	for range 2 { // the first run says how to confirm
		said, err := exec.CommandContext(t.Context(), today.partd, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("partd recover: %v: %s", err, said)
		}
		args = append(args, words(regexp.MustCompile(`--confirm \w+`).FindString(string(said)))...)
	}
	s := &shelf{cluster: startAlone(t, today.partd, dir, "PARTSTORE_STORE_DIRS="+drive), ledger: was}
	s.checkEach()
}
