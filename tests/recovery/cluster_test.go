package recovery

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

// topology is the shape of a cluster.
type topology struct {
	name          string
	nodes, drives int // drives of each node
}

var (
	oneDrive   = topology{"one-drive", 1, 1}
	twoDrives  = topology{"two-drives", 1, 2}
	twoNodes   = topology{"two-nodes", 2, 1}
	threeNodes = topology{"three-nodes", 3, 1}
)

// cluster is the machines of a topology, and what clients stored there.
type cluster struct {
	t         *testing.T
	lan       *lan.Network
	machines  []*machine // the last is a spare
	settings  []string
	described sync.Once
	ledger
}

func machinesDir() string { return filepath.Join(root, "machines") }

// newCluster makes machines with empty drives. It starts nothing.
func newCluster(t *testing.T, top topology, settings ...string) *cluster {
	t.Helper()
	if noNetwork != nil {
		t.Skip("SKIPPED: tests cannot have their own network and mounts here:", noNetwork)
	}
	c := &cluster{t: t, settings: append([]string{"PARTSTORE_HEAL_INTERVAL=1s", "PARTSTORE_REGISTRY_TIMEOUT=2s"}, settings...)}
	_, err := lan.Mount(machinesDir(), driveSize) // the mounts end with this process
	c.must(err)
	c.lan, err = lan.New(top.nodes + 1)
	c.must(err)
	for host := 1; host <= top.nodes+1; host++ {
		m := &machine{c: c, host: host, name: fmt.Sprint("node", host), gone: host > top.nodes}
		for range top.drives {
			m.addDrive()
		}
		c.machines = append(c.machines, m)
	}
	testnodes.PrintLogsOnFailure(t, machinesDir())
	return c
}

// startCluster bootstraps one node and joins the others to it, as the README does.
func startCluster(t *testing.T, top topology, settings ...string) *cluster {
	t.Helper()
	c := newCluster(t, top, settings...)
	first := c.node(1)
	first.start()
	c.await("the first node is ready", func() error { return first.succeeds("partd", "healthcheck") })
	for _, m := range c.machines[1:top.nodes] {
		m.join(first.must("partctl node invite"))
	}
	c.readKeys(first)
	c.await("all drives are in use", func() error {
		s, err := first.status()
		if want := min(top.nodes*top.drives, 2); err == nil && (s.Nodes.Up < top.nodes || want > 1 && s.Groups.Empty > 0 || top.nodes > 2 && len(s.Voters) < 3) {
			err = fmt.Errorf("status: %+v", s)
		}
		return err
	})
	first.must("partctl wait --for clean --timeout %s", waitTimeout)
	c.awaitHealthy()
	return c
}

// join starts the node with the command in the output of "partctl node invite".
func (m *machine) join(joinToken string) {
	m.c.t.Helper()
	for _, words := range commandsIn(joinToken) {
		if words[1] == "join" {
			m.launch(append(words, "--data-dir", m.dataDir())...)
			return
		}
	}
	m.c.t.Fatalf("no join command in:\n%s", joinToken)
}

func (c *cluster) node(i int) *machine { return c.machines[i-1] }

// spare returns the first machine that has never run, or else the last one.
func (c *cluster) spare() *machine {
	if i := slices.IndexFunc(c.machines, func(m *machine) bool { return m.gone && m.partd == nil }); i >= 0 {
		return c.machines[i]
	}
	return c.machines[len(c.machines)-1]
}

// members are the machines that should serve.
func (c *cluster) members() []*machine {
	return slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return m.gone })
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// await polls until check returns nil.
func (c *cluster) await(what string, check func() error) {
	c.t.Helper()
	if err := testwait.Poll(waitTimeout, check); err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
}

func (c *cluster) awaitHealthy() {
	c.t.Helper()
	for _, m := range c.members() {
		c.await("health is ok on "+m.name, func() error { return m.succeeds("partctl", "health") })
	}
}

func (m *machine) succeeds(words ...string) error {
	if out, status := m.run(words...); status != 0 {
		return fmt.Errorf("%s: exit status %d\n%s", strings.Join(words, " "), status, out)
	}
	return nil
}

// ask runs partctl and decodes the JSON that it prints first.
func (m *machine) ask(answer any, words ...string) error {
	out, status := m.run(slices.Concat([]string{"partctl"}, words, []string{"-o", "json"})...)
	if status != 0 && status != exitDegraded {
		return fmt.Errorf("partctl %s: exit status %d\n%s", strings.Join(words, " "), status, out)
	}
	return json.NewDecoder(strings.NewReader(out)).Decode(answer)
}

func (m *machine) status() (s admin.Status, err error) {
	err = m.ask(&s, "status")
	return s, err
}

// describeFailure logs the health of each running node, if the test has failed.
func (c *cluster) describeFailure() {
	for _, m := range c.machines {
		if c.t.Failed() && m.running() {
			c.t.Logf("%s: %s", m.name, m.report())
		}
	}
}
