package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// directReadBytes is the most that readDirect reads with one call.
const directReadBytes = 128 << 10

// ReadAt implements File. It repeats a failed read without the page cache. The kernel fills that cache in units of up
// to 2 MiB, and one bad sector fails every read in its unit.
func (f *osFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	if f.direct || !errors.Is(err, unix.EIO) {
		return n, err
	}
	more, again := f.readDirect(b[n:], off+int64(n))
	if again != nil && again != io.EOF {
		return n, err
	}
	return n + more, again
}

func (f *osFile) readDirect(b []byte, off int64) (n int, _ error) {
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	var fd int
	err = f.control("open", func(cached int) (err error) { // not by name, because the file may have been renamed or deleted
		fd, err = unix.Open(fmt.Sprint("/proc/self/fd/", cached), os.O_RDONLY|unix.O_DIRECT|unix.O_CLOEXEC, 0)
		return err
	})
	if err != nil {
		return 0, err
	}
	defer func() { _ = unix.Close(fd) }() // it was only read
	buffer := AlignedBuffer(directReadBytes)
	for n < len(b) {
		at := off + int64(n)
		if at >= size {
			return n, io.EOF
		}
		skip := int(at % Align)
		sectors := (skip + len(b) - n + Align - 1) / Align
		got, err := unix.Pread(fd, buffer[:min(sectors*Align, len(buffer))], at-int64(skip))
		if err != nil {
			return n, err
		}
		if got <= skip {
			return n, io.ErrUnexpectedEOF
		}
		n += copy(b[n:], buffer[skip:got])
	}
	return n, nil
}
