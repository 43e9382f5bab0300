//go:build unix

package front

import "syscall"

// maxConns is how many connections clients have together: half as many as the process
// may have files, for the rest is for the node itself.
func maxConns() int64 {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return mostConns
	}
	return int64(min(uint64(files.Cur)/2, mostConns)) //nolint:unconvert // signed on some systems
}
