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

// This file implements "partd recover", which recreates a lost data directory from its mirror. The mirror is a
// copy of the registry (the metadata store) and of a few small files, kept on another drive of the node. One of
// those files is node.json, the node's identity. Each step is durable before the next begins:
//
//	1. The subdirectory recovering/ is created in the empty data directory. It receives the
//	   registry and the mirrored files. If the lost directory contained one of the node's
//	   drives, a new, empty drive is created there too.
//	2. These entries, except node.json, are moved up into the data directory one at a time.
//	3. node.json is moved last.
//
// A crash before step 3 leaves a directory without an identity. Repeating the command then starts again from step
// 1.
//
// The command also handles a data directory that still exists, but whose registry is damaged. The node has then
// either discarded the registry and created an empty one (Identity.Damage), or left it in place and marked it
// unusable (Identity.Unusable). In both cases, only the registry is replaced.

const recoveringDir = "recovering"

// ErrNoMirror reports that no drive has a mirror of a data directory.
var ErrNoMirror = errors.New("no mirror of the data directory was found")

// Mirror describes a mirror from which a data directory can be recovered.
type Mirror struct {
	Dir string
	metadata.MirrorInfo
	Identity Identity

	unread error    // why another mirror, which may be newer, could not be read
	drives []string // the directories that were searched
}

// FindMirror searches the drive directories dirs, and returns the mirror with the most up-to-date Raft log.
func FindMirror(dirs []string) (newest Mirror, err error) {
	var errs []error
	var unread error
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
			if vfs.Inconclusive(err) {
				unread = err
			}
		case newest.Dir == "" || m.Term > newest.Term || m.Term == newest.Term && m.Last > newest.Last:
			newest = m
		}
	}
	if newest.Dir != "" {
		newest.unread, newest.drives = unread, dirs
		return newest, nil
	}
	return newest, errors.Join(append(errs, fmt.Errorf("%w on the drives %q; check store_dirs and that the drives are mounted, or restore a backup", ErrNoMirror, dirs))...)
}

// Recovered is the result of Mirror.Recover.
type Recovered struct {
	Registry metadata.SurvivorReport
	Lost     layout.DriveID // the drive that was lost with the data directory, or zero
	Drive    layout.DriveID // the new, empty drive that replaces Lost, or zero
}

// Recover recreates the data directory from m in dir, which must be empty. As an exception, dir may hold the same
// node with a discarded or unusable registry. Recover then replaces only the registry.
func (m Mirror) Recover(ctx context.Context, dir string) (r Recovered, err error) {
	if m.unread != nil {
		return r, fmt.Errorf("a drive that may have a newer mirror cannot be read; try again, or unmount it if it has failed: %w", m.unread)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return r, err
	}
	lock, err := Lock(dir)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, vfs.LockedFile{File: lock}.Close()) }()
	staging := filepath.Join(dir, recoveringDir)
	if id, err := read(dir); err == nil && id.Node == m.Node {
		if id.Damage == "" && id.Unusable == "" {
			return r, fmt.Errorf("%s already holds a node that has not found its registry damaged; keep the directory, "+
				"start the node, and run this command again only if it reports damage", dir)
		}
		return m.replaceRegistry(ctx, dir, staging, id)
	}
	if err := clearRecovery(dir); err != nil {
		return r, err
	}
	if err := os.Mkdir(staging, 0o700); err != nil {
		return r, err
	}
	if r, err = m.build(ctx, dir, staging); err != nil {
		return r, errors.Join(err, os.RemoveAll(staging))
	}
	return r, moveIntoPlace(staging, dir)
}

// recoveredEntries lists the entries of a recovered data directory, in the order in which they are moved into
// place. node.json must be last.
var recoveredEntries = slices.Concat([]string{RegistryDir, StoreDir, BackupMountsFile}, secretNames, mirrored)

