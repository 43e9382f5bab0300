package load

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/version"
)

// clockTick is the unit of CPU time in /proc/PID/stat: 1/100 s on every Linux
// that Go runs on.
const clockTick = 10 * time.Millisecond

// WatchServers records the current resource usage of the processes. The returned function reports their usage since
// then.
func WatchServers(pids []int) (func() ([]report.Server, error), error) {
	before := make([]time.Duration, len(pids))
	for i, pid := range pids {
		var err error
		if before[i], err = processCPU(pid); err != nil {
			return nil, err
		}
	}
	return func() ([]report.Server, error) {
		servers := []report.Server{}
		for i, pid := range pids {
			cpu, cpuErr := processCPU(pid)
			rss, rssErr := processPeakRSS(pid)
			if err := cmp.Or(cpuErr, rssErr); err != nil {
				return servers, fmt.Errorf("a node exited during the run: %w", err)
			}
			servers = append(servers, report.Server{PID: pid, CPUSeconds: (cpu - before[i]).Seconds(), PeakRSSBytes: rss})
		}
		return servers, nil
	}, nil
}

// thisHost describes this machine and program. Some details are available only on Linux.
func thisHost(used time.Duration) report.Host {
	h := report.Host{System: runtime.GOOS + "/" + runtime.GOARCH, CPUs: runtime.GOMAXPROCS(0), Build: runtime.Version(), CPUSeconds: used.Seconds()}
	h.PeakRSSBytes, _ = processPeakRSS(os.Getpid())
	cpus, _ := os.ReadFile("/proc/cpuinfo")
	if model := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(cpus); model != nil {
		h.System += ", " + string(model[1])
	}
	h.Build = version.String() + ", " + h.Build
	return h
}

// processCPU returns the CPU time a process has used, user and system.
func processCPU(pid int) (time.Duration, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// The name in parentheses may contain any character, so count from its end: the state is field 3, utime 14, stime 15.
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	if len(fields) < 13 {
		return 0, fmt.Errorf("/proc/%d/stat: %d fields", pid, len(fields))
	}
	var ticks int64
	for _, field := range fields[11:13] {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("/proc/%d/stat: %w", pid, err)
		}
		ticks += n
	}
	return time.Duration(ticks) * clockTick, nil
}

// processPeakRSS returns the largest resident set the process has had, in bytes.
func processPeakRSS(pid int) (int64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return kib << 10, err
		}
	}
	return 0, fmt.Errorf("/proc/%d/status has no VmHWM", pid)
}
