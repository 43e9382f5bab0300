package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// Test set-ups reset a node by deleting its data directory. An empty directory can also be a
// drive that is not mounted, or a lost member of a larger cluster. The trace rules out both.

// LacksIdentity reports whether dir, or its identity file, does not exist. It returns false
// if that cannot be determined.
func LacksIdentity(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, IdentityFile))
	return errors.Is(err, fs.ErrNotExist)
}

// wasDeleted reports whether dir held a whole cluster, was no mount point, and is now missing or
// empty. A directory that was only renamed is not deleted: it may be on its way to a new drive.
func wasDeleted(dir string) bool {
	t, found, err := FindTrace(dir)
	if err != nil || !found || !t.Standalone {
		return false
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != lockFile }) {
		return false
	}
	return notRenamed(dir, t)
}

// notRenamed reports whether no directory beside dir holds the node of the trace.
func notRenamed(dir string, t Trace) bool {
	dir, err := resolved(dir)
	if err != nil {
		return false
	}
	siblings, err := os.ReadDir(filepath.Dir(dir))
	return err == nil && !slices.ContainsFunc(siblings, func(e fs.DirEntry) bool {
		sibling := filepath.Join(filepath.Dir(dir), e.Name())
		if !e.IsDir() || !holdsNode(sibling) {
			return false
		}
		id, _ := read(sibling) // zero if it is damaged
		return id.Node == t.Node
	})
}

// ForgetDeleted clears the trace of a single-node cluster whose data directory was deleted, so
// that a new cluster can be bootstrapped there. It reports whether it did.
func ForgetDeleted(dir string) (bool, error) {
	if !wasDeleted(dir) {
		return false, nil
	}
	return clearTraces(dir)
}

// ForgetEmptied is like ForgetDeleted, but also accepts a directory with unrelated files, and one
// whose drive is mounted, such as a tmpfs. It keeps the trace of a drive that is not mounted, and of a
// node with added drives, from which the directory can be recovered.
func ForgetEmptied(dir string) (bool, error) {
	for _, name := range []string{IdentityFile, IdentityFile + copySuffix, SecretsFile, RegistryDir, StoreDir} {
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
	}
	t, at, _ := nearestTrace(dir) // the node reports a trace that it cannot read
	if at == "" || len(t.Added) > 0 || !t.Standalone && !isMountPoint(at) || !notRenamed(dir, t.Trace) {
		return false, nil
	}
	return clearTraces(dir)
}

func clearTraces(dir string) (bool, error) {
	dir, err := resolved(dir)
	if err != nil {
		return false, err
	}
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if err := os.Truncate(traceOf(at, dir), 0); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, fmt.Errorf("%s was deleted; to start a new cluster, delete its marker file too: %w", dir, err)
		}
	}
	return true, nil
}

// CheckLeftovers refuses to bootstrap a single node whose data directory is gone while its other
// drives still hold its data. If the drive of dir may only be unmounted, it returns nil and the
// node waits. mayJoin says that the node has the secret of a cluster that could take it back.
func CheckLeftovers(dir string, storeDirs []string, mayJoin bool) error {
	if dir == "" || len(storeDirs) == 0 || !LacksIdentity(dir) || hasCopy(dir, IdentityFile) || Unmounted(dir) != "" {
		return nil
	}
	if _, found, err := FindTrace(dir); !wasDeleted(dir) && (found || err != nil || mayJoin) {
		return nil
	}
	var used []string
	for _, d := range storeDirs {
		if _, _, err := chunkstore.Identify(vfs.OS{}, d); err == nil {
			used = append(used, d)
		}
	}
	if len(used) == 0 {
		return nil
	}
	keep := "restore the data directory or mount its drive"
	if _, err := FindMirror(used); err == nil {
		keep += fmt.Sprintf(", or run: partd recover --data-dir %s --store-dirs %s", terminal.Word(dir), terminal.Word(strings.Join(used, ",")))
	}
	return fmt.Errorf("data directory %s is empty, but store_dirs still hold the data of an earlier cluster.\nTo keep that data, %s\nIf that cluster has other nodes, rejoin it with \"partd join\", which keeps the data.\nTo delete it permanently and start a new cluster, run: %s",
		dir, keep, emptyCommand(used...))
}

// emptyCommand returns a shell command that deletes everything in dirs.
func emptyCommand(dirs ...string) string {
	command := "find -H"
	for _, d := range dirs {
		if abs, err := filepath.Abs(d); err == nil { // so that no name looks like an option
			d = abs
		}
		command += " " + terminal.Word(d)
	}
	return command + " -mindepth 1 -delete"
}
