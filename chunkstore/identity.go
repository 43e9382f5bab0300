package chunkstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// The identity file records which store (drive) a directory holds, and which cluster the store belongs to. These
// constants are part of the on-disk format.
const (
	identityMagic   = "PSST"
	identityVersion = 2
	identitySize    = 64
)

// identity is the content of the identity file.
type identity struct {
	store   layout.DriveID
	cluster layout.ClusterID
}

func (i identity) encode() []byte {
	b := make([]byte, identitySize)
	copy(b[0:], identityMagic)
	b[4] = identityVersion
	copy(b[8:], i.store[:])
	copy(b[24:], i.cluster[:])
	binary.LittleEndian.PutUint32(b[60:], crc32.Checksum(b[:60], castagnoli))
	return b
}

func parseIdentity(b []byte) (identity, error) {
	switch {
	case len(b) != identitySize || string(b[:4]) != identityMagic:
		return identity{}, fmt.Errorf("%w: the identity file is damaged", ErrBadStore)
	case crc32.Checksum(b[:60], castagnoli) != binary.LittleEndian.Uint32(b[60:]):
		return identity{}, fmt.Errorf("%w: checksum", ErrBadStore)
	case b[4] != identityVersion:
		return identity{}, fmt.Errorf("%w: format %d, but this release reads format %d", ErrBadStore, b[4], identityVersion)
	}
	i := identity{store: layout.DriveID(b[8:24]), cluster: layout.ClusterID(b[24:40])}
	if [identitySize]byte(i.encode()) != [identitySize]byte(b) || i.store.IsZero() || i.cluster.IsZero() {
		return identity{}, fmt.Errorf("%w: the identity file has an unknown layout", ErrBadStore)
	}
	return i, nil
}

// check returns ErrWrongStore unless i matches the cluster and the ID in cfg.
func (i identity) check(cfg DiskConfig) error {
	if i.cluster != cfg.Cluster {
		return fmt.Errorf("%w: it belongs to cluster %s, but this node belongs to cluster %s", ErrWrongStore, i.cluster, cfg.Cluster)
	}
	if !cfg.ID.IsZero() && i.store != cfg.ID {
		return fmt.Errorf("%w: found drive %s, but expected drive %s", ErrWrongStore, i.store, cfg.ID)
	}
	return nil
}

// loadIdentity reads and checks the identity file. If the file does not exist, it tries to create a new store.
func loadIdentity(cfg DiskConfig) (identity, error) {
	b, err := readSmall(cfg.FS, path.Join(cfg.Dir, identityName), identitySize)
	if errors.Is(err, fs.ErrNotExist) {
		return newStore(cfg)
	}
	if err != nil {
		return identity{}, err
	}
	id, err := parseIdentity(b)
	if err != nil {
		return identity{}, err
	}
	return id, id.check(cfg)
}

// Identify returns the ID of the store in dir and the ID of its cluster. If dir has no identity file, the error is
// fs.ErrNotExist.
func Identify(fsys vfs.FS, dir string) (layout.DriveID, layout.ClusterID, error) {
	b, err := readSmall(fsys, path.Join(dir, identityName), identitySize)
	if err != nil {
		return layout.DriveID{}, layout.ClusterID{}, err
	}
	id, err := parseIdentity(b)
	return id.store, id.cluster, err
}

// Relabel moves the store in dir to another cluster, by changing the cluster ID in its identity file. `from` is
// the old cluster ID and `to` is the new one. The store must not be open. It keeps its own ID and its chunks. A
// store that already has the new cluster ID is left unchanged, and a store that has neither ID causes
// ErrWrongStore.
//
// The change is durable when Relabel returns. After a crash during the call, the store has either the old or the
// new cluster ID.
func Relabel(fsys vfs.FS, dir string, from, to layout.ClusterID) (err error) {
	lock, err := fsys.Lock(path.Join(dir, lockName))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	store, cluster, err := Identify(fsys, dir)
	switch {
	case err != nil:
		return fmt.Errorf("drive %s: %w", dir, err)
	case cluster == to:
		return fsys.SyncDir(dir) // an earlier call may have crashed before it synced the directory
	case cluster != from:
		return fmt.Errorf("%w: drive %s in %s belongs to cluster %s, not to %s", ErrWrongStore, store, dir, cluster, from)
	}
	return writeSmall(fsys, dir, identityName, identity{store, to}.encode())
}

// newStore creates a store in an empty directory. It writes the identity file last, so a directory with an
// identity file is a complete store. If a crash happens before that file is written, CheckEmpty still accepts the
// directory, so creation can be retried.
func newStore(cfg DiskConfig) (identity, error) {
	if !cfg.ID.IsZero() && !cfg.Make {
		return identity{}, fmt.Errorf("%w: drive %s was not found (is the drive mounted?)", ErrWrongStore, cfg.ID)
	}
	if err := CheckEmpty(cfg.FS, cfg.Dir); err != nil {
		return identity{}, err
	}
	if err := cfg.FS.Mkdir(path.Join(cfg.Dir, segmentsName)); err != nil && !errors.Is(err, fs.ErrExist) {
		return identity{}, err
	}
	if err := cfg.FS.SyncDir(cfg.Dir); err != nil {
		return identity{}, err
	}
	id := identity{store: cfg.ID, cluster: cfg.Cluster}
	if !cfg.Make {
		id.store = layout.NewDriveID()
	}
	return id, writeSmall(cfg.FS, cfg.Dir, identityName, id.encode())
}

// CheckEmpty returns an error unless a new store may be created in dir. The directory may contain only entries
// that belong to the operating system, such as lost+found, and leftovers of an interrupted attempt to create a
// store or of a finished restore.
func CheckEmpty(fsys vfs.FS, dir string) error {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch {
		case e.Name == lockName, e.Name == identityName+tempSuffix, vfs.IsSystemEntry(e.Name):
		case strings.HasPrefix(e.Name, "before-restore-"): // the earlier contents, which a restore has moved aside
		case e.Name == segmentsName:
			segments, err := fsys.ReadDir(path.Join(dir, segmentsName))
			if err != nil {
				return err
			}
			if len(segments) > 0 {
				return fmt.Errorf("%w: segments without an identity file", ErrBadStore)
			}
		default:
			return fmt.Errorf("%w: the directory has no identity file but contains %q; a new drive must be empty", ErrBadStore, e.Name)
		}
	}
	return nil
}
