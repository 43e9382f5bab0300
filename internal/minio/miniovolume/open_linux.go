package miniovolume

import (
	"os"

	"golang.org/x/sys/unix"
)

type openMode uint64

const (
	asFile   openMode = unix.O_NONBLOCK | unix.O_NOCTTY // it may turn out to be a named pipe or a device
	asFolder openMode = unix.O_DIRECTORY
	forStat  openMode = unix.O_PATH
)

// openWithoutLinks opens a name below a folder in one system call, which refuses symbolic links.
// It always fails before Linux 5.6, and in some containers.
func openWithoutLinks(top *os.File, name string, mode openMode) (*os.File, error) {
	how := unix.OpenHow{Flags: uint64(mode) | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS}
	conn, err := top.SyscallConn()
	if err != nil {
		return nil, err
	}
	var fd int
	if closed := conn.Control(func(top uintptr) { fd, err = unix.Openat2(int(top), name, &how) }); closed != nil {
		return nil, closed
	}
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), top.Name()+"/"+name), nil
}
