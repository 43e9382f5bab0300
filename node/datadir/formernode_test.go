package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// lostMachine has an empty data directory and two drives. The backup knows the first, and the second has a copy of
// the node's files.
type lostMachine struct {
	t      *testing.T
	dir    string
	drives []string
	was    Identity
	backup []byte
	nodes  metadata.BackupNodes
}

func newLostMachine(t *testing.T, was Identity, backup []byte) *lostMachine {
	m := &lostMachine{t: t, dir: filepath.Join(t.TempDir(), "data"), drives: []string{t.TempDir(), t.TempDir()}, was: was, backup: backup}
	for i, dir := range m.drives {
		disk := m.openDrive(i)
		m.was.Drives = append(m.was.Drives, KnownDrive{Drive: disk.ID(), Dir: dir})
		m.must(disk.Close())
	}
	saved := filepath.Join(m.drives[1], BackupCopyDir)
	m.must(errors.Join(os.Mkdir(saved, 0o700), Save(saved, m.was), SaveSecrets(saved, Secrets{SealingKeys: "generated"})))
	m.nodes.Cluster = was.Cluster
	m.nodes.Members = []metadata.Member{{ID: was.Node, Name: was.Name}, {ID: layout.NodeID{2}, Name: "node2"}}
	m.nodes.Stores = []metadata.Drive{{ID: m.was.Drives[0].Drive, Node: was.Node}, {ID: was.Drive, Node: was.Node}}
	return m
}

func (m *lostMachine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *lostMachine) openDrive(i int) *chunkstore.Disk {
	disk, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: m.drives[i], Cluster: m.was.Cluster})
	m.must(err)
	return disk
}

var errInterrupted = errors.New("interrupted")

// restore does what "partctl registry restore" does, but stops after so many steps unless that is negative.
func (m *lostMachine) restore(name string, drives []string, steps int) error {
	d, err := OpenForRestore(m.dir, name, drives, m.nodes)
	if err != nil {
		return err
	}
	defer d.Close()
	d.crash = func() error {
		if steps--; steps == -1 {
			return errors.Join(errInterrupted, d.restoreFiles())
		}
		return nil
	}
	info := verified(m.t, m.backup)
	if done, err := d.FinishRestore(info); done != nil || err != nil {
		return err
	}
	_, err = d.Restore(info, bytes.NewReader(m.backup), metadata.Credentials{}, quiet)
	return err
}

// checkRestored opens the drives as a starting node does.
func (m *lostMachine) checkRestored() {
	m.t.Helper()
	id, err := Load(m.dir, m.was.Name)
	m.must(err)
	if secrets, _ := LoadSecrets(m.dir); id.Node != m.was.Node || !id.RestoreHold || secrets.SealingKeys != "generated" {
		m.t.Fatalf("restored as %+v with %+v", id, secrets)
	}
	drives, err := OpenDrives(DrivesConfig{
		DataDir: m.dir, Dirs: m.drives, Identity: id, Logger: slog.New(slog.DiscardHandler),
		Change: func(change func(*Identity)) error { change(&id); return Save(m.dir, id) },
	})
	m.must(err)
	for _, s := range drives[:3] { // the first is a new drive in the data directory
		m.must(s.Err)
		m.must(s.Disk.Close())
	}
}

func TestARestoreTakesTheIdentityOfTheDrives(t *testing.T) {
	_, was, backup := oneNode(t)
	before := map[string]func(*lostMachine){
		"only drives that the backup lacks": func(m *lostMachine) { m.nodes.Stores = nil },
		"a restore without the drives": func(m *lostMachine) {
			m.must(m.restore(was.Name, nil, -1))
			if id, _ := Load(m.dir, ""); id.Node == was.Node {
				m.t.Error("the name alone gave the machine the node's identity")
			}
		},
		"a restore whose directory is lost too": func(m *lostMachine) {
			m.must(m.restore("", m.drives, -1))
			m.checkRestored()
			m.must(os.RemoveAll(m.dir))
		},
	}
	for steps := range 5 {
		before[fmt.Sprint("a crash after step ", steps+1)] = func(m *lostMachine) {
			if err := m.restore("", m.drives, steps); !errors.Is(err, errInterrupted) {
				m.t.Fatal(err)
			}
		}
	}
	for name, prepare := range before {
		t.Run(name, func(t *testing.T) {
			m := newLostMachine(t, was, backup)
			prepare(m)
			m.must(m.restore("", m.drives, -1))
			m.checkRestored()
		})
	}
	t.Run("drives from the trace file", func(t *testing.T) {
		m := newLostMachine(t, was, backup)
		m.must(errors.Join(os.Mkdir(m.dir, 0o700), Save(m.dir, m.was), leaveOneTrace(m.dir, Trace{Node: was.Node}), os.RemoveAll(m.dir)))
		m.must(m.restore("", nil, -1))
		m.checkRestored()
	})
}

func TestARestoreRefusesADoubtfulIdentity(t *testing.T) {
	_, was, backup := oneNode(t)
	for want, change := range map[string]func(*lostMachine){
		"was removed":             func(m *lostMachine) { m.nodes.Removed = []layout.NodeID{was.Node} },
		"drives of only one node": func(m *lostMachine) { m.nodes.Stores[0].Node = layout.NodeID{2} },
		`not to "node1"`:          func(m *lostMachine) { m.nodes.Stores[0].Node, m.drives = layout.NodeID{2}, m.drives[:1] },
		`contains "photos"`:       func(m *lostMachine) { m.must(os.MkdirAll(filepath.Join(m.dir, "photos"), 0o700)) },
		"a node is using the drive": func(m *lostMachine) {
			disk := m.openDrive(0)
			t.Cleanup(func() { disk.Close() })
		},
	} {
		m := newLostMachine(t, was, backup)
		change(m)
		if err := m.restore(was.Name, m.drives, -1); err == nil || !strings.Contains(err.Error(), want) || !LacksIdentity(m.dir) {
			t.Errorf("restore = %v, want %q", err, want)
		}
	}
}

func TestADriveThatWasLeftBehindIsNotAccepted(t *testing.T) {
	id := Identity{Cluster: layout.ClusterID{3}, Predecessors: []layout.ClusterID{{1}, {2}}, LeftBehind: []layout.ClusterID{{1}}}
	for cluster, want := range map[byte]bool{1: false, 2: true, 3: true, 4: false} {
		if err := id.whyUnlisted(UsedDrive{Cluster: layout.ClusterID{cluster}}); errors.As(err, &UnlistedError{}) != want {
			t.Errorf("a drive of cluster %d: %v", cluster, err)
		}
	}
}
