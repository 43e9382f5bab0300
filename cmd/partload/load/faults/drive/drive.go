// Package drive fills and empties a node's drive for package faults. It fills only a small file
// system that is mounted at the node's directory, so other programs keep their free space.
package drive

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

const (
	largest = 16 << 30           // the size of the largest file system that may be filled
	filler  = "filled-by-faults" // the file that uses up the free space
)

// CanFill returns an error if the drive at dir must not be filled.
func CanFill(dir string) error {
	own, errOwn := vfs.Device(dir)
	above, errAbove := vfs.Device(dir + "/..")
	space, err := vfs.OS{}.Space(dir)
	switch err := errors.Join(err, errOwn, errAbove); {
	case err != nil:
		return err
	case own == above:
		return fmt.Errorf("%s shares its file system with other data, so it cannot be filled", dir)
	case space.Capacity > largest:
		return fmt.Errorf("%s has %d GiB; only file systems of up to %d GiB are filled", dir, space.Capacity>>30, largest>>30)
	}
	return nil
}

// Fill uses up free space until the given percentage of the drive is in use.
func Fill(dir string, percent int) (err error) {
	if err := CanFill(dir); err != nil {
		return err
	}
	space, err := vfs.OS{}.Space(dir)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, filler), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	block := make([]byte, 1<<20)
	for left := space.Free - space.Capacity*int64(100-percent)/100; left > 0 && err == nil; left -= int64(len(block)) {
		_, err = f.Write(block[:min(left, int64(len(block)))])
	}
	if errors.Is(err, syscall.ENOSPC) { // the node took the rest
		err = nil
	}
	return errors.Join(err, f.Close())
}

// Free releases the space that Fill used.
func Free(dir string) error { return os.RemoveAll(filepath.Join(dir, filler)) }

// Wipe removes everything in dir.
func Wipe(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}
