package robustness

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"
)

// inUse is the memory of node i without garbage, in bytes.
func (c *cluster) inUse(i int) int {
	resp, err := http.Get(c.AdminURL(i) + "/debug/pprof/heap?gc=1")
	c.Must(err)
	_, err = io.Copy(io.Discard, resp.Body)
	c.Must(errors.Join(err, resp.Body.Close()))
	return c.metric(i, "go_memstats_heap_alloc_bytes")
}

// metric is one without labels.
func (c *cluster) metric(i int, name string) int {
	resp, err := http.Get(c.AdminURL(i) + "/metrics")
	c.Must(err)
	b, err := io.ReadAll(resp.Body)
	c.Must(errors.Join(err, resp.Body.Close()))
	m := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(b)
	if m == nil {
		c.T.Fatalf("node %d has no metric %s", i, name)
	}
	n, err := strconv.ParseFloat(string(m[1]), 64)
	c.Must(err)
	return int(n)
}

// resident is the memory of node i in KiB.
func (c *cluster) resident(i int) int { return c.memory(i, "VmRSS") }

// memory is a line of the status of node i's process, in KiB.
func (c *cluster) memory(i int, line string) int {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.PID(i)))
	c.Must(err)
	m := regexp.MustCompile(line + `:\s+(\d+) kB`).FindSubmatch(b)
	if m == nil {
		c.T.Fatalf("no %s in %s", line, b)
	}
	n, err := strconv.Atoi(string(m[1]))
	c.Must(err)
	return n
}

// cpu is the processor time of node i. The ticks of /proc/PID/stat are too coarse for an idle one.
func (c *cluster) cpu(i int) (sum time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", c.PID(i)))
	c.Must(err)
	for _, thread := range threads {
		var ran time.Duration
		if b, err := os.ReadFile(thread); err == nil { // else it has ended
			_, err = fmt.Sscan(string(b), &ran)
			c.Must(err)
		}
		sum += ran
	}
	return sum
}

// disk is what the data directory of node i takes of its drive, in bytes.
func (c *cluster) disk(i int) (sum int64) {
	c.Must(filepath.Walk(c.DataDir(i), func(_ string, info fs.FileInfo, err error) error {
		if err == nil { // else it is gone
			sum += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	}))
	return sum
}

func (c *cluster) allCPU() (sum time.Duration) {
	for i := range c.Nodes() {
		sum += c.cpu(i + 1)
	}
	return sum
}

func ownCPU() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u) // never fails
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
