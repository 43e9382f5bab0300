package vfs

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Uncached uses mincore, because a read that refuses to wait would still start the I/O.
func (f *osFile) Uncached(offset int64) bool {
	size := os.Getpagesize()
	var resident byte
	err := f.control("mincore", func(fd int) error {
		page, err := unix.Mmap(fd, offset&^int64(size-1), size, unix.PROT_READ, unix.MAP_PRIVATE)
		if err != nil {
			return err
		}
		_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&page[0])), uintptr(size), uintptr(unsafe.Pointer(&resident)))
		if err := unix.Munmap(page); errno == 0 {
			return err
		}
		return errno
	})
	return err == nil && resident&1 == 0
}

// AwaitReadAhead reads the last byte of the range.
func (f *osFile) AwaitReadAhead(_, end int64) {
	var last [1]byte
	_, _ = f.File.ReadAt(last[:], end-1) // the read of the data reports errors
}
