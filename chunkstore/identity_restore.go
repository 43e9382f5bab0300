package chunkstore

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"path"
	"syscall"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// This file repairs a store (the directory of one drive) that has lost its identity file or its segment directory.
// The identity file holds the IDs of the store and its cluster. Segments are the files that hold the chunks, and
// the header of each segment repeats the store's ID.

// LostIdentity returns the ID of the store in dir if the store's identity file is missing, damaged or on a bad
// sector. It reads the ID from the segment headers. It returns zero if the identity file is intact, if no segment
// header is intact, or if the headers disagree.
func LostIdentity(fsys vfs.FS, dir string) (layout.DriveID, error) {
	b, err := readSmall(fsys, path.Join(dir, identityName), identitySize)
	if errors.Is(err, syscall.EIO) {
		return identityOnBadSector(fsys, dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return layout.DriveID{}, err
	}
	if len(b) >= identitySize && checksum(b[:60]) == binary.LittleEndian.Uint32(b[60:]) {
		return layout.DriveID{}, nil // the file is intact, although it may have another format version
	}
	return storeOfSegments(fsys, path.Join(dir, segmentsName))
}

// identityOnBadSector is LostIdentity for a file that could not be read. The file counts as lost only if it fails
// again after the drive has read the segment headers.
func identityOnBadSector(fsys vfs.FS, dir string) (layout.DriveID, error) {
	store, err := storeOfSegments(fsys, path.Join(dir, segmentsName))
	if err != nil {
		return layout.DriveID{}, err
	}
	if _, _, err := Identify(fsys, dir); store.IsZero() || !errors.Is(err, syscall.EIO) {
		return layout.DriveID{}, err
	}
	return store, nil
}

// RestoreIdentity durably writes a new identity file for a store whose ID was recovered by LostIdentity, and
// returns the file's path. The store must not be open.
func RestoreIdentity(fsys vfs.FS, dir string, store layout.DriveID, cluster layout.ClusterID) (file string, err error) {
	lock, err := fsys.Lock(path.Join(dir, lockName))
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	return path.Join(dir, identityName), writeSmall(fsys, dir, identityName, identity{store, cluster}.encode())
}

// LostSegments reports whether the directory of a store's segments is missing.
func LostSegments(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, segmentsName))
	return errors.Is(err, fs.ErrNotExist)
}

// RestoreSegments durably creates the missing segment directory of a store, and returns its path. The store can
// then be opened, but has no chunks.
func RestoreSegments(fsys vfs.FS, dir string) (segments string, err error) {
	segments = path.Join(dir, segmentsName)
	if err := fsys.Mkdir(segments); err != nil {
		return "", err
	}
	return segments, fsys.SyncDir(dir)
}

// storeOfSegments returns the store that the segments in dir belong to. It returns zero if
// no header is intact or the headers disagree. An I/O error is returned only if no other header is intact.
func storeOfSegments(fsys vfs.FS, dir string) (store layout.DriveID, err error) {
	entries, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return store, nil
	}
	if err != nil {
		return store, err
	}
	var unread error
	for _, e := range entries {
		if _, ok := parseSegmentName(e.Name); !ok {
			continue
		}
		b, err := readSmall(fsys, path.Join(dir, e.Name), headerSize)
		if errors.Is(err, syscall.EIO) {
			unread = err
			continue
		}
		if err != nil {
			return layout.DriveID{}, err
		}
		h, err := parseSegmentHeader(b[:min(len(b), headerSize)])
		if err != nil {
			continue
		}
		if !store.IsZero() && h.store != store {
			return layout.DriveID{}, nil
		}
		store = h.store
	}
	if store.IsZero() {
		return store, unread
	}
	return store, nil
}
