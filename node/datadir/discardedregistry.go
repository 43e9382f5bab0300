package datadir

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// Names of directories in the data directory.
const (
	StoreDir          = "store" // the drive inside the data directory, which stores chunks
	RegistryDir       = "registry"
	QuarantinedPrefix = "registry-quarantined-" // a discarded copy of the registry; followed by the number of that copy
)

// MoveRegistryAside prepares the data directory dir for a new copy of the registry (the metadata store). A node
// numbers its successive copies from 1, and generation is the number of the new copy. The function quarantines the
// previous copy: it renames the copy's directory, so that the files are kept but the node no longer opens them.
//
// The previous copy may already have been quarantined by an earlier call. RegistryDir can then hold only the
// result of an interrupted attempt to create the new copy. That result was never used, so it is deleted.
func MoveRegistryAside(dir string, generation metadata.Generation) error {
	if generation == 1 {
		return nil
	}
	registry := filepath.Join(dir, RegistryDir)
	quarantined := quarantinedDir(dir, generation-1)
	_, err := os.Stat(quarantined)
	switch {
	case err == nil:
		return os.RemoveAll(registry)
	case !errors.Is(err, os.ErrNotExist):
		return err
	}
	if err := os.Rename(registry, quarantined); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return syncDir(dir)
}

// SweepQuarantined removes all quarantined registries except the newest.
func SweepQuarantined(dir string) error {
	paths, err := filepath.Glob(filepath.Join(dir, QuarantinedPrefix+"*"))
	if err != nil || len(paths) == 0 {
		return err
	}
	generation := func(path string) uint64 {
		n, _ := strconv.ParseUint(strings.TrimPrefix(filepath.Base(path), QuarantinedPrefix), 10, 32)
		return n
	}
	slices.SortFunc(paths, func(a, b string) int { return cmp.Compare(generation(a), generation(b)) })
	for _, path := range paths[:len(paths)-1] {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	return nil
}
