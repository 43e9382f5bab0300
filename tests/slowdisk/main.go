// Slowdisk mounts an empty ext4 file system with the timing of a 7,200 rpm drive on DIR/fs.
//
//	slowdisk DIR
//
// It prints "ready" and runs until SIGINT or SIGTERM, which discards the data. DIR/fuse/stats shows
// the drive's counters. It needs root, FUSE and loop devices, and exits with status 3 without them.
//
// The model has one head. A transfer runs at 180 MB/s. Moving the head costs 8 ms, or the time that
// the skipped bytes take to pass if that is less. Writes go to a 64 MiB cache, which is emptied in
// ascending order; a flush waits for the writes before it. Reads are served in arrival order. It is
// a model for comparing programs, not a prediction for a particular drive.
//
//	slowdisk -faulty DIR MOUNTPOINT
//
// With -faulty, it mounts a drive of 512 MiB on MOUNTPOINT, and keeps the image in DIR. That drive adds
// no delay until standard input has a line with a duration, such as 200ms, which every operation
// then takes. It prints "delayed" at the first such operation. The line "pull" fails all operations,
// unmounts the drive and prints "pulled". The line "rate N" limits it to N bytes per second, or lifts
// the limit if N is 0. The end of the input ends any delay, and the program.
//
// It is a separate module, so that Partstore does not depend on FUSE.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
)

const (
	imageBytes      = 32 << 30
	exitUnsupported = 3
)

var errUnsupported = errors.New("the drive model needs root, FUSE, loop devices and mkfs.ext4")

func main() {
	var m model
	switch args := os.Args[1:]; {
	case len(args) == 1 && !strings.HasPrefix(args[0], "-"):
		m = spinningModel(args[0])
	case len(args) == 3 && args[0] == "-faulty":
		m = faultyModel(args[1], args[2])
	default:
		fmt.Fprintln(os.Stderr, "usage: slowdisk DIR, or slowdisk -faulty DIR MOUNTPOINT")
		os.Exit(2)
	}
	signal.Ignore(syscall.SIGPIPE) // the drive must be unmounted even if the caller has crashed
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, m)
	stop()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "slowdisk:", err)
	if errors.Is(err, errUnsupported) {
		os.Exit(exitUnsupported)
	}
	os.Exit(1)
}

// model describes a drive to mount.
type model struct {
	dir, mountPoint string
	bytes           int64
	queue           map[string]string // settings of the block device
	files           func(image *os.File) files
	// operate runs while the drive is in use. It may unmount the drive early.
	operate func(ctx context.Context, unmount func()) error
}

func spinningModel(dir string) model {
	return model{
		dir: dir, mountPoint: filepath.Join(dir, "fs"), bytes: imageBytes, files: spinningFiles,
		queue: map[string]string{"rotational": "1", "read_ahead_kb": "128"}, // as for a SATA drive
		operate: func(ctx context.Context, _ func()) error {
			<-ctx.Done()
			return nil
		},
	}
}

// run unmounts lazily, so it serves the drive until the last program has closed its files.
func run(ctx context.Context, m model) (err error) {
	if _, err := exec.LookPath("mkfs.ext4"); err != nil || os.Geteuid() != 0 {
		return errUnsupported
	}
	fuseDir, mountPoint := filepath.Join(m.dir, "fuse"), m.mountPoint
	if err := errors.Join(os.MkdirAll(fuseDir, 0o700), os.MkdirAll(mountPoint, 0o700)); err != nil {
		return err
	}
	image, err := os.CreateTemp(m.dir, "image-")
	if err != nil {
		return err
	}
	defer image.Close()
	if err := errors.Join(format(image, m.bytes), os.Remove(image.Name())); err != nil {
		return err
	}
	server, err := serve(m.files(image), fuseDir)
	if err != nil {
		return fmt.Errorf("%w: %w", errUnsupported, err)
	}
	undo := func(name string, args ...string) {
		_, failure := command(name, args...)
		err = errors.Join(err, failure)
	}
	defer server.Wait()
	defer undo("umount", "--lazy", fuseDir)
	loop, err := command("losetup", "--find", "--show", "--direct-io=on", filepath.Join(fuseDir, "disk"))
	if err != nil {
		return fmt.Errorf("%w: %w", errUnsupported, err)
	}
	defer undo("losetup", "--detach", loop)
	for name, value := range m.queue {
		if err := os.WriteFile(filepath.Join("/sys/block", filepath.Base(loop), "queue", name), []byte(value), 0); err != nil {
			return fmt.Errorf("%w: %w", errUnsupported, err)
		}
	}
	if _, err := command("mount", "-t", "ext4", "-o", "noatime", loop, mountPoint); err != nil {
		return err
	}
	unmount := sync.OnceFunc(func() { undo("umount", "--lazy", mountPoint) })
	defer unmount()
	fmt.Println("ready")
	failure := m.operate(ctx, unmount)
	return errors.Join(err, failure)
}

// format leaves no initialization for the kernel to do during a measurement.
func format(image *os.File, bytes int64) error {
	if err := image.Truncate(bytes); err != nil {
		return err
	}
	_, err := command("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image.Name())
	return err
}

// command runs a program and returns its output.
func command(name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", name, err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(string(out)), nil
}
