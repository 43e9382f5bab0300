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

// Test setups often reset a node by deleting its data directory, and expect a new cluster at the next start. But
// the directory is also empty if its drive is not mounted, or if a member of a larger cluster has lost its data.
// The node must not bootstrap a new cluster in those two cases.
//
// The functions in this file tell the cases apart by the node's trace files. These are small markers outside the
// data directory, which record that the directory held a node (see trace.go). Trace.Standalone is true if that
// node was the only member of its cluster, and its directory was not a mount point.

// LacksIdentity reports whether dir, or its identity file, does not exist. It returns false
// if that cannot be determined.
func LacksIdentity(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, IdentityFile))
	return errors.Is(err, fs.ErrNotExist)
}

// wasDeleted reports whether dir held a single-node cluster, was not a mount point, and is now missing or empty.
// It returns false if the directory was only renamed, because the operator may be moving it to a new drive.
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

// notRenamed reports whether no sibling directory of dir holds the node that t describes.
func notRenamed(dir string, t Trace) bool {
	dir, err := resolved(dir)
	if err != nil {
		return false
	}
	siblings, err := os.ReadDir(filepath.Dir(dir))
	return err == nil && !slices.ContainsFunc(siblings, func(e fs.DirEntry) bool {
		if !e.IsDir() {
			return false
		}
		id, err := read(filepath.Join(filepath.Dir(dir), e.Name()))
		return err == nil && id.Node == t.Node || vfs.Inconclusive(err)
	})
}

// ForgetDeleted clears the trace files of a single-node cluster whose data directory was deleted, so that a new
// cluster can be bootstrapped in dir. It reports whether it cleared them.
func ForgetDeleted(dir string) (bool, error) {
	if !wasDeleted(dir) {
		return false, nil
	}
	return clearTraces(dir)
}

// ForgetEmptied is like ForgetDeleted, but clears the trace files in two further cases. The directory may contain
// files that are not a node's. It may also be on a separate file system, such as a tmpfs, as long as that file
// system is mounted now. In that case the trace files are cleared even if the node had peers, so the caller must
// check that its settings name no seeds.
//
// ForgetEmptied keeps the trace files if they list drives that were added with "partctl drive add". No setting
// lists those drives, so a recovery of the node could not find them without the trace files.
func ForgetEmptied(dir string) (bool, error) {
	for _, name := range []string{IdentityFile, IdentityFile + copySuffix, SecretsFile, RegistryDir, StoreDir} {
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
	}
	t, at, _ := nearestTrace(dir) // ignore the error, because the node reports an unreadable trace file when it starts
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

// CheckLeftovers returns an error if the data directory dir is empty while the drives in storeDirs still hold
// data, so that no new cluster is bootstrapped over that data.
//
// In the following cases the node does not bootstrap, but waits for its data directory or its cluster.
// CheckLeftovers then returns nil:
//
//   - /etc/fstab shows that the drive of dir is not mounted.
//   - A trace file shows that dir once held a node, so dir may be empty only because its drive is not mounted.
//   - mayJoin is true, which means that the node has a cluster secret and may be able to rejoin its cluster.
//
// The last two cases do not apply if dir is known to have been deleted (see wasDeleted).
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
	} else if advice := BackupCopyAdvice(dir, used); advice != "" {
		keep += ".\n" + advice
	}
	return fmt.Errorf("data directory %s is empty, but store_dirs still hold the data of an earlier cluster.\nTo keep that data, %s\nIf that cluster has other nodes, rejoin it with \"partd join\", which keeps the data.\nTo delete it permanently and start a new cluster, run: %s",
		dir, keep, emptyCommand(used...))
}

// emptyCommand returns a shell command that deletes everything in dirs.
func emptyCommand(dirs ...string) string {
	command := "find -H"
	for _, d := range dirs {
		if abs, err := filepath.Abs(d); err == nil { // find could mistake a relative path for an option
			d = abs
		}
		command += " " + terminal.Word(d)
	}
	return command + " -mindepth 1 -delete"
}
