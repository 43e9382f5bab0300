package datadir

import (
	"bytes"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// mirroredNode is like oneNode, but also mirrors the data directory to a second drive. It returns the directory of
// that drive as store.
func mirroredNode(t *testing.T) (dir, store string, id Identity) {
	t.Helper()
	dir, id, _ = oneNode(t)
	store = t.TempDir()
	mirror := filepath.Join(store, MirrorDir)
	if err := SaveSecrets(dir, Secrets{ClusterSecret: "of the node"}); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r, err := metadata.Open(metadata.Config{
		Dir: filepath.Join(dir, RegistryDir), Node: id.Node, Cluster: id.Cluster, Peers: noPeers{}, Raft: noPeers{l},
		Timeout: time.Minute, LowSpace: 1 << 20, MirrorInterval: time.Millisecond,
		Mirrors: metadata.Mirrors{
			Dirs:  func() []string { return []string{mirror} },
			Begun: func(to string, _ func(error)) error { return MirrorFiles(dir, to) },
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	for r.Status().Mirror == "" {
		time.Sleep(time.Millisecond)
	}
	if err := errors.Join(r.CreateBucket(t.Context(), metadata.Bucket{Name: "mirrored", Owner: "me"}), r.Close()); err != nil {
		t.Fatal(err)
	}
	return dir, store, id
}

func findMirror(t *testing.T, store string) Mirror {
	t.Helper()
	m, err := FindMirror([]string{t.TempDir(), store})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// checkRecovered checks that dir holds the node old, with its secrets and with the bucket that mirroredNode
// created.
func checkRecovered(t *testing.T, dir string, old Identity) Identity {
	t.Helper()
	id, err := Load(dir, old.Name)
	if err != nil || id.Node != old.Node || id.Cluster != old.Cluster || !id.Made() {
		t.Fatalf("identity %+v, %v; want %+v", id, err, old)
	}
	if !id.RestoreHold || !id.PauseFeeds {
		t.Error("the recovered node would free the chunks that its mirror does not reference")
	}
	if s, err := LoadSecrets(dir); err != nil || s.ClusterSecret != "of the node" {
		t.Errorf("secrets %+v, %v", s, err)
	}
	r := openRegistry(t, dir, id)
	_, err = r.Bucket(t.Context(), "mirrored")
	if err := errors.Join(err, r.Close()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, recoveringDir)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is left: %v", recoveringDir, err)
	}
	return id
}

// After a crash at any step, repeating the recovery produces a complete data directory.
func TestRecoverSurvivesACrashAtEachStep(t *testing.T) {
	testtier.Gate(t)
	lost, store, old := mirroredNode(t)
	for crash := range recoveredEntries {
		dir := t.TempDir()
		if _, err := findMirror(t, store).Recover(t.Context(), dir); err != nil {
			t.Fatal(err)
		}
		staging := filepath.Join(dir, recoveringDir) // simulate a crash: move the entries from index crash onward back to recoveringDir
		if err := os.Mkdir(staging, 0o700); err != nil {
			t.Fatal(err)
		}
		for _, name := range recoveredEntries[crash:] {
			if err := os.Rename(filepath.Join(dir, name), filepath.Join(staging, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
		}
		if HasCluster(dir) {
			t.Errorf("crash %d leaves a directory that starts", crash)
		}
		done, err := findMirror(t, store).Recover(t.Context(), dir)
		if err != nil {
			t.Fatalf("after crash %d: %v", crash, err)
		}
		id := checkRecovered(t, dir, old)
		if done.Lost != old.Drive || done.Drive != id.Drive || id.Drive == old.Drive || !slices.ContainsFunc(id.Drives, func(k KnownDrive) bool { return k.Drive == old.Drive }) {
			t.Errorf("stores %+v, recovered %+v; lost %s", id, done, old.Drive)
		}
	}
	before := tree(t, lost)
	_, err := findMirror(t, store).Recover(t.Context(), lost)
	if err == nil || !strings.Contains(err.Error(), "keep the directory") || tree(t, lost) != before {
		t.Errorf("a directory that has a node is recovered: %v", err)
	}
	other := t.TempDir()
	if err := os.WriteFile(filepath.Join(other, "registry"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := findMirror(t, store).Recover(t.Context(), other); err == nil {
		t.Error("a directory that holds something is recovered")
	}
	if _, err := FindMirror([]string{other}); !errors.Is(err, ErrNoMirror) {
		t.Errorf("FindMirror without one: %v", err)
	}
}

func TestRecoverNeedsIntactSecrets(t *testing.T) {
	testtier.Gate(t)
	lost, store, old := mirroredNode(t)
	secrets, saved := filepath.Join(store, MirrorDir, SecretsFile), filepath.Join(store, BackupCopyDir)
	if err := errors.Join(os.Truncate(secrets, 10), os.Mkdir(saved, 0o700)); err != nil {
		t.Fatal(err)
	}
	stranger, _, _ := oneNode(t)
	if err := errors.Join(SaveSecrets(stranger, Secrets{ClusterSecret: "of another"}), MirrorFiles(stranger, saved)); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, err := findMirror(t, store).Recover(t.Context(), dir); !errors.Is(err, errDamaged) || HasCluster(dir) {
		t.Errorf("without an intact copy of the node's secrets: %v", err)
	}

	for _, prepare := range []func() error{
		func() error { return MirrorFiles(lost, saved) },
		func() error { return os.Remove(secrets) },
	} {
		if err := prepare(); err != nil {
			t.Fatal(err)
		}
		dir = t.TempDir()
		if _, err := findMirror(t, store).Recover(t.Context(), dir); err != nil {
			t.Fatal(err)
		}
		checkRecovered(t, dir, old)
	}
}

// If only the registry was discarded as damaged, Recover replaces it from the mirror and keeps the drive in the
// data directory.
func TestADamagedRegistryIsRecoveredFromItsMirror(t *testing.T) {
	dir, store, old := mirroredNode(t)
	next := old
	next.Generation, next.Damage = 2, "damaged"
	if err := errors.Join(Save(dir, next), MoveRegistryAside(dir, 2)); err != nil {
		t.Fatal(err)
	}
	done, err := findMirror(t, store).Recover(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	if id := checkRecovered(t, dir, old); id.Drive != old.Drive || id.Damage != "" || !done.Lost.IsZero() {
		t.Errorf("identity %+v, recovered %+v", id, done)
	}
	if b, err := os.ReadFile(filepath.Join(dir, StoreDir, "store")); err != nil || bytes.Equal(b, nil) {
		t.Errorf("the store is gone: %v", err)
	}
}
