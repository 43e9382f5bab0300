package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/partstore/partstore/metadata"
)

// The only voter replaces its damaged registry with one rebuilt from what is intact. Each step
// is durable before the next:
//
//  1. node.json records that the registry is unusable
//  2. the new registry is built in registry-rebuilding/, which becomes registry-rebuilt/
//  3. registry/ becomes registry-damaged/, replacing that of an earlier rebuild
//  4. registry-rebuilt/ becomes registry/
//  5. node.json no longer says that the registry is unusable
//
// After a crash between 3 and 4, FinishRebuild continues. After any other, the node starts again
// at 2, from the old registry or from the new one.
const (
	rebuildingDir = "registry-rebuilding"
	rebuiltDir    = "registry-rebuilt"

	// DamagedDir holds the registry that was replaced last. The node never reads it.
	DamagedDir = "registry-damaged"
	// BackupsDir holds the scheduled backups of a node that has no backup_dir.
	BackupsDir = "backups"
)

// RebuildRegistry runs steps 2 to 4. Build makes the new registry in the directory it is given.
func RebuildRegistry(dir string, build func(dir string) error) error {
	building, rebuilt, damaged := filepath.Join(dir, rebuildingDir), filepath.Join(dir, rebuiltDir), filepath.Join(dir, DamagedDir)
	if err := errors.Join(os.RemoveAll(building), os.RemoveAll(rebuilt), os.RemoveAll(damaged)); err != nil {
		return err
	}
	if err := build(building); err != nil {
		return errors.Join(err, os.RemoveAll(building))
	}
	for _, move := range [][2]string{{building, rebuilt}, {filepath.Join(dir, RegistryDir), damaged}} {
		if err := os.Rename(move[0], move[1]); err != nil {
			return err
		}
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	return FinishRebuild(dir)
}

// FinishRebuild runs step 4 if it is the next one.
func FinishRebuild(dir string) error {
	registry := filepath.Join(dir, RegistryDir)
	if _, err := os.Stat(registry); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(filepath.Join(dir, rebuiltDir), registry); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(dir)
}

// SalvageSources are the places where the node of a data directory may have parts of its
// registry. backupDir is the setting backup_dir, or empty.
func SalvageSources(dir string, id Identity, backupDir string) metadata.SalvageSources {
	s := metadata.SalvageSources{BackupDirs: []string{filepath.Join(dir, BackupsDir)}}
	if backupDir != "" && filepath.Clean(backupDir) != s.BackupDirs[0] {
		s.BackupDirs = append(s.BackupDirs, backupDir)
	}
	for _, store := range id.Stores {
		s.Mirrors = append(s.Mirrors, filepath.Join(store.Dir, MirrorDir))
	}
	return s
}

func quarantinedDir(dir string, generation metadata.Generation) string {
	return filepath.Join(dir, QuarantinedPrefix+strconv.FormatUint(uint64(generation), 10))
}
