package datadir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// The drive of a data directory is lost, and there is a mirror of it on another one. The
// directory is made again in these steps, each of which is durable before the next:
//
//  1. recovering/ is made in the empty directory, with all that belongs there: the
//     registry, the mirrored files, and a new store if the directory had one
//  2. one after the other, each takes its place
//  3. node.json is the last
//
// A crash before 3 leaves a directory that is nobody's, and the same command begins anew.
//
// If the directory is there, and only its registry was given up, that alone is made again.

const recoveringDir = "recovering"

// ErrNoMirror reports that no drive has a mirror of a data directory.
var ErrNoMirror = errors.New("no mirror of the data directory was found")

// Mirror is what is left of a data directory whose drive is lost.
type Mirror struct {
	Dir string
	metadata.MirrorInfo
	Identity Identity
}

// FindMirror returns the newest mirror in the stores in dirs.
func FindMirror(dirs []string) (newest Mirror, err error) {
	var errs []error
	for _, dir := range dirs {
		m := Mirror{Dir: filepath.Join(dir, MirrorDir)}
		if _, err := os.Stat(m.Dir); errors.Is(err, os.ErrNotExist) {
			continue
		}
		if m.MirrorInfo, err = metadata.LookAtMirror(m.Dir); err == nil {
			m.Identity, err = read(m.Dir)
		}
		switch {
		case err != nil:
			errs = append(errs, err)
		case newest.Dir == "" || m.Term > newest.Term || m.Term == newest.Term && m.Last > newest.Last:
			newest = m
		}
	}
	if newest.Dir != "" {
		return newest, nil
	}
	return newest, errors.Join(append(errs, fmt.Errorf("%w on the drives %q; check store_dirs and that the drives are mounted, or restore a backup", ErrNoMirror, dirs))...)
}

// Recovered is what Recover made.
type Recovered struct {
	Registry metadata.SurvivorReport
	Lost     layout.StoreID // the store that was on the lost drive; zero: none was lost
	Store    layout.StoreID // the empty one in its place
}

// Recover makes the data directory that m mirrors in dir, which is empty, or the registry
// there if that was given up.
func (m Mirror) Recover(ctx context.Context, dir string) (r Recovered, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return r, err
	}
	lock, err := Lock(dir)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, vfs.LockedFile{File: lock}.Close()) }()
	part := filepath.Join(dir, recoveringDir)
	if id, err := read(dir); err == nil && id.Node == m.Node && (id.Damage != "" || id.Unusable != "") {
		return m.replaceRegistry(ctx, dir, part, id)
	}
	if err := clearRecovery(dir); err != nil {
		return r, err
	}
	if err := os.Mkdir(part, 0o700); err != nil {
		return r, err
	}
	if r, err = m.fill(ctx, dir, part); err != nil {
		return r, errors.Join(err, os.RemoveAll(part))
	}
	return r, takePlaces(part, dir)
}

// places are what a recovered directory has, node.json last.
var places = append([]string{RegistryDir, StoreDir, BackupMountsFile}, mirrored...)

// clearRecovery removes what a recovery left that was cut short, and refuses a
// directory that holds anything else.
func clearRecovery(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, IdentityFile)); err == nil {
		return fmt.Errorf("%s already holds a node (%s exists); recover into an empty directory", dir, IdentityFile)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	begun := slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == recoveringDir })
	for _, e := range entries {
		switch name := e.Name(); {
		case name == lockFile, vfs.IsSystemEntry(name), name == recoveringDir:
		case !begun || !slices.Contains(places, name):
			return fmt.Errorf("%s is not empty: it contains %q; recover into an empty directory", dir, name)
		}
	}
	if !begun {
		return nil
	}
	for _, name := range append(slices.Clone(places), recoveringDir) { // which says that the others may go
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// fill makes all that belongs into dir in part.
func (m Mirror) fill(ctx context.Context, dir, part string) (r Recovered, err error) {
	id := m.Identity
	r.Lost = id.Store
	if r.Registry, err = m.restore(ctx, part); err != nil {
		return r, err
	}
	if err := MirrorFiles(m.Dir, part); err != nil {
		return r, err
	}
	if id.lacksOwnStore() {
		return r, Save(part, m.owns(id))
	}
	store, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: filepath.Join(part, StoreDir), Cluster: m.Cluster})
	if err != nil {
		return r, err
	}
	if r.Store, err = store.ID(), store.Close(); err != nil {
		return r, err
	}
	id.Stores = append(slices.Clone(id.Stores), KnownStore{Store: id.Store, Dir: filepath.Join(dir, StoreDir)})
	id.Store = r.Store
	return r, errors.Join(Save(part, m.owns(id)), syncDir(part))
}

func (m Mirror) restore(ctx context.Context, part string) (metadata.SurvivorReport, error) {
	return metadata.RestoreMirror(ctx, m.Dir, metadata.Config{
		Dir: filepath.Join(part, RegistryDir), Node: m.Node, Generation: m.Generation, Cluster: m.Cluster,
	})
}

// owns returns the identity of a node whose registry is that of the mirror. The mirror may be
// stale, so the node frees no chunks until an operator releases the hold.
func (m Mirror) owns(id Identity) Identity {
	id.Generation, id.Registry, id.Damage, id.Unusable = m.Generation, m.Generation, "", ""
	id.RestoreHold, id.PauseFeeds = true, true
	return id
}

// replaceRegistry puts the registry of the mirror into the place of the empty one that the node
// has since it gave up its own. Until node.json says so, the same command does it again.
func (m Mirror) replaceRegistry(ctx context.Context, dir, part string, id Identity) (r Recovered, err error) {
	if err := os.RemoveAll(part); err != nil {
		return r, err
	}
	if r.Registry, err = m.restore(ctx, part); err != nil {
		return r, errors.Join(err, os.RemoveAll(part))
	}
	registry := filepath.Join(dir, RegistryDir)
	if err := errors.Join(syncDir(part), clearRegistry(dir, id)); err != nil {
		return r, err
	}
	if err := os.Rename(filepath.Join(part, RegistryDir), registry); err != nil {
		return r, err
	}
	return r, errors.Join(syncDir(dir), Save(dir, m.owns(id)), os.Remove(part))
}

// clearRegistry removes the empty registry of a node that gave up its own. One that is only
// unusable is kept beside: it may have more than the mirror.
func clearRegistry(dir string, id Identity) error {
	registry, damaged := filepath.Join(dir, RegistryDir), filepath.Join(dir, DamagedDir)
	if _, err := os.Stat(registry); err != nil || id.Unusable == "" {
		return os.RemoveAll(registry)
	}
	if err := os.RemoveAll(damaged); err != nil {
		return err
	}
	return os.Rename(registry, damaged)
}

func takePlaces(part, dir string) error {
	for _, name := range places {
		err := os.Rename(filepath.Join(part, name), filepath.Join(dir, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	return os.Remove(part)
}
