package datadir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// This file finds the registries that a restore replaces, so that it can keep what was revoked since its backup.

// scratchRegistryDir holds the rows of such a registry while its log is applied to them.
const scratchRegistryDir = newRegistryDir + vfs.TempSuffix

// RestorePoint identifies the backup from which a cluster was restored.
type RestorePoint struct {
	Cluster layout.ClusterID `json:"cluster"`
	Created time.Time        `json:"created"`
}

// RegistryCopy is a directory that may hold a registry.
type RegistryCopy struct {
	Dir  string
	Home string // has the node.json and secrets.json that belong to it, unless they are lost

	drives []string // of a mirror, the directories that may have shares of its secrets
}

// Secrets returns the secrets of the registry's node, or none if they are lost or damaged.
func (c RegistryCopy) Secrets() Secrets {
	id, _ := read(c.Home)
	files, _ := recoverSecrets(id.Node, []string{c.Home}, c.drives)
	return files.secrets()
}

// FindRegistryCopies returns the registries in a data directory and on its drives, newest first. They include the
// mirrors, and what an earlier or an interrupted restore has moved aside.
func FindRegistryCopies(dataDir string, drives []string) (copies []RegistryCopy) {
	id, _ := read(dataDir) // a damaged node must be replaceable
	for _, store := range id.Drives {
		if !slices.Contains(drives, store.Dir) {
			drives = append(slices.Clip(drives), store.Dir)
		}
	}
	for _, aside := range append([]string{""}, newestFirst(dataDir, ReplacedPrefix)...) {
		home := filepath.Join(dataDir, aside)
		copies = append(copies, RegistryCopy{Dir: filepath.Join(home, RegistryDir), Home: home})
		var dirs []string
		for _, drive := range drives {
			dirs = append(dirs, filepath.Join(drive, aside))
		}
		for _, dir := range dirs {
			mirror := filepath.Join(dir, MirrorDir)
			copies = append(copies, RegistryCopy{Dir: mirror, Home: mirror, drives: dirs})
		}
		for _, name := range newestFirst(home, QuarantinedPrefix) {
			copies = append(copies, RegistryCopy{Dir: filepath.Join(home, name), Home: home})
		}
	}
	return slices.DeleteFunc(copies, func(c RegistryCopy) bool {
		_, err := os.Stat(c.Dir)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// newestFirst returns the names in dir that consist of prefix and a number or a timestamp.
func newestFirst(dir, prefix string) []string {
	names, _ := fs.Glob(os.DirFS(dir), prefix+"*") // the pattern is valid
	slices.SortStableFunc(names, func(a, b string) int { return len(a) - len(b) })
	slices.Reverse(names)
	return names
}

// RegistryCopies is FindRegistryCopies for the directory and its drives.
func (d *Directory) RegistryCopies() []RegistryCopy { return FindRegistryCopies(d.path, d.found.Dirs) }

// Path returns the path of the directory.
func (d *Directory) Path() string { return d.path }

// LaterRegistry describes a registry that has gone on from the state of a backup.
type LaterRegistry struct {
	metadata.Credentials
	// Forked is zero, unless the registry was restored from an earlier backup. It is then the time of that backup,
	// and the registry never had the keys and users that the old cluster created afterwards.
	Forked   time.Time
	Complete bool // it has everything that the node stored
}

// ReadAfter reads the copy without changing it. It returns nil if the copy is older than the backup, or belongs
// neither to the backup's cluster nor to one that was restored from it. It needs temporary space in dataDir.
func (c RegistryCopy) ReadAfter(ctx context.Context, backup metadata.BackupInfo, dataDir string) (*LaterRegistry, error) {
	id, _ := read(c.Home) // the registry names its cluster too
	cfg := metadata.Config{Dir: c.Dir, Node: id.Node, Generation: id.CurrentGeneration(), Cluster: id.Cluster}
	if owner, err := metadata.LookAtMirror(c.Dir); err == nil {
		cfg.Node, cfg.Generation, cfg.Cluster = owner.Node, owner.Generation, owner.Cluster
	} else if id.Cluster.IsZero() {
		return nil, err
	}
	var later LaterRegistry
	if cfg.Cluster != backup.Cluster {
		history := append(slices.Clone(id.Predecessors), id.Cluster)
		at := slices.Index(history, backup.Cluster)
		if at < 0 || !slices.Contains(history[at:], cfg.Cluster) {
			return nil, nil
		}
		if from := id.RestoredFrom; slices.Contains(history[:at+1], from.Cluster) && from.Created.Before(backup.Created) {
			later.Forked = from.Created
		}
	}
	s, err := metadata.Salvage(ctx, cfg, metadata.SalvageSources{BackupDirs: []string{filepath.Join(c.Home, BackupsDir)}})
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Close() }() // the copy is only read
	report := s.Report()
	if cfg.Cluster == backup.Cluster && report.Last < backup.Index {
		return nil, nil
	}
	later.Complete = report.Last == report.Stored && len(report.Damage) == 0
	later.Credentials, err = s.Credentials(filepath.Join(dataDir, scratchRegistryDir))
	return &later, err
}
