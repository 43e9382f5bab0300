package machines

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testproxy"
)

// client runs the package's partload on a host that stays on.
type client struct {
	*host
	dir     string
	keys    []string // the root key, as environment variables; read once, so it must survive every procedure
	ledgers []string
}

func newClient(h *host) *client {
	c := &client{host: h, dir: h.t.TempDir()}
	must(h.t, exec.Command("dpkg-deb", "--extract", *newPackage, c.dir).Run())
	return c
}

func (c *client) partload(nodes []*machine, args ...string) *testprocess.Process {
	c.t.Helper()
	if c.keys == nil {
		c.keys = strings.Fields(nodes[0].run("partd config keys"))
	}
	var endpoints []string
	for _, m := range nodes {
		endpoints = append(endpoints, "http://"+m.address+":9000")
	}
	args = append(args, "--endpoint", strings.Join(endpoints, ","), "-o", "summary")
	cmd := exec.Command(filepath.Join(c.dir, "usr/bin/partload"), args...)
	cmd.Env = c.keys
	return c.spawn(cmd)
}

// startLoad returns once the client has written some objects. Its requests may fail, but must not return wrong results.
func (c *client) startLoad(nodes []*machine) (stop func()) {
	c.t.Helper()
	ledger := filepath.Join(c.dir, fmt.Sprint(len(c.ledgers), ".ledger"))
	c.ledgers = append(c.ledgers, ledger)
	load := c.partload(nodes, "--api", "s3", "--workload", "testdata/mix.yaml", "--duration", "1h",
		"--timeout", "10s", "--retries", "0", "--ledger", ledger)
	testproxy.AwaitWrites(load, ledger)
	return func() {
		c.t.Helper()
		if !load.Running() {
			c.t.Fatal("partload ended early")
		}
		load.Stop(syscall.SIGINT)
		// The verdict would name lost data and wrong responses first.
		if !strings.Contains(load.Output(), "FAILED: The run was interrupted.") {
			c.t.Fatal("partload found a fault")
		}
	}
}

var verifiedWrites = regexp.MustCompile(`Verified: +([1-9]\S*) objects? read`)

// verify reads all that was ever written through each node, and checks that each accepts uploads.
func (c *client) verify(nodes []*machine) {
	c.t.Helper()
	var counts []string
	for _, ledger := range c.ledgers {
		p := c.partload(nodes, "verify", "--ledger", ledger)
		if status := p.Wait(); status != 0 {
			c.t.Fatalf("partload verify exited with status %d", status)
		}
		counts = append(counts, find(c.t, verifiedWrites, p.Output()))
	}
	c.t.Logf("verified objects: %s", strings.Join(counts, " + "))
	c.upload(nodes...)
}

// upload checks that each node stores objects without a retry.
func (c *client) upload(nodes ...*machine) {
	c.t.Helper()
	for _, m := range nodes {
		p := c.partload([]*machine{m}, "--api", "s3", "--workload", "upload", "--parts", "1", "--part-size", "300KiB",
			"--clients", "1", "--rate", "10/s", "--duration", "1s", "--retries", "0", "--strict")
		if p.Wait() != 0 {
			c.t.Fatalf("%s does not accept uploads", m.name)
		}
	}
}
