// Package released tests upgrades, using the data directories, nodes, admin commands and clients of
// earlier releases.
//
// In the gate, it checks the stored data and names of every release, and one rolling upgrade from the
// last release, which is the only one that it builds. The soak builds all of them.
package released

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

const (
	bucket = "released"

	// requestTimeout is how long a client waits for an unresponsive node before it tries another.
	requestTimeout = 30 * time.Second
)

// programs are those of one build.
type programs struct {
	partd, partctl string
	knows          metadata.Version // of a cluster, the newest
}

// today are the programs of this build, made once.
var today programs

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	dir, err := testbin.Dir()
	if err != nil {
		panic(err)
	}
	today = programs{filepath.Join(dir, "partd"), filepath.Join(dir, "partctl"), metadata.Known}
	m.Run()
}

func releases(t *testing.T) []released.Release {
	t.Helper()
	all, err := released.All()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var allBinaries = flag.Bool("all", false, "build and run the binaries of every release")

// namedByTests lists the releases that soak tests need for one migration or feature, by cluster version.
var namedByTests = []metadata.Version{metadata.Version6, metadata.Version8, metadata.Version10, metadata.Version11}

// runsBinaries reports whether the tests build and run the binaries of a release. Its stored data
// and names are checked either way.
func runsBinaries(r released.Release) bool {
	// The last release can have the current version. Slow tests also need one from which the version rises.
	return *allBinaries || r.Newest || testtier.Full() && r.Version == int(today.knows)-1
}

// runnableReleases returns the releases whose binaries the tests run, oldest first.
func runnableReleases(t *testing.T) []released.Release {
	t.Helper()
	return slices.DeleteFunc(releases(t), func(r released.Release) bool { return !runsBinaries(r) })
}

// oldestPeer is the cluster version of the oldest release that today's nodes run beside.
const oldestPeer = metadata.Version11

// peerReleases returns the runnable releases from which a rolling upgrade is possible.
func peerReleases(t *testing.T) []released.Release {
	t.Helper()
	return slices.DeleteFunc(runnableReleases(t), func(r released.Release) bool { return r.Version < int(oldestPeer) })
}

// programsOf builds those of a release.
func programsOf(t *testing.T, r released.Release) (p programs) {
	t.Helper()
	p.knows = metadata.Version(r.Version)
	for name, path := range map[string]*string{"partd": &p.partd, "partctl": &p.partctl} {
		built, err := r.Build(name, nil)
		if errors.Is(err, released.ErrNoHistory) {
			t.Skipf("SKIPPED: %v", err)
		}
		if err != nil {
			t.Fatal(err)
		}
		*path = built
	}
	return p
}

// Today's Go builds the releases. This test is not parallel, so that no build starves a running cluster.
func TestReleasesBuild(t *testing.T) {
	testtier.Gate(t)
	for _, r := range runnableReleases(t) {
		programsOf(t, r)
		if !testtier.Full() {
			continue // no test uses the reader
		}
		if _, err := r.Build("reader", readerOf(t, r)); err != nil {
			t.Error(err)
		}
	}
	t.Run("release 0.6", func(t *testing.T) {
		testtier.Slow(t)
		programsOf(t, releases(t)[metadata.Version10-1])
	})
	t.Run("older releases", func(t *testing.T) {
		testtier.Soak(t)
		for _, version := range namedByTests {
			programsOf(t, releases(t)[version-1])
		}
	})
}

// cluster is a few processes, each of one build or another.
type cluster struct {
	*testprocess.Cluster
	key *admin.NewKey // signs S3 requests; nil: the root key
}

// sealingKeys are those of all clusters here, those in directories of earlier releases
// included.
const sealingKeys = "cmVsZWFzZWQgc2VhbGluZyBrZXkgb2YgMzIgYnl0ZXM="

// start starts nodes on the directories node1 and so on, which need not exist.
func start(t *testing.T, cfg testprocess.Config) *cluster {
	t.Helper()
	cfg.Env = slices.Concat([]string{"PARTSTORE_SEALING_KEYS=" + sealingKeys}, cfg.Env)
	return &cluster{Cluster: testprocess.Start(t, cfg)}
}

// restartAll stops all nodes, and then starts them with a program.
func (c *cluster) restartAll(p programs) {
	c.T.Helper()
	for i := 1; i <= c.Count(); i++ {
		if c.Running(i) {
			c.Must(c.Stop(i))
		}
	}
	for i := 1; i <= c.Count(); i++ {
		c.Use(i, p.partd)
		c.Must(c.Start(i))
	}
	c.AwaitReady()
}

// healthy waits until the manual allows the next node to be stopped.
func (c *cluster) healthy(through int) {
	c.T.Helper()
	c.AwaitStatus(through, "the cluster is ok", func(s admin.Status) bool { return s.Health == admin.HealthOK })
}

// leader is the node that leads, as the others say.
func (c *cluster) leader() (node int) {
	c.T.Helper()
	c.Await("a leader", func() error {
		for i := 1; i <= c.Count(); i++ {
			if s, err := c.Status(i); err == nil && s.Leader != nil && s.Leader.Name == s.Node.Name {
				node = i
				return nil
			}
		}
		return errors.New("none")
	})
	return node
}

// ctl has a partctl ask a node, and returns what it printed, or said was wrong, and its exit
// status.
func (c *cluster) ctl(partctl string, node int, args ...string) (out []byte, status int) {
	c.T.Helper()
	cmd := exec.CommandContext(c.T.Context(), partctl, append(args, "--admin", c.AdminURL(node))...)
	cmd.Env = append(os.Environ(), "PARTSTORE_CLUSTER_SECRET="+c.ClusterSecret)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		c.T.Fatalf("%s: %v", cmd, err)
	}
	if len(out) == 0 {
		out = []byte(said.String())
	}
	return out, cmd.ProcessState.ExitCode()
}

// takeBack lets a node hold slots again that was drained.
func (c *cluster) takeBack(partctl string, node int) {
	c.T.Helper()
	through := node%c.Count() + 1
	out, status := c.ctl(partctl, through, "drive", "list", "-o", "json")
	var stores []struct {
		ID   string
		Node struct{ Name string }
	}
	if err := json.Unmarshal(out, &stores); err != nil || status != 0 {
		c.T.Fatalf("partctl drive list ends with %d: %s", status, out)
	}
	for _, s := range stores {
		if s.Node.Name == fmt.Sprintf("node%d", node) {
			if out, status := c.ctl(partctl, through, "drive", "in", s.ID); status != 0 {
				c.T.Fatalf("partctl drive in ends with %d: %s", status, out)
			}
		}
	}
}
