package machines

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testproxy"
	"github.com/partstore/partstore/internal/test/testtier"
)

const (
	upgradeGuide = "guides/upgrade.md#do-a-rolling-upgrade"
	showProcess  = "systemctl show --value --property MainPID partstore"
)

func TestUpgradeFromTheLastRelease(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := install(t, *lastPackage).bootstrap()

	c.procedure("upgrade", func() {
		c.installEverywhere(*newPackage)
		t.Log(c.machines[0].follow(upgradeGuide, 2, 3, 4))
	}, c.machines...)
}

func TestRollingUpgradeBehindTheProxy(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	c := install(t, *newPackage).bootstrap()
	first := c.machines[0]

	c.procedure("rolling upgrade", func() {
		processes := c.installEverywhere(*nextPackage)
		load := c.client.loadThroughNginx(c.machines)
		t.Log(first.follow(upgradeGuide, 2))
		testproxy.StopFlawlessLoad(t, load)
		for i, m := range c.machines {
			if m.run(showProcess) != processes[i] {
				t.Errorf("the service of %s has exited", m.name)
			}
			m.run("cmp /usr/bin/partd /proc/$(" + showProcess + ")/exe")
		}
		first.run("partctl registry verify before-upgrade-*.backup")
		first.follow(upgradeGuide, 3, 4)
	}, first)
}

// installEverywhere returns the ID of each node's process.
func (c *cluster) installEverywhere(deb string) (processes []string) {
	for i, m := range c.machines {
		processes = append(processes, m.run(showProcess))
		m.copyPackage(deb)
		m.follow(upgradeGuide, 1)
		if m.run(showProcess) != processes[i] {
			c.t.Fatalf("installing the package restarted %s", m.name)
		}
	}
	return processes
}

func (c *client) loadThroughNginx(nodes []*machine) *testprocess.Process {
	const port = "8080"
	var addresses []string
	for _, m := range nodes {
		addresses = append(addresses, m.address+":9000")
	}
	nginx := testproxy.Nginx(c.t, port, addresses)
	proxy := c.spawn(nginx)
	c.t.Cleanup(func() { proxy.Stop(syscall.SIGTERM) })
	proxy.Eventually("nginx listens", func() bool {
		_, err := os.Stat(filepath.Join(nginx.Dir, "pid"))
		return err == nil
	})
	ledger := filepath.Join(c.dir, "proxy.ledger")
	c.ledgers = append(c.ledgers, ledger)
	cmd := exec.Command(filepath.Join(c.dir, "usr/bin/partload"), testproxy.LoadArguments(port, ledger)...)
	cmd.Env = c.keys
	load := c.spawn(cmd)
	testproxy.AwaitWrites(load, ledger)
	return load
}
