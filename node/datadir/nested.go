package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// CheckNesting returns an error if dir would become the data directory of a new node although it is inside another
// node's data directory, or directly contains one. Both cases usually mean that the setting data_dir names a child
// or the parent of the intended directory, and the new node would start a second, empty cluster. A directory that
// already has a node is always accepted.
func CheckNesting(dir string) error {
	if dir == "" || !LacksIdentity(dir) {
		return nil
	}
	const advice = "To run that node, set data_dir to %s. To create a new node, choose a directory elsewhere"
	abs, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	for at := vfs.Resolve(abs); at != filepath.Dir(at); {
		if at = filepath.Dir(at); holdsNode(at) {
			return fmt.Errorf("data directory %s is inside %s, the data directory of another node. "+advice, dir, at, at)
		}
	}
	entries, _ := os.ReadDir(abs) // the error is reported later, when the node opens the directory
	for _, e := range entries {
		if below := filepath.Join(abs, e.Name()); e.Name() != recoveringDir && e.Name() != RestoringDir && !vfs.IsSystemEntry(e.Name()) && holdsNode(below) {
			return fmt.Errorf("data directory %s contains %s, the data directory of another node. "+advice, dir, below, below)
		}
	}
	return nil
}

// holdsNode reports whether dir is a node's data directory, which it recognizes by the identity file, node.json. A
// node.json that cannot be read or parsed may belong to other software, so it counts only if dir also has a node's
// lock file.
func holdsNode(dir string) bool {
	if info, err := os.Stat(filepath.Join(dir, IdentityFile)); err != nil || !info.Mode().IsRegular() {
		return false
	}
	if _, err := read(dir); err == nil {
		return true
	}
	_, err := os.Stat(filepath.Join(dir, lockFile))
	return err == nil
}
