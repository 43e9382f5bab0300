package takeover

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

const driveSize = 400 << 20

// drive is the file system with both stores.
type drive struct {
	t         *testing.T
	dir       string
	mountErr  error // why dir is an ordinary directory, which must not be filled
	filler    string
	wasFilled bool
}

func newDrive(t *testing.T) *drive {
	top := t.TempDir()
	d := &drive{t: t, dir: filepath.Join(top, "volume"), filler: filepath.Join(top, "filler")}
	d.mountErr = exec.Command("mount", "-t", "tmpfs", "-o", "size="+strconv.Itoa(driveSize), "tmpfs", top).Run()
	if d.mountErr == nil {
		t.Cleanup(func() { must(t, exec.Command("umount", "--lazy", top).Run()) })
	}
	return d
}

// fill lets another program's file take all but some bytes of the free space.
func (d *drive) fill(leave int64) {
	if d.mountErr != nil {
		d.t.Skipf("SKIPPED: no drive can be mounted, so the run ends where it would fill one: %v", d.mountErr)
	}
	d.wasFilled = true
	var space syscall.Statfs_t
	must(d.t, syscall.Statfs(d.dir, &space))
	size := int64(space.Bavail*uint64(space.Bsize)) - leave
	if old, err := os.Stat(d.filler); err == nil { // resize it, so that a running node never sees more space than that
		size += old.Size()
		must(d.t, os.Truncate(d.filler, size))
	}
	must(d.t, exec.Command("fallocate", "--length", strconv.FormatInt(size, 10), d.filler).Run())
}

func (d *drive) removeFiller() { must(d.t, os.RemoveAll(d.filler)) }

// damage changes a byte of a version wherever a file below path has it, and reports whether one did.
func (d *drive) damage(path string, v *version) (found bool) {
	sample := []byte(v.data[:32])
	must(d.t, filepath.WalkDir(path, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		at := bytes.LastIndex(content, sample)
		if err != nil || at < 0 {
			return err
		}
		found = true
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt([]byte{^sample[0]}, int64(at))
		return errors.Join(err, f.Close())
	}))
	return found
}
