package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// These repeat constants of tests/slowdisk, which is another module.
const (
	modelBytesPerSecond = 180e6
	exitUnsupported     = 3
)

// modelDrive is the directory of a running slowdisk. It is empty for a store on a real drive.
type modelDrive string

func (d modelDrive) mountPoint() string { return filepath.Join(string(d), "fs") }

// startModelDrive mounts a new drive under -dir. Call remove after the store on it has stopped.
func startModelDrive(o options) (d modelDrive, remove func() error, err error) {
	if err := os.MkdirAll(o.dir, 0o700); err != nil {
		return "", nil, err
	}
	dir, err := os.MkdirTemp(o.dir, "slowdisk-")
	if err != nil {
		return "", nil, err
	}
	var stderr strings.Builder
	cmd := exec.Command(filepath.Join(o.bin, "slowdisk"), dir)
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", nil, errors.Join(fmt.Errorf("%w; build it with make slowdisk", err), os.Remove(dir))
	}
	wait := func() error {
		err := cmd.Wait()
		if cmd.ProcessState.ExitCode() == exitUnsupported {
			err = errSkipped
		}
		if err != nil {
			err = fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
		}
		return errors.Join(err, os.RemoveAll(dir))
	}
	if !bufio.NewScanner(stdout).Scan() {
		return "", nil, cmp.Or(wait(), errors.New("slowdisk exited before it was ready"))
	}
	return modelDrive(dir), func() error { return errors.Join(cmd.Process.Signal(syscall.SIGTERM), wait()) }, nil
}

// driveCounters are the totals of a model drive.
type driveCounters struct{ seeks, flushes, bytesRead, bytesWritten int64 }

func (d modelDrive) counters() (c driveCounters, err error) {
	if d == "" {
		return c, nil
	}
	text, err := os.ReadFile(filepath.Join(string(d), "fuse", "stats"))
	if err == nil {
		_, err = fmt.Sscanf(string(text), "seeks %d flushes %d read %d written %d", &c.seeks, &c.flushes, &c.bytesRead, &c.bytesWritten)
	}
	if err != nil {
		return c, fmt.Errorf("read the counters of the slowdisk in %s: %w", d, err)
	}
	return c, nil
}

// seeksSince returns the seeks of a turn. It fails if the payload did not pass through the drive,
// because the turn then measured a cache or another drive.
func (d modelDrive) seeksSince(before driveCounters, w workload, payload int64) (int64, error) {
	after, err := d.counters()
	if d == "" || err != nil {
		return 0, err
	}
	transferred := after.bytesRead - before.bytesRead
	if w.writes() {
		transferred = after.bytesWritten - before.bytesWritten
	}
	if transferred < payload*9/10 {
		return 0, fmt.Errorf("the drive transferred only %d of %d bytes; the store caches its data, or keeps it outside %s", transferred, payload, d.mountPoint())
	}
	return after.seeks - before.seeks, nil
}

// evict drops the drive's files from the page cache. Other file systems keep their cache.
func (d modelDrive) evict(ctx context.Context) error {
	return filepath.WalkDir(d.mountPoint(), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = evictFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the store is running, and may delete files
			return nil
		}
		return cmp.Or(err, ctx.Err())
	})
}
