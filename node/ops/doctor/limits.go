package doctor

import (
	"fmt"
	"math"
	"syscall"

	"github.com/partstore/partstore/node/admin"
)

const (
	leastFiles = 8192      // clients get half of them
	ownMemory  = 256 << 20 // of a busy node, besides its clients' payload
)

// Limits checks the resource limits of a process that must hold the given number of payload bytes.
func Limits(payload int64) (checks []admin.Check) {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil {
		checks = append(checks, newCheck("limits", files.Cur >= leastFiles, fmt.Sprintf("open file limit is %d (%d recommended)", files.Cur, leastFiles),
			"raise LimitNOFILE in the systemd unit, --ulimit nofile for a container, or ulimit -n in a shell"))
	}
	if has, wants := Memory(), payload+ownMemory; has < math.MaxInt64 {
		checks = append(checks, newCheck("limits", has >= wants, fmt.Sprintf("%d MiB of memory (%d recommended)", has>>20, wants>>20),
			"give the machine or container more memory, or lower payload_memory"))
	}
	return checks
}
