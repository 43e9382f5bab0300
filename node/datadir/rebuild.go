package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/partstore/partstore/metadata"
)

// A node that is the only Raft voter cannot resync a damaged registry (the metadata store) from a leader. Instead
// it rebuilds the registry from three sources: the intact parts of the damaged copy, the mirror (a second copy on
// another drive of the node), and backups. Each step is durable before the next begins:
//
//  1. The caller marks the registry as unusable in node.json, the node's identity file.
//  2. The new registry is built in registry-rebuilding/, which is then renamed to registry-rebuilt/.
//  3. registry/ is renamed to registry-damaged/. A registry-damaged/ from an earlier rebuild is deleted first.
//  4. registry-rebuilt/ is renamed to registry/.
//  5. The caller removes the mark from node.json.
//
// After a crash between steps 3 and 4, FinishRebuild performs step 4. After a crash at any other point, the node
// starts again at step 2, with whichever registry is then in registry/.
const (
	rebuildingDir = "registry-rebuilding"
	rebuiltDir    = "registry-rebuilt"

	// DamagedDir holds the registry that was most recently replaced. The node never reads it.
	DamagedDir = "registry-damaged"
	// BackupsDir holds the node's scheduled backups if the setting backup_dir is empty.
	BackupsDir = "backups"
)

// RebuildRegistry performs steps 2 to 4 in the data directory dir. The function build must create the new registry
// in the directory that it is given.
func RebuildRegistry(dir string, build func(dir string) error) error {
	building, rebuilt, damaged := filepath.Join(dir, rebuildingDir), filepath.Join(dir, rebuiltDir), filepath.Join(dir, DamagedDir)
	for _, old := range []string{building, rebuilt, damaged} {
		if err := os.RemoveAll(old); err != nil {
			return err
		}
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

// FinishRebuild performs step 4 if a crash interrupted the rebuild just before that step. Otherwise it changes
// nothing.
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

// SalvageSources returns the backup and mirror directories that may hold registry data of the node in dir.
// backupDir is the setting backup_dir, and may be empty.
func SalvageSources(dir string, id Identity, backupDir string) metadata.SalvageSources {
	s := metadata.SalvageSources{BackupDirs: []string{filepath.Join(dir, BackupsDir)}}
	if backupDir != "" && filepath.Clean(backupDir) != s.BackupDirs[0] {
		s.BackupDirs = append(s.BackupDirs, backupDir)
	}
	for _, drive := range id.Drives {
		s.Mirrors = append(s.Mirrors, filepath.Join(drive.Dir, MirrorDir))
	}
	return s
}

func quarantinedDir(dir string, generation metadata.Generation) string {
	return filepath.Join(dir, QuarantinedPrefix+strconv.FormatUint(uint64(generation), 10))
}
