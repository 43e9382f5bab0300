package filefaults

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

// usedNode returns a running node that has a snapshot, later log entries, a mirror and a registry backup.
func (s *site) usedNode() *node {
	n := s.startCluster(1)[0]
	n.await("the mirror has a snapshot", func() bool {
		if len(s.glob(n.dataDir()+"/registry/snapshots/snapshot-*")) == 0 && n.changes < 10 {
			n.changeObjects()
		}
		return len(s.glob(n.drive+"/mirror/snapshots/snapshot-*")) > 0 && len(s.glob(n.dataDir()+"/backups/*.backup")) > 0
	})
	n.changeObjects()
	return n
}

func (n *node) awaitMirror() {
	n.await("the mirror works", func() bool { return strings.Contains(n.partd.Output(), "the registry is mirrored") })
}

// outsideChunkStore matches the files of a node, except those of its chunk store. A drive whose sync has failed
// stays read-only on purpose.
var outsideChunkStore = regexp.MustCompile(`^system\d/|^drive\d/(mirror|registry-backup)`)

// serveWith starts, uses and stops the node with a fault. A node may exit, but one that keeps running must recover.
func (n *node) serveWith(fails fault) {
	n.start(func(op operation) bool { return outsideChunkStore.MatchString(op.path) && fails(op) })
	n.await("the node accepts writes", func() bool {
		return !n.partd.Running() || n.isReady() && n.set("during", "the fault") == nil
	})
	n.stop(syscall.SIGTERM)
}

func startNode(s *site) func(fault) {
	n := s.usedNode()
	n.stop(syscall.SIGKILL)
	s.empty(n.dataDir() + "/backups") // so that one is due
	reset := n.saveState()
	return func(fails fault) {
		reset()
		n.serveWith(fails)
		n.start(nil)
		n.awaitReady()
		n.awaitMirror()
		n.compare(n.objects)
		n.changeObjects()
		n.stop(syscall.SIGKILL)

		cluster := n.clusterID()
		s.empty(n.system)
		n.run("partd", "recover", "--confirm", cluster)
		n.start(nil)
		n.compare(n.objects)
	}
}

// markUnusable does what a node does when it finds its registry damaged.
func (n *node) markUnusable() {
	path := n.dataDir() + "/node.json"
	text, err := os.ReadFile(path)
	n.must(err)
	n.must(os.WriteFile(path, bytes.Replace(text, []byte(`"name"`), []byte(`"registry_unusable": "damaged", "name"`), 1), 0o600))
}

func rebuildRegistry(s *site) func(fault) {
	n := s.usedNode()
	n.stop(syscall.SIGKILL)
	n.markUnusable()
	reset := n.saveState()
	return func(fails fault) {
		reset()
		n.serveWith(fails)
		n.checkAcrossRestart()
	}
}

// repeating returns a step that runs a command on the stopped node, and repeats it if it fails, as its help says.
func (n *node) repeating(words ...string) func(fault) {
	reset := n.saveState()
	return func(fails fault) {
		reset()
		if !n.try(fails, words...) {
			n.try(nil, words...) // it is refused if only the cleanup had failed
		}
		n.checkAcrossRestart()
	}
}

func recoverDirectory(s *site) func(fault) {
	n := s.usedNode()
	n.stop(syscall.SIGKILL)
	cluster := n.clusterID()
	s.empty(n.system)
	return n.repeating("partd", "recover", "--confirm", cluster)
}

// keeping adds to a step that the file at path must still be somewhere on the site, because it may be moved aside
// but not deleted.
func (s *site) keeping(path string, prepare func() func(fault)) func(fault) {
	s.must(os.WriteFile(path, nil, 0o600))
	step := prepare()
	return func(fails fault) {
		step(fails)
		found, err := exec.Command("find", s.root, "-name", "saved", "-prune", "-o", "-name", filepath.Base(path), "-print").Output()
		if len(found) == 0 {
			s.t.Errorf("%s was deleted: %v", filepath.Dir(path), err)
		}
	}
}

func recoverRegistry(s *site) func(fault) {
	n := s.usedNode()
	n.stop(syscall.SIGKILL)
	n.markUnusable()
	return s.keeping(n.dataDir()+"/registry/original", func() func(fault) {
		return n.repeating("partd", "recover", "--confirm", n.clusterID())
	})
}

func restoreRegistry(s *site) func(fault) {
	n := s.startCluster(1)[0]
	file := s.mount("backup", 1<<30) + "/registry.backup"
	n.run("partctl", "registry", "backup", file)
	s.must(n.set("later", "than the backup"))
	n.objects["later"] = ""
	n.stop(syscall.SIGKILL)
	return s.keeping(n.dataDir()+"/registry/original", func() func(fault) {
		return n.repeating("partctl", "registry", "restore", file, "--confirm", n.clusterID())
	})
}
