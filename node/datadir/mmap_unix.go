//go:build unix

package datadir

import (
	"os"

	"golang.org/x/sys/unix"
)

func tryMmap(f *os.File) error {
	mapped, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	return unix.Munmap(mapped)
}
