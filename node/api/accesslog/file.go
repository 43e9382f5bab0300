package accesslog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// A log has so many files of so many bytes.
const (
	files     = 10
	fileBytes = 100 << 20
)

// file is a log file that is rotated when it is full: path is the newest file, path.1 the previous one, and so on.
type file struct {
	path string
	size int64
	keep int

	f       *os.File // nil: to be opened
	written int64
}

// Write implements io.Writer. Whole lines stay together.
func (f *file) Write(p []byte) (int, error) {
	if err := f.open(); err != nil {
		return 0, err
	}
	if f.written > 0 && f.written+int64(len(p)) > f.size {
		if err := errors.Join(f.turn(), f.open()); err != nil {
			return 0, err
		}
	}
	n, err := f.f.Write(p)
	f.written += int64(n)
	if err != nil {
		err = errors.Join(err, f.Close()) // whoever removed it, or filled the disk, may have helped by the next line
	}
	return n, err
}

func (f *file) open() error {
	if f.f != nil {
		return nil
	}
	opened, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	info, err := opened.Stat()
	if err != nil {
		return errors.Join(err, opened.Close())
	}
	f.f, f.written = opened, info.Size()
	return nil
}

// turn moves every file one further, and the oldest out.
func (f *file) turn() error {
	if err := f.Close(); err != nil {
		return err
	}
	name := func(i int) string {
		if i == 0 {
			return f.path
		}
		return fmt.Sprintf("%s.%d", f.path, i)
	}
	for i := f.keep - 1; i > 0; i-- {
		if err := os.Rename(name(i-1), name(i)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Close closes the file, which the next line opens again.
func (f *file) Close() error {
	if f.f == nil {
		return nil
	}
	err := f.f.Close()
	f.f = nil
	return err
}