// clearRecovery removes the files that an interrupted recovery left in dir. It returns an error if dir contains
// anything else.
func clearRecovery(dir string) error {
	if present, err := vfs.Exists(filepath.Join(dir, IdentityFile)); err != nil {
		return err
	} else if present {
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
		case !begun || !slices.Contains(recoveredEntries, name):
			return fmt.Errorf("%s is not empty: it contains %q; recover into an empty directory", dir, name)
		}
	}
	if !begun {
		return nil
	}
	// remove recoveringDir last, because after a crash its presence shows that the other entries are left over
	// from a recovery
	for _, name := range append(slices.Clone(recoveredEntries), recoveringDir) {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// build performs step 1. It creates the future contents of the data directory dir in the directory staging.
func (m Mirror) build(ctx context.Context, dir, staging string) (r Recovered, err error) {
	id := m.Identity
	r.Lost = id.Drive
	secrets, err := m.Secrets()
	if err != nil {
		return r, err
	}
	if r.Registry, err = m.restore(ctx, staging); err != nil {
		return r, err
	}
	if err := MirrorFilesWithoutSecrets(m.Dir, staging); err != nil {
		return r, err
	}
	if err := secrets.CopyTo(staging); err != nil {
		return r, err
	}
	if id.lacksOwnDrive() {
		return r, Save(staging, m.recoveredIdentity(id))
	}
	drive, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: filepath.Join(staging, StoreDir), Cluster: m.Cluster})
	if err != nil {
		return r, err
	}
	if err := errors.Join(drive.Close(), drive.Fenced()); err != nil {
		return r, err
	}
	r.Drive = drive.ID()
	id.Drives = append(slices.Clone(id.Drives), KnownDrive{Drive: id.Drive, Dir: filepath.Join(dir, StoreDir)})
	id.Drive = r.Drive
	return r, Save(staging, m.recoveredIdentity(id))
}

// Secrets returns the secrets that Recover gives a lost data directory. They lack secrets.json if no drive has any of
// it, as when all secrets are in the settings.
func (m Mirror) Secrets() (SecretFiles, error) {
	copies := []string{m.Dir}
	for _, drive := range m.drives {
		dir := filepath.Join(drive, BackupCopyDir)
		if id, err := read(dir); err == nil && id.Node == m.Node || vfs.Inconclusive(err) {
			copies = append(copies, dir)
		}
	}
	files, err := recoverSecrets(m.Node, copies, m.drives)
	if err != nil {
		return nil, adviseOwnCopy(err, m.Dir)
	}
	return files, nil
}

func (m Mirror) restore(ctx context.Context, staging string) (metadata.SurvivorReport, error) {
	return metadata.RestoreMirror(ctx, m.Dir, metadata.Config{
		Dir: filepath.Join(staging, RegistryDir), Node: m.Node, Generation: m.Generation, Cluster: m.Cluster,
	})
}

// recoveredIdentity returns id, updated for a node whose registry was recovered from m. The mirror may lack the
// latest changes, so two safeguards are set. PauseFeeds makes the node pause notifications and replication.
// RestoreHold keeps the node from deleting chunks until an operator allows it.
func (m Mirror) recoveredIdentity(id Identity) Identity {
	id.Generation, id.Registry, id.Damage, id.Unusable = m.Generation, m.Generation, "", ""
	id.RestoreHold, id.PauseFeeds = true, true
	return id
}

// replaceRegistry replaces the registry in dir with the registry from the mirror. It updates node.json last, so
// that after a crash node.json still marks the registry as damaged, and running "partd recover" again repeats the
// replacement.
func (m Mirror) replaceRegistry(ctx context.Context, dir, staging string, id Identity) (r Recovered, err error) {
	if err := os.RemoveAll(staging); err != nil {
		return r, err
	}
	if r.Registry, err = m.restore(ctx, staging); err != nil {
		return r, errors.Join(err, os.RemoveAll(staging))
	}
	registry := filepath.Join(dir, RegistryDir)
	if err := syncDir(staging); err != nil {
		return r, err
	}
	if err := clearRegistry(dir, id); err != nil {
		return r, err
	}
	if err := os.Rename(filepath.Join(staging, RegistryDir), registry); err != nil {
		return r, err
	}
	if err := syncDir(dir); err != nil {
		return r, err
	}
	if err := Save(dir, m.recoveredIdentity(id)); err != nil {
		return r, err
	}
	return r, os.Remove(staging)
}

// clearRegistry makes way for the recovered registry in dir. If the node discarded its registry, the registry
// directory holds only the empty replacement, which is deleted. An unusable registry is renamed to DamagedDir
// instead, because it may have log entries that the mirror lacks.
func clearRegistry(dir string, id Identity) error {
	registry, damaged := filepath.Join(dir, RegistryDir), filepath.Join(dir, DamagedDir)
	if present, err := vfs.Exists(registry); !present {
		return err
	}
	if id.Unusable == "" && id.Made() {
		return os.RemoveAll(registry)
	}
	// Keep an earlier DamagedDir inside the new one. If an interrupted recovery is being repeated, that is the original.
	if err := os.Rename(damaged, filepath.Join(registry, DamagedDir)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Rename(registry, damaged)
}

// moveIntoPlace performs steps 2 and 3.
func moveIntoPlace(staging, dir string) error {
	for _, name := range recoveredEntries {
		err := os.Rename(filepath.Join(staging, name), filepath.Join(dir, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	return os.Remove(staging)
}
