package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const faultyBytes = 512 << 20

// faultyDisk is as fast as its image file, until a command slows it down or pulls it.
type faultyDisk struct {
	fs.Inode
	image *os.File

	delay  atomic.Int64 // a time.Duration
	rate   atomic.Int64 // bytes per second; 0 means unlimited
	pulled atomic.Bool
	ended  chan struct{} // closed to release delayed operations

	busy     sync.Mutex // held during a delay
	reported sync.Once
}

func faultyModel(dir, mountPoint string) model {
	d := &faultyDisk{ended: make(chan struct{})}
	return model{
		dir: dir, mountPoint: mountPoint, bytes: faultyBytes, operate: d.operate,
		queue: map[string]string{"rotational": "0", "read_ahead_kb": "128"},
		files: func(image *os.File) files {
			d.image = image
			return files{"disk": d}
		},
	}
}

// operate executes the commands on standard input.
func (d *faultyDisk) operate(ctx context.Context, unmount func()) error {
	defer close(d.ended)
	commands := make(chan string)
	go func() { // A read cannot be interrupted, so this ends with the program.
		defer close(commands)
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			commands <- lines.Text()
		}
	}()
	for {
		select {
		case <-ctx.Done():
			return nil
		case line, open := <-commands:
			if !open {
				return nil
			}
			if err := d.execute(line, unmount); err != nil {
				return err
			}
		}
	}
}

func (d *faultyDisk) execute(line string, unmount func()) error {
	if line == "pull" {
		d.pulled.Store(true)
		unmount()
		fmt.Println("pulled")
		return nil
	}
	if value, ok := strings.CutPrefix(line, "rate "); ok {
		rate, err := strconv.ParseInt(value, 10, 64)
		d.rate.Store(rate)
		return err
	}
	delay, err := time.ParseDuration(line)
	d.delay.Store(int64(delay))
	return err
}

// access applies the current fault and rate to one operation.
func (d *faultyDisk) access(bytes int) syscall.Errno {
	delay := time.Duration(d.delay.Load())
	if delay > 0 {
		d.reported.Do(func() { fmt.Println("delayed") })
	}
	if rate := d.rate.Load(); rate > 0 {
		delay += time.Duration(bytes) * time.Second / time.Duration(rate)
	}
	if delay > 0 {
		d.busy.Lock()
		defer d.busy.Unlock()
		select {
		case <-time.After(delay):
		case <-d.ended:
		}
	}
	if d.pulled.Load() {
		return syscall.EIO
	}
	return 0
}

func (d *faultyDisk) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (d *faultyDisk) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, faultyBytes
	return 0
}

func (d *faultyDisk) Read(_ context.Context, _ fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	if errno := d.access(len(dest)); errno != 0 {
		return nil, errno
	}
	n, err := d.image.ReadAt(dest, offset)
	return fuse.ReadResultData(dest[:n]), fs.ToErrno(err)
}

func (d *faultyDisk) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	if errno := d.access(len(data)); errno != 0 {
		return 0, errno
	}
	n, err := d.image.WriteAt(data, offset)
	return uint32(n), fs.ToErrno(err)
}

func (d *faultyDisk) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno { return d.access(0) }
