package filefaults

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// reading fails the reads of the matching files.
func reading(pattern string) fault {
	files := regexp.MustCompile(pattern)
	return func(op operation) bool { return op.kind == read && files.MatchString(op.path) }
}

// badSectors fails the first sector of the files that match now, but not of those that replace them.
func (s *site) badSectors(pattern string) fault {
	var bad []fs.FileInfo
	for _, path := range s.glob(pattern) {
		info, err := os.Stat(path)
		s.must(err)
		bad = append(bad, info)
	}
	if len(bad) == 0 {
		s.t.Fatalf("no file matches %s", pattern)
	}
	return func(op operation) bool {
		info, _ := os.Stat(filepath.Join(s.root, op.path)) // nil if it is gone
		return op.kind == read && op.offset < 4096 && slices.ContainsFunc(bad, func(b fs.FileInfo) bool { return os.SameFile(b, info) })
	}
}

func (n *node) hasDiscarded() bool {
	return strings.Contains(n.partd.Output(), "discarded this node's copy")
}

func TestRegistriesOutlastReadErrorsOnAllNodes(t *testing.T) {
	testtier.Gate(t)
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			isolated(t, func(s *site) {
				nodes := s.startCluster(size)
				for _, n := range nodes {
					n.stop(syscall.SIGKILL)
				}
				var over atomic.Bool
				fails := reading("/registry/")
				checks := make([]atomic.Int32, size) // of the drive; a node decides after eight
				for i, n := range nodes {
					n.start(func(op operation) bool {
						if op.name == "sync" && strings.HasSuffix(op.path, "/registry/probe.new") {
							checks[i].Add(1)
						}
						return fails(op) && !over.Load()
					})
				}
				for i, n := range nodes {
					n.await("the node has decided about its copy", func() bool {
						return n.hasDiscarded() || strings.Contains(n.partd.Output(), "needs recovery") || checks[i].Load() > 8
					})
					if n.hasDiscarded() {
						t.Fatal("a node has discarded its registry")
					}
				}
				over.Store(true)
				nodes[0].compare(s.objects)
				nodes[0].changeObjects()
			})
		})
	}
}

func TestARegistryWithABadSectorIsReplaced(t *testing.T) {
	testtier.Gate(t)
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			isolated(t, func(s *site) {
				n := s.startCluster(size)[0]
				n.stop(syscall.SIGKILL)
				n.start(s.badSectors(n.dataDir() + "/registry/vote"))
				n.compare(s.objects)
				n.changeObjects()
			})
		})
	}
}

func TestRecoveryDoesNotPassOverAnUnreadableMirror(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		n := s.startCluster(1)[0]
		n.awaitMirror()
		n.stop(syscall.SIGKILL)
		stale := s.mount("stale", 1<<30)
		s.must(os.CopyFS(stale+"/mirror", os.DirFS(n.drive+"/mirror")))
		n.checkAcrossRestart()
		command := []string{"partd", "recover", "--confirm", n.clusterID(), "--store-dirs", stale + "," + n.drive}
		s.empty(n.system)
		if n.try(reading("drive1/mirror/vote"), command...) {
			t.Fatal("the stale mirror was used")
		}
		n.run(command...)
		n.checkAcrossRestart()
	})
}

// Each file is unreadable during one backup, and then permanently.
func TestUnreadableFilesOfBackups(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		b := s.newBackups(1)
		step := b.creating()
		for _, files := range []string{"3.json", "[1-3].reg*", "partstore-backup", "chunks/store", "chunks/tombstones", "chunks/segments/*"} {
			t.Run(files, func(t *testing.T) {
				s.t = t
				step(reading("^backup/store/" + strings.ReplaceAll(files, "*", "")))
				b.reset()
				bad := s.badSectors(b.dir + "/" + files)
				for range 3 {
					if !b.try(bad, "partctl", "backup", "create", b.dir, "--keep", "3") {
						t.Fatal("a bad sector prevents backups")
					}
				}
				if left := b.numbers(); !slices.Equal(left, []int{4, 5, 6}) || !b.try(bad, "partctl", "backup", "verify", b.dir) {
					t.Errorf("the backups %v are left, want intact ones from 4 to 6", left)
				}
			})
		}
	})
}

func TestUnreadableBackupsAreNotPushedOutByAnotherCluster(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		b := s.newBackups(1)
		b.spare.start(nil)
		b.spare.awaitReady()
		b.spare.try(reading(`/[1-3]\.json`), "partctl", "backup", "create", b.dir, "--keep", "1")
		b.spare.try(nil, "partctl", "backup", "create", b.dir)
		b.run("partctl", "backup", "verify", b.dir, "--backup", "3")
	})
}

