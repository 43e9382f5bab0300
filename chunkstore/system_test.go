package chunkstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// Directories that a NAS or the operating system creates on a drive do not prevent a new store there, and are left
// untouched. Any other directory does prevent it.
func TestADriveWithOnlySystemFoldersIsNew(t *testing.T) {
	for folder, want := range map[string]error{
		"@eaDir": nil, "@Recently-Snapshot": nil, "#recycle": nil, ".Trash-1000": nil, ".Trash-0": nil, "lost+found": nil,
		"@home": chunkstore.ErrBadStore, ".Trash-old": chunkstore.ErrBadStore, ".ssh": chunkstore.ErrBadStore,
	} {
		dir := t.TempDir()
		inside := filepath.Join(dir, folder, "inside")
		if err := os.MkdirAll(inside, 0o700); err != nil {
			t.Fatal(err)
		}
		disk, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: dir, Cluster: layout.NewClusterID()})
		if err == nil {
			err = disk.Close()
		}
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", folder, err, want)
		}
		if _, err := os.Stat(inside); err != nil {
			t.Error(err)
		}
	}
}
