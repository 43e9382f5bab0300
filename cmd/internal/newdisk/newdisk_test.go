package newdisk

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyWhatMkfsMakesIsNoStray(t *testing.T) {
	for entry, isStray := range map[string]bool{"lost+found/#12": false, "data": false, "data/photo": true, "photos": true, ".hidden": true} {
		mount := t.TempDir()
		if err := os.MkdirAll(filepath.Join(mount, entry), 0o700); err != nil {
			t.Fatal(err)
		}
		if stray, err := (Disk{Mount: mount, Dir: filepath.Join(mount, "data")}).Stray(); err != nil || (stray != "") != isStray {
			t.Errorf("%s: the stray entry is %q, %v", entry, stray, err)
		}
	}
}

func TestAnEmptyDirectoryIsNoDisk(t *testing.T) {
	dir, user := t.TempDir(), User{"node", 4711, 4711}
	if _, isNew := At(dir, user); isNew {
		t.Error("it counts as a new disk")
	}
	if err := (Disk{Mount: dir, Dir: filepath.Join(dir, "data")}).Give(user, nil); err == nil {
		t.Error("it was given away")
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("it contains %v, %v", entries, err)
	}
}
