package alerts

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// inTestBuild are the faults inside the registry, which has no seam for them. They are
// planted in a partd that is built for the scenario.
var inTestBuild = []scenario{
	{"the disk of a registry is slow", "RegistrySlow", func(x *trial) func() {
		return x.testBuild(3).plant(3, "slow")
	}},
	{"the disk of a registry fails", "RegistryDisk", func(x *trial) func() {
		c := x.testBuild(3)
		// The node writes probe.new to see whether the disk is well again.
		probe, log := c.plant(3, "registry/probe.new"), c.plant(3, "failing")
		return func() { log(); probe() }
	}},
	{"all nodes write a wrong index row", "RegistryInconsistent!", func(x *trial) func() {
		x.testBuild(3)
		x.partctl("user", "create", "misindexed", "--id", "usr-misindexed")
		return func() {
			x.partctl("user", "delete", "usr-misindexed", "--yes")
			x.follow(admin.ReasonInconsistent)
		}
	}},
	{"one of two nodes computes other rows", "RegistryDiffers!", func(x *trial) func() {
		c := x.testBuild(2)
		hurtable := faults.Over(c.Cluster.Cluster)
		leader, err := hurtable.Leader(x.Context())
		x.must(err)
		c.plant(3-leader, "miscounting")
		return func() {
			replace, err := hurtable.Inject(x.Context(), faults.Fault{Do: faults.Wipe}, 3-leader)
			x.must(err)
			x.must(replace(), c.WaitReady(x.Context()))
		}
	}},
}

// patches call the functions in testdata/planted*.go.
var patches = []struct{ file, old, patched string }{
	{"freespace.go", "d.LogStore.StoreLogs(logs)", "plantedDisk(d.LogStore.StoreLogs(logs))"},
	{"internal/catalog/machine.go", "m.digestDue = true", "m.digestDue = true; plantedBug(m)"},
	{"config.go", "c.DigestInterval, 10*time.Minute", "c.DigestInterval, 5*time.Second"},
}

// overlay returns the file that tells the compiler of the patches.
func overlay(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	replace := map[string]string{
		"metadata/planted.go":                  "tests/alerts/testdata/planted.go",
		"metadata/internal/catalog/planted.go": "tests/alerts/testdata/planted_catalog.go",
	}
	for _, p := range patches {
		source, patched := "metadata/"+p.file, filepath.Join(dir, filepath.Base(p.file))
		text, err := os.ReadFile(filepath.Join(root, source))
		if n := strings.Count(string(text), p.old); n != 1 {
			t.Fatalf("%s has %q %d times, want once (%v)", source, p.old, n, err)
		}
		must(t, os.WriteFile(patched, []byte(strings.Replace(string(text), p.old, p.patched, 1)), 0o600))
		replace[source] = patched
	}
	file := filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	must(t, err, os.WriteFile(file, text, 0o600))
	return file
}

func TestThePatchesApply(t *testing.T) {
	testtier.Gate(t)
	overlay(t)
}

// building lets one scenario compile the patched packages, and the others take them from Go's cache.
var building sync.Mutex

func buildPatched(t *testing.T, program string) {
	building.Lock()
	defer building.Unlock()
	run(t, nil, "go", "build", "-overlay", overlay(t), "-o", program, "./cmd/partd")
}

// testBuild is processes of the patched program, under load.
type testBuild struct {
	*testprocess.Cluster
	x *trial
}

func (x *trial) testBuild(n int) testBuild {
	cfg := testprocess.Config{Partd: filepath.Join(x.TempDir(), "partd"), Dir: x.TempDir(), Nodes: n}
	cfg.Own = func(i int) []string { return []string{"PLANTED=" + cfg.DataDir(i)} }
	buildPatched(x.T, cfg.Partd)
	c := testprocess.StartWithDefaultProbe(x, cfg)
	for i := 1; i <= n; i++ {
		x.targets = append(x.targets, strings.TrimPrefix(c.AdminURL(i), "http://"))
	}
	client := c.Client(1)
	x.seed(client)
	x.load(client)
	x.watch(x.token)
	return testBuild{c, x}
}

// plant makes a directory in that of a node, which turns on the fault of that name.
func (c testBuild) plant(node int, name string) (cure func()) {
	dir := filepath.Join(c.DataDir(node), name)
	c.x.must(os.MkdirAll(filepath.Join(dir, "not empty"), 0o700))
	return func() { c.x.must(os.RemoveAll(dir)) }
}
