package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// VolumeDataDir is the folder in a MinIO volume that holds the data directory of the node that took the volume over.
const VolumeDataDir = ".partstore"

// The files in the data directory of such a node, besides TakeoverNote.
const (
	TakeoverList      = ".takeover-list"      // in release 0.5, the objects whose files are being deleted
	TakeoverInventory = ".takeover-inventory" // a folder that says what has become of each version in the volume
	freedNote         = ".takeover-freed"     // exists once MinIO's files are deleted
)

const minioSystemDir = ".minio.sys"

// Locate returns the data directory that dir stands for: its folder VolumeDataDir if it has one, or else dir.
func Locate(dir string) (string, error) { return innerIfHas(dir, VolumeDataDir) }

// InVolume is like Locate, but also returns VolumeDataDir for a MinIO volume that does not have that folder yet.
func InVolume(dir string) (string, error) { return innerIfHas(dir, VolumeDataDir, minioSystemDir) }

// innerIfHas returns the folder VolumeDataDir in dir if dir holds no node and has one of the entries, or else dir.
func innerIfHas(dir string, entries ...string) (string, error) {
	if dir == "" {
		return "", nil
	}
	for _, name := range append([]string{IdentityFile}, entries...) {
		_, err := os.Stat(filepath.Join(dir, name))
		switch {
		case vfs.Inconclusive(err):
			return dir, fmt.Errorf("cannot check what %s holds: %w", dir, err)
		case err != nil: // opening the directory explains a lack of permission
		case name == IdentityFile:
			return dir, nil
		default:
			return filepath.Join(dir, VolumeDataDir), nil
		}
	}
	return dir, nil
}

// HasMinIOFiles reports whether the data directory dir is in a MinIO volume whose files have not been freed. After
// an I/O error, it assumes that they are there.
func HasMinIOFiles(dir string) bool {
	if freed, _ := VolumeFreed(dir); freed || filepath.Base(dir) != VolumeDataDir {
		return false
	}
	_, err := os.Stat(filepath.Join(filepath.Dir(dir), minioSystemDir))
	return err == nil || vfs.Inconclusive(err)
}

// VolumeFreed reports whether MarkVolumeFreed was called for the data directory dir.
func VolumeFreed(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, freedNote))
	if vfs.Inconclusive(err) {
		return false, err
	}
	return err == nil, nil
}

// MarkVolumeFreed records that MinIO's files around the data directory dir have been deleted.
func MarkVolumeFreed(dir string) error { return SaveNote(dir, freedNote, "freed\n") }

// CheckMinIO returns an error if a new node would be created on directories that hold the data of MinIO, another
// object store. That node would start empty, and return 404 for objects that the operator expects to exist. dir is
// the data directory, and storeDirs are the directories of the drives. CheckMinIO always accepts a data directory
// that already has a node.
func CheckMinIO(dir string, storeDirs []string) error {
	if dir == "" || !LacksIdentity(dir) {
		return nil
	}
	for _, d := range append([]string{dir}, storeDirs...) {
		_, err := os.Stat(filepath.Join(d, minioSystemDir))
		if d == dir && vfs.Inconclusive(err) {
			return err
		}
		if err == nil {
			return fmt.Errorf("%s holds MinIO data (.minio.sys), so a node cannot use it directly. "+
				"To serve and copy that data, stop MinIO and run \"partd server %[1]s\"; see docs/guides/replace-minio.md. "+
				"To fill a cluster, use a new, empty directory, and see docs/guides/migrate-from-minio.md", d)
		}
	}
	return nil
}
