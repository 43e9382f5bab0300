package doctor

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
)

// drive is the real file system, with the free space and sync latency that a test sets.
type drive struct {
	vfs.OS
	free int64
	sync time.Duration
	err  error
}

func (d drive) Space(string) (vfs.Space, error) { return vfs.Space{Capacity: 100, Free: d.free}, nil }

func (d drive) Create(name string, mode vfs.Mode) (vfs.File, error) {
	f, err := d.OS.Create(name, mode)
	return file{f, d}, err
}

type file struct {
	vfs.File
	on drive
}

func (f file) Sync() error {
	time.Sleep(f.on.sync)
	return f.on.err
}

// failed names the checks that failed, which all must have a cure.
func failed(t *testing.T, checks ...admin.Check) string {
	t.Helper()
	var names []string
	for _, c := range checks {
		if c.OK != (c.Cure == "") || c.Found == "" {
			t.Errorf("incomplete: %+v", c)
		}
		if !c.OK {
			names = append(names, c.Node+c.Check)
		}
	}
	return strings.Join(names, " ")
}

func TestDrives(t *testing.T) {
	for name, tc := range map[string]struct {
		drive drive
		dirs  int
		want  string
	}{
		"well":    {drive{free: 10, sync: 20 * time.Millisecond}, 1, ""},
		"slow":    {drive{free: 50, sync: 180 * time.Millisecond}, 1, "sync"},
		"hanging": {drive{free: 50, sync: time.Hour}, 1, "sync"},
		"broken":  {drive{free: 50, err: syscall.EIO}, 1, "sync"},
		"full":    {drive{free: 9}, 1, "room"},
		"shared":  {drive{free: 50}, 2, "drives"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			dirs, began := []string{t.TempDir(), t.TempDir()}, time.Now()
			if got := failed(t, new(Drives).Examine(ctx, tc.drive, dirs[:tc.dirs])...); got != tc.want || time.Since(began) > 3*time.Second {
				t.Errorf("%s: %q failed after %s, want %q", name, got, time.Since(began), tc.want)
			}
			if left, _ := os.ReadDir(dirs[0]); len(left) > 0 {
				t.Errorf("%s: left behind: %v", name, left)
			}
			time.Sleep(tc.drive.sync)
		})
	}
}

func TestEachCheckPassesAndFails(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	ctx, taken, no := t.Context(), []string{ln.Addr().String()}, errors.New("no")
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, no }
	lookup := func(_ context.Context, host string) ([]string, error) {
		return nil, map[string]error{"node2": no}[host]
	}
	for _, pair := range [][2]admin.Check{
		{Serving(nil), Serving(no)},
		{Clock(time.Second, nil), Clock(6*time.Second, nil)},
		{Clock(-time.Second, nil), Clock(-6*time.Second, nil)},
		{Clock(0, nil), Clock(0, no)},
		{Certificate(nil), Certificate(&admin.Certificate{Fault: "no key"})},
		{Certificate(&admin.Certificate{}), Certificate(&admin.Certificate{Expiring: true})},
		{Backup(&admin.Backup{}, ""), Backup(&admin.Backup{Old: true}, "")},
		{Names(ctx, lookup, []string{"node1:7072"}), Names(ctx, lookup, []string{"node1", "node2:7072"})},
		{Reach(ctx, new(net.Dialer).DialContext, taken), Reach(ctx, refuse, taken)},
		{Free([]string{"127.0.0.1:0"}), Free(taken)},
	} {
		if failed(t, pair[0]) != "" || failed(t, pair[1]) == "" {
			t.Errorf("want the first to pass and the second to fail: %+v", pair)
		}
	}
}

func TestWhoDiffersFromMostFails(t *testing.T) {
	checks := Alike("", map[string]string{"node1": "old", "node2": "new", "node3": "new"}, "upgrade")
	if got := failed(t, checks...); got != "node1" || !slices.ContainsFunc(checks, func(c admin.Check) bool { return c.Found == "old, but new on 2 of 3 nodes" }) {
		t.Errorf("%+v", checks)
	}
}

func TestMemoryIsTheLeastOfAllLimits(t *testing.T) {
	root := fstest.MapFS{
		"proc/meminfo":     {Data: []byte("MemTotal:        8000 kB\nMemFree: 1 kB\n")},
		"proc/self/cgroup": {Data: []byte("0::/system.slice/partd.service\n")},
		"sys/fs/cgroup/system.slice/partd.service/memory.max": {Data: []byte("max\n")},
	}
	if got := memory(root); got != 8000<<10 {
		t.Errorf("of the machine: %d", got)
	}
	root["sys/fs/cgroup/system.slice/memory.max"] = &fstest.MapFile{Data: []byte("4096\n")}
	if got := memory(root); got != 4096 {
		t.Errorf("of a group above: %d", got)
	}
}

func TestMemoryFindsTheLimitOfNestedGroups(t *testing.T) {
	const v1 = "5:cpu:/other\n4:memory:/a/b\n0::/\n"
	for name, tc := range map[string]struct{ groups, mounts, file, text string }{
		"v1":                  {v1, "", "sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", "4096\n"},
		"v1, a parent":        {v1, "", "sys/fs/cgroup/memory/a/memory.limit_in_bytes", "4096\n"},
		"v1, a hidden parent": {v1, "", "sys/fs/cgroup/memory/memory.stat", "rss 1\nhierarchical_memory_limit 4096\n"},
		"v1, in a container": {v1, "1 2 0:3 /a /cg/mem rw - cgroup cgroup rw,memory\n2 2 0:4 /a /cg/cpu rw - cgroup cgroup rw,cpu\n",
			"cg/mem/b/memory.limit_in_bytes", "4096\n"},
		"v2, in a container": {"0::/\n", "", "sys/fs/cgroup/memory.max", "4096\n"},
		"v2, MemoryHigh":     {"0::/a/b\n", "1 2 0:3 / /cg rw shared:9 - cgroup2 cgroup2 rw\n", "cg/a/memory.high", "4096\n"},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup": {Data: []byte(tc.groups)}, "proc/self/mountinfo": {Data: []byte(tc.mounts)}, tc.file: {Data: []byte(tc.text)},
			"sys/fs/cgroup/memory/other/memory.limit_in_bytes": {Data: []byte("1\n")},
		}
		if got := memory(root); got != 4096 {
			t.Errorf("%s: %d", name, got)
		}
	}
}

func TestAFailedBackupOfTheClusterIsAWarning(t *testing.T) {
	if c := Backup(&admin.Backup{}, "the scheduled backup failed"); c.Verdict() != "WARN" {
		t.Errorf("%+v", c)
	}
}
