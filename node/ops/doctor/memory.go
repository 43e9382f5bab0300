package doctor

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
)

// Memory returns how many bytes this process may use, or math.MaxInt64 if the system does not tell.
func Memory() int64 { return memory(os.DirFS("/")) }

// memory is the least of what the machine has and the control groups of the process allow;
// math.MaxInt64 where the system does not tell.
func memory(root fs.FS) int64 {
	least := int64(math.MaxInt64)
	read := func(file, format string, unit int64) {
		for line := range strings.Lines(readText(root, file)) {
			var n int64
			if _, err := fmt.Sscanf(line, format, &n); err == nil && n > 0 { // "max" sets no limit
				least = min(least, n*unit)
			}
		}
	}
	read("/proc/meminfo", "MemTotal: %d", 1024)
	for _, dir := range cgroupDirs(root, "cgroup", "memory") {
		read(dir+"/memory.limit_in_bytes", "%d", 1)
		read(dir+"/memory.stat", "hierarchical_memory_limit %d", 1) // includes groups outside the container
	}
	for _, dir := range cgroupDirs(root, "cgroup2", "") {
		read(dir+"/memory.max", "%d", 1)
		read(dir+"/memory.high", "%d", 1)
	}
	return least
}

// cgroupDirs returns the directories of the process's group and of its visible ancestors.
// The controller is "" for cgroup v2.
func cgroupDirs(root fs.FS, fsType, controller string) (dirs []string) {
	group := "/"
	for line := range strings.Lines(readText(root, "/proc/self/cgroup")) {
		if f := strings.SplitN(strings.TrimSpace(line), ":", 3); len(f) == 3 && slices.Contains(strings.Split(f[1], ","), controller) {
			group = f[2]
		}
	}
	top := path.Join("/sys/fs/cgroup", controller)
	dir := path.Join(top, group)
	for _, m := range vfs.ParseMounts(readText(root, "/proc/self/mountinfo")) {
		if m.FSType != fsType || controller != "" && !slices.Contains(strings.Split(m.VFSOptions, ","), controller) {
			continue
		}
		if below, ok := strings.CutPrefix(group+"/", strings.TrimSuffix(m.Root, "/")+"/"); ok { // Root is the mounted group
			top, dir = m.Mountpoint, path.Join(m.Mountpoint, below)
		}
	}
	for ; strings.HasPrefix(dir, top+"/"); dir = path.Dir(dir) {
		dirs = append(dirs, dir)
	}
	return append(dirs, top)
}

// readText returns "" for a file that cannot be read.
func readText(root fs.FS, file string) string {
	text, _ := fs.ReadFile(root, strings.TrimPrefix(file, "/"))
	return string(text)
}
