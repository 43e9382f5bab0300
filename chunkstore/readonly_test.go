package chunkstore_test

import (
	"errors"
	"path"
	"syscall"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// badSector is a file system on which one file cannot be read, and no file can be written.
type badSector struct {
	vfs.FS
	t    *testing.T
	name string
}

type unreadableFile struct{ vfs.File }

func (unreadableFile) ReadAt([]byte, int64) (int, error) { return 0, syscall.EIO }

func (b badSector) Open(name string) (vfs.File, error) {
	f, err := b.FS.Open(name)
	if err == nil && path.Base(name) == b.name {
		f = unreadableFile{f}
	}
	return f, err
}

func (b badSector) refuse(name string) error {
	b.t.Errorf("%s was changed", name)
	return syscall.EROFS
}

func (b badSector) Create(name string, _ vfs.Mode) (vfs.File, error) { return nil, b.refuse(name) }
func (b badSector) OpenWrite(name string) (vfs.File, error)          { return nil, b.refuse(name) }
func (b badSector) Remove(name string) error                         { return b.refuse(name) }

func TestOpenReadOnlyNeedsOnlyTheSegments(t *testing.T) {
	fsys, contents, _ := damagedStore(t)
	for _, name := range []string{"store", "tombstones"} {
		cfg := crashConfig(fsys, layout.DriveID{})
		cfg.FS = badSector{fsys, t, name}
		d, err := chunkstore.OpenReadOnly(cfg)
		if err != nil {
			t.Fatal(err)
		}
		checkNeverWrong(t, d, contents, "unreadable "+name)
		if _, err := chunkstore.OpenReadOnly(cfg); !errors.Is(err, vfs.ErrLocked) {
			t.Errorf("opening it twice: %v", err)
		}
		if !errors.Is(d.Fenced(), chunkstore.ErrFenced) {
			t.Error("it accepts writes")
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
