package doctor

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/partstore/partstore/node/admin"
)

const (
	leastFiles = 8192      // clients get half of them
	ownMemory  = 256 << 20 // of a busy node, besides its clients' payload
)

// Limits judges what the process may have, if it is to hold so many bytes of payload.
func Limits(payload int64) (checks []admin.Check) {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil {
		checks = append(checks, judge("limits", files.Cur >= leastFiles, fmt.Sprintf("open file limit is %d (%d recommended)", files.Cur, leastFiles),
			"raise LimitNOFILE in the systemd unit, --ulimit nofile for a container, or ulimit -n in a shell"))
	}
	if has, wants := Memory(), payload+ownMemory; has < math.MaxInt64 {
		checks = append(checks, judge("limits", has >= wants, fmt.Sprintf("%d MiB of memory (%d recommended)", has>>20, wants>>20),
			"give the machine or container more memory, or lower payload_memory"))
	}
	return checks
}

// Memory returns how many bytes this process may use, or math.MaxInt64 if the system does not tell.
func Memory() int64 { return memory(os.DirFS("/")) }

// memory is the least of what the machine has and the control groups of the process allow;
// math.MaxInt64 where the system does not tell.
func memory(root fs.FS) int64 {
	least := int64(math.MaxInt64)
	read := func(file, format string, unit int64) {
		var n int64
		text, _ := fs.ReadFile(root, file) // one that is not there sets no limit, and nor does "max"
		if _, err := fmt.Sscanf(string(text), format, &n); err == nil {
			least = min(least, n*unit)
		}
	}
	read("proc/meminfo", "MemTotal: %d", 1024)
	read("sys/fs/cgroup/memory/memory.limit_in_bytes", "%d", 1)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	_, group, _ := strings.Cut(string(groups), "0::")
	const top = "sys/fs/cgroup"
	for dir := path.Join(top, strings.TrimSpace(group)); strings.HasPrefix(dir, top); dir = path.Dir(dir) {
		read(dir+"/memory.max", "%d", 1)
	}
	return least
}
