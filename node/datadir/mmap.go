package datadir

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// CheckMmap returns an error if the file system of dir is known to lack shared mmap, which the
// Raft log needs. Chunks do not need it.
func CheckMmap(dir string) error {
	f, err := os.CreateTemp(dir, ".mmap-*")
	if err != nil {
		return nil // other checks report a directory that is not writable
	}
	defer f.Close()
	_ = os.Remove(f.Name()) // at worst, an empty file is left behind
	return checkMmap(dir, f)
}

// checkMmap is like CheckMmap, but tests f, which is an open file in dir. The file may be empty.
func checkMmap(dir string, f *os.File) error {
	if err := tryMmap(f); errors.Is(err, syscall.ENODEV) || errors.Is(err, errors.ErrUnsupported) {
		// Do not wrap err, because callers would mistake ENODEV for a failing drive.
		return fmt.Errorf("the file system of %s does not support shared mmap, which the registry needs (typical of mergerfs with cache.files=off)", dir)
	}
	return nil
}

// MmapAdvice tells an operator how to fix an error from CheckMmap.
const MmapAdvice = "put data_dir on a local file system such as ext4 or XFS, list a directory of this file system in store_dirs, " +
	"and set chunks_in_data_dir to false; see docs/reference/hardware.md"
