package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// explain says whose the directory is if that is why this process may not use it: in a
// container, and after a first try as root, that is the most common mistake.
func explain(dir string, err error) error {
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	info, errStat := os.Stat(dir)
	if errStat != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return err
	}
	if int(owner.Uid) == os.Geteuid() {
		return fmt.Errorf("%w: if partd or partctl ran as root in this directory, give its files back with \"chown -R %d %s\"", err, owner.Uid, dir)
	}
	return fmt.Errorf("%w: directory %s belongs to user %d, and this is user %d", err, dir, owner.Uid, os.Geteuid())
}
