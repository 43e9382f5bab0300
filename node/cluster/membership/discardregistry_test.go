package membership

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
)

// rejoiner returns a minimal Agent that can discard and create a registry in the data directory dir.
func rejoiner(t *testing.T, dir string) *Agent {
	t.Helper()
	id, err := datadir.Load(dir, "n")
	if err != nil {
		t.Fatal(err)
	}
	store := &identityStore{id: id, save: func(id datadir.Identity) error { return datadir.Save(dir, id) }}
	return &Agent{
		cfg:       Config{Dir: &Dir{identityStore: store, cfg: DirConfig{Path: dir}}, Logger: slog.New(slog.DiscardHandler)},
		formation: &formation{identityStore: store, self: id.Node},
	}
}

func (a *Agent) testRegistry() metadata.Config {
	id := a.formation.Identity()
	return metadata.Config{
		Dir: filepath.Join(a.cfg.Dir.cfg.Path, datadir.RegistryDir), Node: id.Node, Generation: id.CurrentGeneration(),
		Cluster: layout.ClusterID{1}, Existing: true,
	}
}

// This test crashes after each step of replacing a damaged registry (see discardregistry.go), and checks that the next
// start completes the replacement. The old files must be intact in a quarantine directory, and the new registry
// must be empty and have the next generation.
func TestDiscardingARegistrySurvivesACrashAtEachStep(t *testing.T) {
	drive := layout.NewDriveID()
	mark := func(t *testing.T, dir string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, datadir.RegistryDir, "mark"), []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	steps := []func(t *testing.T, a *Agent){
		func(t *testing.T, a *Agent) {
			if err := a.discardRegistry(nil, errors.New("a bit flipped")); err != nil {
				t.Fatal(err)
			}
		},
		func(t *testing.T, a *Agent) {
			if err := datadir.MoveRegistryAside(a.cfg.Dir.cfg.Path, 2); err != nil {
				t.Fatal(err)
			}
		},
		func(t *testing.T, a *Agent) { // a partly created registry, with only its first file
			if err := os.Mkdir(filepath.Join(a.cfg.Dir.cfg.Path, datadir.RegistryDir), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(a.cfg.Dir.cfg.Path, datadir.RegistryDir, "raft.db.new"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		},
		func(t *testing.T, a *Agent) {
			if err := os.RemoveAll(filepath.Join(a.cfg.Dir.cfg.Path, datadir.RegistryDir)); err != nil {
				t.Fatal(err)
			}
			if err := metadata.Format(a.testRegistry()); err != nil {
				t.Fatal(err)
			}
		},
	}
	for crash := range len(steps) + 1 {
		dir := t.TempDir()
		a := rejoiner(t, dir)
		if err := a.makeRegistry(a.testRegistry(), drive); err != nil {
			t.Fatal(err)
		}
		mark(t, dir)
		for _, step := range steps[:crash] {
			step(t, a)
		}
		a = rejoiner(t, dir) // restart after the crash
		if crash == 0 {
			if id := a.formation.Identity(); id.CurrentGeneration() != 1 || !id.Made() {
				t.Errorf("before the first step: %+v", id)
			}
			continue
		}
		if err := a.makeRegistry(a.testRegistry(), drive); err != nil {
			t.Fatalf("crash after step %d: %v", crash, err)
		}
		id := a.formation.Identity()
		if id.CurrentGeneration() != 2 || !id.Made() || id.Damage != "a bit flipped" || id.Drive != drive {
			t.Errorf("crash after step %d: %+v", crash, id)
		}
		if b, err := os.ReadFile(filepath.Join(dir, datadir.QuarantinedPrefix+"1", "mark")); err != nil || string(b) != "old" {
			t.Errorf("crash after step %d: the old registry: %q, %v", crash, b, err)
		}
		if _, err := os.Stat(filepath.Join(dir, datadir.RegistryDir, "mark")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("crash after step %d: the new registry has files of the old one", crash)
		}
		if err := metadata.Format(a.testRegistry()); err != nil {
			t.Errorf("crash after step %d: the new registry: %v", crash, err)
		}
		// Discard the registry a second time. The sweep must keep only the newest quarantine directory.
		if err := a.discardRegistry(nil, errors.New("again")); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(a.makeRegistry(a.testRegistry(), drive), datadir.SweepQuarantined(dir)); err != nil {
			t.Fatal(err)
		}
		left, err := filepath.Glob(filepath.Join(dir, datadir.QuarantinedPrefix+"*"))
		if err != nil || len(left) != 1 || filepath.Base(left[0]) != datadir.QuarantinedPrefix+"2" {
			t.Errorf("left of the old registries: %v, %v", left, err)
		}
	}
}

// If a registry directory was emptied or removed, opening it fails instead of creating a new registry.
func TestALostRegistryIsRefused(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"removed": os.RemoveAll,
		"emptied": func(path string) error { return errors.Join(os.RemoveAll(path), os.Mkdir(path, 0o700)) },
	} {
		dir := t.TempDir()
		a := rejoiner(t, dir)
		if err := a.makeRegistry(a.testRegistry(), layout.NewDriveID()); err != nil {
			t.Fatal(err)
		}
		if err := lose(filepath.Join(dir, datadir.RegistryDir)); err != nil {
			t.Fatal(err)
		}
		a = rejoiner(t, dir)
		cfg := a.testRegistry()
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		cfg.Peers, cfg.Raft = peer.Registry{}, raftStreams{Listener: l} // Open closes the listener
		r, err := metadata.Open(cfg)
		if !errors.Is(err, metadata.ErrLost) {
			t.Errorf("%s: Open = %v, want ErrLost", name, err)
		}
		if err == nil {
			_ = r.Close()
		}
	}
}
