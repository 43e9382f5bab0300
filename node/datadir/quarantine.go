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
	QuarantinedPrefix = "registry-quarantined-" // a discarded registry; followed by its generation
)

// MoveRegistryAside prepares the data directory dir for a new copy of the registry (the metadata store). Each copy
// has a number, its generation, and generation is the number of the new copy. The function quarantines the
// previous copy by renaming its directory.
//
// If the previous copy is already quarantined, then RegistryDir can only hold the result of an interrupted attempt
// to create the new copy. That copy was never used, so it is deleted.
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
