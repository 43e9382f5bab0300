// Package restart runs "partctl cluster restart" on real processes. It learns what happened from the nodes' logs.
package restart

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/node/admin"
)

type cluster struct {
	*testprocess.Cluster
	dir string // partctl's working directory; its link "partd" is the installed program
	bin string // the current build
}

func start(t *testing.T, cfg testprocess.Config) *cluster {
	t.Helper()
	c := &cluster{dir: t.TempDir(), bin: t.TempDir()}
	must(t, testbin.Copy(c.bin)) // other tests touch the originals, which would count as a new installation
	must(t, os.Symlink(cmp.Or(cfg.Partd, c.bin+"/partd"), c.dir+"/partd"))
	cfg.Partd = c.dir + "/partd"
	c.Cluster = testprocess.Start(t, cfg)
	c.want(0, "healthy", "wait")
	return c
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) install(program string) {
	c.Must(os.Symlink(program, c.dir+"/new"))
	c.Must(os.Rename(c.dir+"/new", c.dir+"/partd"))
}

func (c *cluster) partctl(node int, args string) *testprocess.Process {
	cmd := exec.Command(c.bin+"/partctl", append(strings.Fields(args), "--admin", c.AdminURL(node))...)
	cmd.Dir = c.dir
	return testprocess.Spawn(c.T, cmd, testprocess.Options{})
}

// want runs partctl through node 1.
func (c *cluster) want(status int, text, args string) {
	c.T.Helper()
	wantExit(c.T, c.partctl(1, args), status, text)
}

func wantExit(t testing.TB, p *testprocess.Process, status int, text string) {
	t.Helper()
	if got := p.Wait(); got != status || !strings.Contains(p.Output(), text) {
		t.Fatalf("%s: exit status %d, want %d and %q", p.Cmd, got, status, text)
	}
	t.Log(p.Stderr.String() + p.Stdout.String())
}

func (c *cluster) leader() int {
	list, err := c.Admin(1).Nodes(c.T.Context())
	c.Must(err)
	name := list.Nodes[slices.IndexFunc(list.Nodes, func(n admin.Node) bool { return n.Role == admin.RoleLeader })].Name
	return int(name[len("node")] - '0')
}

const startMessage, stopMessage = "starting Partstore", "restarting at an operator"

// logged returns when a node has logged a message.
func (c *cluster) logged(node int, message string) (times []time.Time) {
	log, err := os.ReadFile(c.Log(node))
	c.Must(err)
	for _, match := range regexp.MustCompile(`(\d{4}-[\d-]+T[\d:.Z+-]+).*`+message).FindAllSubmatch(log, -1) {
		at, err := time.Parse(time.RFC3339, string(match[1]))
		c.Must(err)
		times = append(times, at)
	}
	return times
}

func (c *cluster) wantStops(want int) {
	c.T.Helper()
	got := 0
	for i := 1; i <= c.Count(); i++ {
		got += len(c.logged(i, stopMessage))
	}
	if got != want {
		c.T.Fatalf("nodes have stopped %d times, want %d", got, want)
	}
}

// wantOneRound checks that each node restarted once, after the previous one had started, and returns their order.
func (c *cluster) wantOneRound() (order []int) {
	c.T.Helper()
	for i := 1; i <= c.Count(); i++ {
		if starts, stops := len(c.logged(i, startMessage)), len(c.logged(i, stopMessage)); starts != 2 || stops != 1 {
			c.T.Fatalf("node%d started %d times and stopped %d times", i, starts, stops)
		}
		order = append(order, i)
	}
	slices.SortFunc(order, func(a, b int) int { return c.logged(a, stopMessage)[0].Compare(c.logged(b, stopMessage)[0]) })
	for i, next := range order[1:] {
		if c.logged(next, stopMessage)[0].Before(c.logged(order[i], startMessage)[1]) {
			c.T.Errorf("node%d stopped before node%d had started", next, order[i])
		}
	}
	c.AwaitStatus(1, "no node is in maintenance", func(s admin.Status) bool { return len(s.Upkeep.Maintenance) == 0 })
	return order
}

// wantPrepared checks for the hold, and for a valid backup from each run.
func (c *cluster) wantPrepared(runs int) {
	c.T.Helper()
	c.want(0, `"holds": true`, "upgrade status -o json")
	backups, _ := filepath.Glob(c.dir + "/*.backup")
	if len(backups) != runs {
		c.T.Fatalf("backups: %q", backups)
	}
	c.want(0, "", "registry verify "+backups[runs-1])
}
