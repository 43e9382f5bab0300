// Package released tests upgrades, using the data directories, nodes, admin commands and clients of
// earlier releases.
package released

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/load/processes"
	"github.com/partstore/partstore/internal/qsclient"
	"github.com/partstore/partstore/internal/released"
	"github.com/partstore/partstore/internal/testbin"
	"github.com/partstore/partstore/internal/testwait"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

const (
	bucket   = "released"
	patience = 3 * time.Minute // bounds every wait; no claim about speed

	// requestPatience is how long a client waits for a node that says nothing
	// before it turns to another.
	requestPatience = 30 * time.Second
)

// programs are those of one build.
type programs struct {
	partd, partctl string
	knows          metadata.Version // of a cluster, the newest
}

// today are the programs of this build, made once.
var today programs

func TestMain(m *testing.M) {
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

// deployed lists the cluster versions of the releases that people upgrade from.
var deployed = []metadata.Version{metadata.Version1, metadata.Version6, metadata.Version7}

// runsBinaries reports whether the tests build and run the binaries of a release. Its stored data
// and names are checked either way.
func runsBinaries(r released.Release) bool {
	return *allBinaries || r.Version == int(metadata.Known)-1 || slices.Contains(deployed, metadata.Version(r.Version))
}

// runnableReleases returns the releases whose binaries the tests run, oldest first.
func runnableReleases(t *testing.T) []released.Release {
	t.Helper()
	return slices.DeleteFunc(releases(t), func(r released.Release) bool { return !runsBinaries(r) })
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

// Today's Go builds the releases. CI runs this early, so that other tests find the programs.
func TestReleasesBuild(t *testing.T) {
	for _, r := range runnableReleases(t) {
		programsOf(t, r)
		if _, err := r.Build("reader", readerOf(t, r)); err != nil {
			t.Error(err)
		}
	}
}

// cluster is a few processes, each of one build or another.
type cluster struct {
	*processes.Cluster
	testwait.Nodes
	t    *testing.T
	http *http.Client
	key  *admin.NewKey // signs S3 requests; nil: the root key
}

// sealingKeys are those of all clusters here, those in directories of earlier releases
// included.
const sealingKeys = "cmVsZWFzZWQgc2VhbGluZyBrZXkgb2YgMzIgYnl0ZXM="

// start starts nodes on the directories node1 and so on, which need not exist.
func start(t *testing.T, cfg processes.Config) *cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cfg.Env = slices.Concat([]string{"PARTSTORE_SEALING_KEYS=" + sealingKeys}, cfg.Env)
	running, err := processes.Start(ctx, cfg)
	if err != nil {
		t.Fatalf("%v\n%s", err, logs(cfg.Dir))
	}
	c := &cluster{Cluster: running, t: t, http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
	c.Nodes = testwait.Nodes{T: t, Count: running.Nodes(), Patience: patience, Running: running.Running, Status: c.status}
	t.Cleanup(func() {
		c.http.CloseIdleConnections()
		if err := running.Close(); err != nil {
			t.Errorf("nodes did not stop with status 0: %v", err)
		}
		if t.Failed() {
			t.Log(logs(cfg.Dir))
		}
	})
	c.ready()
	return c
}

var debugging = regexp.MustCompile(`(?m)^\S+ level=DEBUG .*\n`)

// logs is the end of every node's log.
func logs(dir string) string {
	var all strings.Builder
	names, _ := filepath.Glob(filepath.Join(dir, "*.log")) // the pattern is good
	for _, name := range names {
		b, _ := os.ReadFile(name) // what there is helps
		b = debugging.ReplaceAll(b, nil)
		fmt.Fprintf(&all, "%s:\n%s\n", filepath.Base(name), b[max(0, len(b)-4000):])
	}
	return all.String()
}

func (c *cluster) client(i int) *qsclient.Client {
	return &qsclient.Client{Endpoint: c.Endpoint(i), AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, HTTP: c.http}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%v\n%s", err, c.Describe())
	}
}

func (c *cluster) status(i int) (admin.Status, error) {
	client, err := c.Admin(i)
	if err != nil {
		return admin.Status{}, err
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), requestPatience)
	defer cancel()
	return client.Status(ctx)
}

// ready waits until every running node is ready and sees the others. One that has ended
// instead fails the test.
func (c *cluster) ready() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	c.must(c.WaitReady(ctx))
	c.AwaitEachOther()
}

// healthy waits until the manual allows the next node to be stopped.
func (c *cluster) healthy(through int) {
	c.t.Helper()
	c.Await("the cluster is ok", func() error {
		s, err := c.status(through)
		if err == nil && s.Health != admin.HealthOK {
			err = fmt.Errorf("%s: %+v", s.Health, s.Reasons)
		}
		return err
	})
}

// leader is the node that leads, as the others say.
func (c *cluster) leader() (node int) {
	c.t.Helper()
	c.Await("a leader", func() error {
		for i := 1; i <= c.Count; i++ {
			if s, err := c.status(i); err == nil && s.Leader != nil && s.Leader.Name == s.Node.Name {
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
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), partctl, append(args, "--admin", c.AdminURL(node))...)
	cmd.Env = append(os.Environ(), "PARTSTORE_CLUSTER_SECRET="+c.ClusterSecret)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		c.t.Fatalf("%s: %v", cmd, err)
	}
	if len(out) == 0 {
		out = []byte(said.String())
	}
	return out, cmd.ProcessState.ExitCode()
}

// takeBack lets a node hold slots again that was drained.
func (c *cluster) takeBack(partctl string, node int) {
	c.t.Helper()
	through := node%c.Count + 1
	out, status := c.ctl(partctl, through, "store", "list", "-o", "json")
	var stores []struct {
		ID   string
		Node struct{ Name string }
	}
	if err := json.Unmarshal(out, &stores); err != nil || status != 0 {
		c.t.Fatalf("partctl store list ends with %d: %s", status, out)
	}
	for _, s := range stores {
		if s.Node.Name == fmt.Sprintf("node%d", node) {
			if out, status := c.ctl(partctl, through, "store", "in", s.ID); status != 0 {
				c.t.Fatalf("partctl store in ends with %d: %s", status, out)
			}
		}
	}
}
