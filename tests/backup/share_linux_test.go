package backup

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Requests to a file system, from linux/fs.h and linux/ext4.h.
const (
	ioctlFreeze   = 0xc0045877
	ioctlThaw     = 0xc0045878
	ioctlShutdown = 0x8004587d
	dropUnsynced  = 2 // the argument of ioctlShutdown
)

// share is ext4 on a loop device, with the faults of a network share.
type share struct {
	t         *testing.T
	image, at string
}

func mountTmpfs(t *testing.T, dir, size string) string {
	if err := errors.Join(os.MkdirAll(dir, 0o700), unix.Mount("drive", dir, "tmpfs", 0, "size="+size)); err != nil {
		t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

func newShare(t *testing.T, size string) *share {
	s := &share{t, filepath.Join(mountTmpfs(t, t.TempDir(), "2g"), "image"), t.TempDir()}
	s.run("mkfs.ext4", "-q", "-b", "4096", "-m", "0", s.image, size)
	s.run("mount", "-o", "loop", s.image, s.at)
	t.Cleanup(func() { s.disappear() })
	return s
}

func (s *share) run(program string, args ...string) {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		s.t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
}

// ioctl goes through a directory that only the share has, so that it can never reach the file system below.
func (s *share) ioctl(request uint, argument int) error {
	f, err := os.Open(filepath.Join(s.at, "lost+found"))
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.IoctlSetPointerInt(int(f.Fd()), request, argument)
}

func (s *share) hang() error      { return s.ioctl(ioctlFreeze, 0) }
func (s *share) respond()         { s.ioctl(ioctlThaw, 0) } // it may not hang
func (s *share) fail() error      { return s.ioctl(ioctlShutdown, dropUnsynced) }
func (s *share) disappear() error { return unix.Unmount(s.at, unix.MNT_DETACH) }

func (s *share) fillUp() error {
	f, err := os.Create(filepath.Join(s.at, "lost+found", "filler"))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Fallocate(int(f.Fd()), 0, 0, 1<<30); !errors.Is(err, unix.ENOSPC) {
		return errors.Join(errors.New("the share is not full"), err)
	}
	return nil
}

// comeBack ends any fault but a hang, and empties the cache. It does not touch the backups.
func (s *share) comeBack() {
	s.disappear() // it may be gone already
	// Another mount namespace may keep the failed file system alive, and mount would reuse it for the same file.
	s.run("cp", s.image, s.image+".next")
	s.run("mv", s.image+".next", s.image)
	s.run("mount", "-o", "loop", s.image, s.at)
	s.run("rm", "-f", filepath.Join(s.at, "lost+found", "filler"))
}
