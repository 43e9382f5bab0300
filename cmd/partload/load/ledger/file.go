package ledger

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// ErrDamaged reports invalid content that a crash of the writer cannot have caused.
var ErrDamaged = errors.New("not a ledger, or a damaged one")

// maxLine limits the length of a line. The longest line completes an upload of 10,001 parts.
const maxLine = 2 << 20

// File is a ledger on disk. It is locked, because a ledger cannot be verified while a run is writing it.
type File struct {
	file      *os.File
	linesRead int // for tests of the cost

	mu    sync.Mutex
	size  int64 // the total size of the complete lines
	began time.Time
	n     int64
	err   error // the first write error; nothing may follow a torn line
}

// Open opens a ledger to read it.
func Open(path string) (*File, error) { return open(path, os.O_RDONLY, vfs.TryLockShared) }

// Append opens or creates a ledger to add runs to it.
func Append(path string) (*File, error) {
	return open(path, os.O_RDWR|os.O_CREATE, vfs.TryLock) // Windows cannot truncate a file with O_APPEND
}

func open(path string, mode int, lock func(fd uintptr) error) (*File, error) {
	if info, err := os.Stat(path); err == nil && info.Mode()&os.ModeNamedPipe != 0 { // opening it would wait for a writer
		return nil, fmt.Errorf("%s is a pipe; a ledger must be a regular file", path)
	}
	file, err := os.OpenFile(path, mode, 0o644)
	if err != nil {
		return nil, err
	}
	f := &File{file: file}
	if err = lock(file.Fd()); err != nil {
		err = fmt.Errorf("in use by another run: %w", err)
	} else {
		f.size, err = wholeLines(file)
	}
	if err != nil {
		file.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

// wholeLines returns the size of a ledger without its torn last line.
func wholeLines(file *os.File) (int64, error) {
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	start, tail := make([]byte, min(info.Size(), int64(len(headStart)))), make([]byte, min(info.Size(), maxLine))
	before := info.Size() - int64(len(tail))
	if _, err := file.ReadAt(start, 0); err != nil {
		return 0, err
	}
	if _, err := file.ReadAt(tail, before); err != nil {
		return 0, err
	}
	last := bytes.LastIndexByte(tail, '\n')
	if !info.Mode().IsRegular() || !strings.HasPrefix(headStart, string(start)) || last < 0 && before > 0 {
		return 0, ErrDamaged
	}
	return before + int64(last) + 1, nil
}

// Start begins a run. It overwrites a torn last line, if there is one.
func (f *File) Start(h Head) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.file.Truncate(f.size); err != nil {
		return err
	}
	f.began, f.n = time.Now(), 0
	h.Version, h.Began = version, f.began.UTC()
	return f.write(h)
}

// Begin implements Recorder.
func (f *File) Begin(i Intent) (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.n++
	return f.n, f.write(record{N: f.n, At: f.now(), Intent: i})
}

// End implements Recorder.
func (f *File) End(n int64, o Outcome) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.write(record{N: n, At: f.now(), Outcome: o})
}

func (f *File) now() float64 { return float64(time.Since(f.began).Milliseconds()) / 1000 }

// write writes a line without buffering, so that it survives a crash of the process.
func (f *File) write(v any) error {
	line, err := json.Marshal(v)
	if err != nil || f.err != nil {
		return errors.Join(err, f.err)
	}
	if _, f.err = f.file.WriteAt(append(line, '\n'), f.size); f.err == nil {
		f.size += int64(len(line)) + 1
	}
	return f.err
}

// span is a range of complete lines.
type span struct {
	offset, size int64
	before       int // lines
}

// whole returns the span of all lines written so far.
func (f *File) whole() span {
	f.mu.Lock()
	defer f.mu.Unlock()
	return span{size: f.size}
}

// lines calls each for every line of a span. at is the span of that line.
func (f *File) lines(of span, each func(line []byte, at span) error) error {
	s, at := bufio.NewScanner(io.NewSectionReader(f.file, of.offset, of.size)), span{offset: of.offset, before: of.before}
	s.Buffer(make([]byte, min(of.size+1, 64<<10)), maxLine)
	s.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		size, line, err := bufio.ScanLines(data, atEOF)
		at.size = int64(size)
		return size, line, err
	})
	for ; s.Scan(); at.offset, at.before = at.offset+at.size, at.before+1 {
		f.linesRead++
		if err := each(s.Bytes(), at); err != nil {
			return fmt.Errorf("%s, line %d: %w", f.file.Name(), at.before+1, err)
		}
	}
	return s.Err()
}

// Close syncs the added lines and closes the file.
func (f *File) Close() (err error) {
	if !f.began.IsZero() {
		err = f.file.Sync()
	}
	return errors.Join(err, vfs.LockedFile{File: f.file}.Close())
}
