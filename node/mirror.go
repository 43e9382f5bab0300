package node

import (
	"path/filepath"
	"sync"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// The drive of the data directory has the registry, and who the node is. While no other
// node has the registry, another drive has a mirror of that directory, from which "partd
// recover" makes it again.

// mirror is where the files besides the registry are mirrored.
type mirror struct {
	mu   sync.Mutex
	dir  string // "": nowhere
	drop func(error)
}

func (n *Node) mirrors() metadata.Mirrors {
	return metadata.Mirrors{Dirs: n.mirrorDirs, Begun: n.beginMirror, Stalled: n.mirrorStalled}
}

// mirrorDirs are the places for a mirror: on each drive that takes writes, but for that of
// the data directory.
func (n *Node) mirrorDirs() (dirs []string) {
	for _, s := range n.stores {
		if s.Missing() == nil && s.Fenced() == nil && datadir.OnOtherDrive(s.dir, n.cfg.DataDir) {
			dirs = append(dirs, s.mirrorDir())
		}
	}
	return dirs
}

func (s *localStore) mirrorDir() string { return filepath.Join(s.dir, datadir.MirrorDir) }

func (n *Node) beginMirror(dir string, drop func(error)) error {
	n.mirror.mu.Lock()
	defer n.mirror.mu.Unlock()
	n.mirror.dir, n.mirror.drop = dir, drop
	return datadir.MirrorFiles(n.cfg.DataDir, dir)
}

// mirrorFiles is called after a file of the data directory was changed, before anybody
// counts on that.
func (n *Node) mirrorFiles() {
	n.mirror.mu.Lock()
	defer n.mirror.mu.Unlock()
	if n.mirror.dir == "" {
		return
	}
	if err := datadir.MirrorFiles(n.cfg.DataDir, n.mirror.dir); err != nil {
		n.mirror.drop(err)
		n.mirror.dir = ""
	}
}
