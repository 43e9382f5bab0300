package doctor

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
)

// Drives examines directories. It is safe for concurrent use.
type Drives struct {
	// Nobody can wait for a drive that hangs, so each has one goroutine at most.
	trials singleflight.Group
}

// trial is what was found of one directory.
type trial struct {
	checks []admin.Check
	device string // "" if it is not known
}

// Examine tries the drives of directories, all at the same time.
func (d *Drives) Examine(ctx context.Context, fs vfs.FS, dirs []string) (checks []admin.Check) {
	var running []<-chan singleflight.Result
	for _, dir := range dirs {
		running = append(running, d.trials.DoChan(dir, func() (any, error) {
			return trial{append([]admin.Check{syncs(fs, dir), checkFreeSpace(fs, dir)}, fileSystem(fs, dir)...), deviceOf(dir)}, nil
		}))
	}
	first := map[string]string{} // directory on a device
	for i, dir := range dirs {
		t, ended := await(ctx, running[i])
		if !ended {
			checks = append(checks, newCheck("sync", false, dir+": the drive does not respond", lookAtDrive))
			continue
		}
		checks = append(checks, t.checks...)
		if other := first[t.device]; other != "" && t.device != "" {
			checks = append(checks, newCheck("drives", false, fmt.Sprintf("%s and %s are on the same file system, so they would fail together", other, dir),
				"mount a separate drive at each directory"))
		}
		first[t.device] = dir
	}
	return checks
}

// await prefers a result to the end of ctx: it may have ended for another drive.
func await(ctx context.Context, running <-chan singleflight.Result) (_ trial, ended bool) {
	select {
	case r := <-running:
		return r.Val.(trial), true
	case <-ctx.Done():
		if len(running) == 0 {
			return trial{}, false
		}
		return (<-running).Val.(trial), true
	}
}

const lookAtDrive = "check that the drive is mounted, has free space and is owned by the user that runs partd; check dmesg for I/O errors"

// Store returns the failed check for a drive that is not open or refuses writes.
func Store(dir, fault string) admin.Check {
	return newCheck("drives", false, dir+": "+fault, lookAtDrive+"; if the drive has failed, mount a new one and run partd replace-drive")
}

// A trial makes so many syncs, or as many as fit into its time. Every upload waits for two in a row.
const (
	trialSyncs = 16
	trialTime  = time.Second
	slowSync   = 100 * time.Millisecond
)

func syncs(fs vfs.FS, dir string) admin.Check {
	took, err := timeSyncs(fs, dir)
	if err != nil {
		return newCheck("sync", false, fmt.Sprintf("%s: %v", dir, err), lookAtDrive)
	}
	slices.Sort(took)
	median := took[len(took)/2]
	return newCheck("sync", median <= slowSync, fmt.Sprintf("%s: median %s, slowest %s", dir, median, took[len(took)-1]),
		"move the directory to a faster or dedicated drive")
}

func timeSyncs(fs vfs.FS, dir string) (took []time.Duration, err error) {
	name := filepath.Join(dir, ".doctor-"+rand.Text())
	f, err := fs.Create(name, vfs.Buffered)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := fs.Remove(name); err != nil { // at once, so that a crash leaves nothing
		return nil, err
	}
	block := make([]byte, 4096)
	for all := time.Duration(0); len(took) < trialSyncs && all < trialTime; all += took[len(took)-1] {
		began := time.Now()
		if _, err := f.WriteAt(block, int64(len(took)*len(block))); err != nil {
			return nil, err
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
		took = append(took, time.Since(began).Round(10*time.Microsecond))
	}
	return took, nil
}

func checkFreeSpace(fs vfs.FS, dir string) admin.Check {
	s, err := fs.Space(dir)
	if err != nil {
		return newCheck("room", false, fmt.Sprintf("%s: %v", dir, err), lookAtDrive)
	}
	found := fmt.Sprintf("%s: %.1f of %.1f GiB free", dir, float64(s.Free)/(1<<30), float64(s.Capacity)/(1<<30))
	return newCheck("room", s.Free >= s.Capacity/10, found, "keep 10% free: add a drive or a node, or delete objects; partctl bucket list --sort bytes shows the largest buckets")
}

func deviceOf(dir string) string {
	if info, err := os.Stat(dir); err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			return fmt.Sprint(stat.Dev)
		}
	}
	return ""
}
