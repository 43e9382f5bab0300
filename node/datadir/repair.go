package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

func repairCommand(dir string) string { return "partd repair --data-dir " + terminal.Word(dir) }

// Repair restores missing or damaged files that keep a node or one of its stores from
// opening, and returns their paths: node.json and secrets.json from their copies, and the
// identity file of a store from its segments. The node must not be running.
func Repair(dir string, storeDirs []string) (restored []string, err error) {
	if _, err := os.Stat(filepath.Join(dir, IdentityFile)); errors.Is(err, fs.ErrNotExist) && !hasCopy(dir, IdentityFile) {
		return nil, fmt.Errorf("%s has neither %s nor an intact copy of it; check the path, and that the drive is mounted", dir, IdentityFile)
	}
	lock, err := Lock(dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	for _, name := range copied {
		done, err := repairFile(dir, name)
		if err != nil {
			return restored, err
		}
		if done {
			restored = append(restored, filepath.Join(dir, name))
		}
	}
	id, err := read(dir)
	if err == nil {
		err = id.CheckVersion()
	}
	if err != nil {
		return restored, err
	}
	for _, storeDir := range append([]string{filepath.Join(dir, StoreDir)}, storeDirs...) {
		store, err := chunkstore.LostIdentity(vfs.OS{}, storeDir)
		if err != nil {
			return restored, err
		}
		if !id.owns(store) {
			continue
		}
		file, err := chunkstore.RestoreIdentity(vfs.OS{}, storeDir, store, id.Cluster)
		if err == nil {
			err = ownLike(file, filepath.Join(dir, IdentityFile))
		}
		if err != nil {
			return restored, err
		}
		restored = append(restored, file)
	}
	return restored, nil
}

// repairFile restores a file from its copy. A damaged file is kept with the suffix .damaged.
func repairFile(dir, name string) (restored bool, err error) {
	path := filepath.Join(dir, name)
	_, fault := readIntact(path, name)
	missing := errors.Is(fault, fs.ErrNotExist)
	if !missing && !errors.Is(fault, errDamaged) {
		return false, fault
	}
	b, err := readIntact(path+copySuffix, name)
	if missing && errors.Is(err, fs.ErrNotExist) {
		return false, nil // the node gets its secrets from settings
	}
	if err != nil {
		return false, fmt.Errorf("cannot repair %s: %w; restore it from a backup of the data directory", name, err)
	}
	if !missing {
		if err := os.Rename(path, path+".damaged"); err != nil {
			return false, err
		}
	}
	if err := writeFile(dir, name, b); err != nil {
		return false, err
	}
	return true, ownLike(path, path+copySuffix)
}

// ownLike gives a file that root wrote to the owner of another, who runs the node.
func ownLike(path, other string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	info, err := os.Stat(other)
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return os.Chown(path, int(owner.Uid), int(owner.Gid))
}
