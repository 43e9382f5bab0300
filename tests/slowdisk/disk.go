package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	bytesPerSecond = 180e6
	seekTime       = 8 * time.Millisecond
	cacheBytes     = 64 << 20
	// oversleep is how much of an idle gap is forgiven, because a sleep ends late.
	oversleep = 2 * time.Millisecond
)

type extent struct{ offset, length int64 }

// head charges each access the time that a drive would need, one access at a time.
type head struct {
	mu        sync.Mutex
	position  int64
	busyUntil time.Time
	seeks     atomic.Int64
}

func transferTime(bytes int64) time.Duration {
	return time.Duration(float64(bytes) / bytesPerSecond * float64(time.Second))
}

func (h *head) access(e extent) {
	h.mu.Lock()
	move := seekTime
	if gap := e.offset - h.position; gap >= 0 {
		move = min(seekTime, transferTime(gap))
	}
	if move == seekTime {
		h.seeks.Add(1)
	}
	if now := time.Now(); now.Sub(h.busyUntil) > oversleep {
		h.busyUntil = now
	}
	h.busyUntil = h.busyUntil.Add(move + transferTime(e.length))
	h.position = e.offset + e.length
	done := h.busyUntil
	h.mu.Unlock()
	time.Sleep(time.Until(done))
}

// disk keeps the bytes in an image file, and the timing in head and the write cache.
type disk struct {
	fs.Inode
	image *os.File
	head  head

	mu               sync.Mutex
	changed          *sync.Cond
	pending          []extent
	queued, finished int64 // bytes that have entered and left the write cache

	read, flushes atomic.Int64
}

// drain empties the write cache, one ascending sweep at a time.
func (d *disk) drain() {
	for {
		d.mu.Lock()
		for len(d.pending) == 0 {
			d.changed.Wait()
		}
		sweep := d.pending
		d.pending = nil
		d.mu.Unlock()
		slices.SortFunc(sweep, func(a, b extent) int { return cmp.Compare(a.offset, b.offset) })
		for _, e := range sweep {
			d.head.access(e)
			d.mu.Lock()
			d.finished += e.length
			d.changed.Broadcast()
			d.mu.Unlock()
		}
	}
}

func (d *disk) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (d *disk) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, imageBytes
	return 0
}

func (d *disk) Read(_ context.Context, _ fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	n, err := syscall.Pread(int(d.image.Fd()), dest, offset)
	if err != nil {
		return nil, fs.ToErrno(err)
	}
	d.read.Add(int64(n))
	d.head.access(extent{offset, int64(n)})
	return fuse.ReadResultData(dest[:n]), 0
}

func (d *disk) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	n, err := d.image.WriteAt(data, offset)
	if err != nil {
		return 0, fs.ToErrno(err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.queued-d.finished > cacheBytes {
		d.changed.Wait()
	}
	d.pending = append(d.pending, extent{offset, int64(n)})
	d.queued += int64(n)
	d.changed.Broadcast()
	return uint32(n), 0
}

func (d *disk) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	d.flushes.Add(1)
	d.mu.Lock()
	defer d.mu.Unlock()
	for before := d.queued; d.finished < before; {
		d.changed.Wait()
	}
	return 0
}

// stats is a file that shows a disk's counters.
type stats struct {
	fs.Inode
	disk *disk
}

func (s *stats) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (s *stats) Read(_ context.Context, _ fs.FileHandle, _ []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	if offset > 0 {
		return fuse.ReadResultData(nil), 0
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	return fuse.ReadResultData(fmt.Appendf(nil, "seeks %d flushes %d read %d written %d\n",
		d.head.seeks.Load(), d.flushes.Load(), d.read.Load(), d.queued)), 0
}

// spinningFiles returns the FUSE files of a spinning drive.
func spinningFiles(image *os.File) files {
	d := &disk{image: image}
	d.changed = sync.NewCond(&d.mu)
	go d.drain()
	return files{"disk": d, "stats": &stats{disk: d}}
}

// files is the content of a FUSE file system. The file "disk" backs the block device.
type files map[string]fs.InodeEmbedder

// serve mounts a FUSE file system on dir.
func serve(content files, dir string) (*fuse.Server, error) {
	root := &fs.Inode{}
	return fs.Mount(dir, root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, MaxWrite: 1 << 20},
		OnAdd: func(ctx context.Context) {
			for name, file := range content {
				root.AddChild(name, root.NewPersistentInode(ctx, file, fs.StableAttr{}), false)
			}
		},
	})
}