func TestABackupWithoutAnUnreadableNoteIsIncomplete(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		n := s.newNode(1)
		n.start(reading(`/\.webhooks$`))
		n.awaitReady()
		s.must(os.WriteFile(n.dataDir()+"/.webhooks", []byte("primary\n"), 0o600))
		p := s.spawn(n.command("partctl", "backup", "create", s.mount("backup", 1<<30)), nil)
		if status := p.Wait(); status != 3 || !strings.Contains(p.Output(), ".webhooks") {
			t.Errorf("exit status %d, want 3 and the name of the file", status)
		}
	})
}

func TestBackupsContinueAfterAFailedSync(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		s.newBackups(1).creating()(func(op operation) bool { return op.name == "sync" && strings.HasSuffix(op.path, ".segment") })
	})
}

// failMarkerSync runs a step in which Pebble cannot sync dir after it has moved a marker file. Pebble then panics.
func (s *site) failMarkerSync(dir, marker string, step func(fault)) {
	var moved, failed atomic.Bool
	step(func(op operation) bool {
		if op.name == "open" && strings.Contains(op.path, dir+"/"+marker) {
			moved.Store(true)
		}
		return moved.Load() && op.name == "sync" && strings.HasSuffix(op.path, dir) && !failed.Swap(true)
	})
	if !failed.Load() {
		s.t.Errorf("no sync of %s has failed", dir)
	}
}

func TestANodeOutlastsFailedSyncsOfItsDatabase(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		n := s.startCluster(1)[0]
		n.stop(syscall.SIGKILL)
		for _, dir := range []string{"/registry/state/state-00000001", "-rebuilding/state/state-00000001", "/rows"} {
			n.markUnusable()
			s.failMarkerSync(dir, "marker.", n.serveWith)
		}
		n.checkAcrossRestart()
	})
}

func TestRecoveryOutlastsAFailedSyncOfARestoredSnapshot(t *testing.T) {
	testtier.Gate(t)
	const marker = "marker.manifest.000002" // the first one comes with the snapshot
	isolated(t, func(s *site) { s.failMarkerSync("/state/building", marker, recoverDirectory(s)) })
}

func TestARebuiltRegistryOutlastsAFailedFirstAppend(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		var mirrored, failed atomic.Bool
		rebuildRegistry(s)(func(op operation) bool {
			if op.name == "sync" && op.path == "drive1/mirror/vote" {
				mirrored.Store(true)
			}
			return mirrored.Load() && op.name == "write" && op.path == "system1/data/registry/raft.db" && !failed.Swap(true)
		})
	})
}

func TestARebuildOutlastsAFailedFlush(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		var flushing, failed atomic.Bool
		rebuildRegistry(s)(func(op operation) bool {
			if op.name != "write" || !strings.Contains(op.path, "-rebuilding/state/") {
				return false
			}
			if strings.HasSuffix(op.path, ".sst") {
				flushing.Store(true)
			}
			return flushing.Load() && strings.Contains(op.path, "MANIFEST") && !failed.Swap(true)
		})
		if !failed.Load() {
			t.Error("no write of the manifest has failed")
		}
	})
}

// failAndRepeat runs a command that must fail because of the named operation on files with a suffix, and repeats it.
func (n *node) failAndRepeat(name, suffix string, command ...string) {
	if n.try(func(op operation) bool { return op.name == name && strings.HasSuffix(op.path, suffix) }, command...) {
		n.t.Fatal("the command has reported success")
	}
	n.run(command...)
}

func TestRestoresFailIfTheirNewDriveIsFenced(t *testing.T) {
	testtier.Gate(t)
	for name, restore := range map[string]func(*site){
		"node": func(s *site) {
			b := s.newBackups(1)
			b.spare.failAndRepeat("truncate", ".segment", b.restoreCommand(b.spare)...) // while the drive is closed
			b.checkSpare()
		},
		"cluster": func(s *site) {
			b := s.newBackups(2)
			b.spare.failAndRepeat("sync", "/segments", b.restoreCommand(b.spare)...)
			b.checkSpare()
		},
		"mirror": func(s *site) {
			n := s.newNode(1, "CHUNKS_IN_DATA_DIR=true")
			n.start(nil)
			n.awaitReady()
			n.awaitMirror()
			n.stop(syscall.SIGTERM)
			cluster := n.clusterID()
			s.empty(n.system)
			n.failAndRepeat("sync", "/segments", "partd", "recover", "--confirm", cluster)
		},
	} {
		t.Run(name, func(t *testing.T) { isolated(t, restore) })
	}
}
