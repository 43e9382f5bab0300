package node

import (
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/probe"
)

// The drive of the data directory has the registry, and who the node is. While no other
// node has the registry, another drive has a mirror of that directory, from which "partd
// recover" makes it again.

// mirror is where the files besides the registry are mirrored.
type mirror struct {
	mu    sync.Mutex
	drive *localStore // nil: nowhere
	began time.Time
	drop  func(error)
}

func (n *Node) mirrors() metadata.Mirrors {
	return metadata.Mirrors{Dirs: n.mirrorDirs, Begun: n.beginMirror, Stalled: n.mirrorStalled}
}

// mirrorDirs are the places for a mirror: on each drive that takes writes, but for that of
// the data directory.
func (n *Node) mirrorDirs() (dirs []string) {
	for _, s := range n.stores.open() {
		if s.separate && s.absence() == nil && s.Fenced() == nil {
			dirs = append(dirs, s.mirrorDir())
		}
	}
	return dirs
}

func (s *localStore) mirrorDir() string { return filepath.Join(s.dir, datadir.MirrorDir) }

func (n *Node) beginMirror(dir string, drop func(error)) error {
	n.mirror.mu.Lock()
	defer n.mirror.mu.Unlock()
	for _, s := range n.stores.open() {
		if s.mirrorDir() == dir {
			n.mirror.drive, n.mirror.began, n.mirror.drop = s, time.Now(), drop
			return n.copyToMirror()
		}
	}
	return chunkstore.ErrMissing
}

// mirrorFiles is called after a file of the data directory was changed, before anybody
// counts on that.
func (n *Node) mirrorFiles() {
	n.mirror.mu.Lock()
	defer n.mirror.mu.Unlock()
	if n.mirror.drive == nil {
		return
	}
	if err := n.copyToMirror(); err != nil {
		n.mirror.drop(err)
		n.mirror.drive = nil
	}
}

// copyToMirror gives up on a drive that is closed or hangs, because the node's identity is locked meanwhile.
func (n *Node) copyToMirror() error {
	s := n.mirror.drive
	if !slices.Contains(n.stores.open(), s) {
		return chunkstore.ErrMissing
	}
	if at := s.probes.gaveUp.Load(); at != nil && at.After(n.mirror.began) || !s.mirroring.CompareAndSwap(false, true) {
		return probe.ErrPending
	}
	done := make(chan error, 1)
	go func() { // ends with the drive's response
		err := datadir.MirrorFiles(n.cfg.DataDir, s.mirrorDir())
		s.mirroring.Store(false)
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(spinUpTimeout):
		return probe.ErrPending
	}
}
