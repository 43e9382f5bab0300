package support

import (
	"fmt"
	"os"
	"runtime"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// Machine describes kernel, memory, load, drives and mounts, as far as the system tells.
func Machine() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s/%s, %d of %d processors\n", runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.GOMAXPROCS(0), runtime.NumCPU())
	for _, name := range []string{"version", "uptime", "loadavg", "pressure/cpu", "pressure/io", "pressure/memory", "meminfo", "diskstats", "self/limits"} {
		if text, err := os.ReadFile("/proc/" + name); err == nil {
			fmt.Fprintf(&b, "\n# %s\n%s", name, text)
		}
	}
	if text, err := os.ReadFile("/proc/self/mountinfo"); err == nil {
		fmt.Fprintf(&b, "\n# mounts\n%s", mounts(string(text)))
	}
	return b.String()
}

// mounts leaves device, place, common options and type of each mount. The source and the options
// of a network's file system may hold a password.
func mounts(mountinfo string) string {
	var b strings.Builder
	for _, m := range vfs.ParseMounts(mountinfo) {
		fmt.Fprintf(&b, "%d:%d %s %s %s\n", m.Major, m.Minor, terminal.Word(m.Mountpoint), m.Options, m.FSType)
	}
	return b.String()
}
