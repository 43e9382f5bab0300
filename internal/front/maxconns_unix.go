//go:build unix

package front

import "syscall"

// maxConns returns the limit on client connections. It is at most half of the process's limit on open files, which
// leaves the other half for drives, peers and the registry.
func maxConns() int64 {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return connLimit
	}
	return int64(min(uint64(files.Cur)/2, connLimit)) //nolint:unconvert // signed on some systems
}
