package datadir

import (
	"fmt"
	"os"
	"path/filepath"
)

// CheckMinIO returns an error if a new node would be created on directories that hold the data of MinIO, another
// object store. That node would start empty, and return 404 for objects that the operator expects to exist. dir is
// the data directory, and storeDirs are the directories of the drives. CheckMinIO always accepts a data directory
// that already has a node.
func CheckMinIO(dir string, storeDirs []string) error {
	if dir == "" || !LacksIdentity(dir) {
		return nil
	}
	for _, d := range append([]string{dir}, storeDirs...) {
		if _, err := os.Stat(filepath.Join(d, ".minio.sys")); err == nil {
			return fmt.Errorf("%s holds MinIO data (.minio.sys), which Partstore cannot read. "+
				"Use a new, empty directory or volume, keep MinIO running, and copy its data with \"partctl migrate start --all\"; see docs/guides/migrate-from-minio.md", d)
		}
	}
	return nil
}
