package start

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
)

func (m machine) ip(format string, args ...any) {
	m.t.Helper()
	if p := m.start(exec.Command("ip", strings.Fields(fmt.Sprintf(format, args...))...)); p.Wait() != 0 {
		m.t.Fatalf("%s: %s", p.Cmd, p.Output())
	}
}

func (m machine) moveTo(addr string) {
	m.ip("-4 addr flush dev eth0")
	m.ip("addr add %s/24 dev eth0", addr)
}

// addUplink adds a default route that leads nowhere, and returns the machine's address on it.
func (m machine) addUplink() string {
	addr := fmt.Sprint("203.0.113.", m.host)
	m.ip("link add uplink up type veth peer router")
	m.ip("link set router up")
	m.ip("addr add %s/24 dev uplink", addr)
	m.ip("route replace default dev uplink")
	return addr
}

// movable is a cluster that has grown with partd join, with the address at which each node is expected.
type movable struct {
	nodes   []*process
	addrs   []string
	buckets int
}

func growMovable(all []machine) *movable {
	c := &movable{nodes: []*process{all[0].partd("serve")}, addrs: []string{all[0].addr()}}
	joinToken := c.nodes[0].joinToken()
	for _, m := range all[1:] {
		p := m.start(m.command(joinToken))
		p.joined()
		c.nodes, c.addrs = append(c.nodes, p), append(c.addrs, m.addr())
	}
	c.settle()
	return c
}

func (c *movable) move(i int, addr string) {
	c.nodes[i].m.moveTo(addr)
	c.addrs[i] = addr
}

// settle waits until every node has saved all addresses, and can write to the registry.
func (c *movable) settle() {
	for i, p := range c.nodes {
		p.Eventually("saving its address", func() bool { return p.m.identity().Gossip == c.addrs[i]+":7072" })
		for j, addr := range c.addrs {
			p.Eventually("saving "+addr, func() bool { return i == j || strings.Contains(p.m.file("peers.json"), addr+":7072") })
		}
		p.Eventually("seeing the others", func() bool { return p.m.alive() == len(c.nodes) })
		p.Eventually("writing", func() bool {
			c.buckets++
			_, status := p.m.ask("bucket", "create", fmt.Sprint("bucket-", c.buckets))
			return status == 0
		})
	}
}

func TestAddressesChangeWhileNodesRun(t *testing.T) {
	testtier.Slow(t)
	for n := 1; n <= 3; n++ {
		t.Run(fmt.Sprint(n, " nodes"), func(t *testing.T) {
			all := machines(t, n)
			c := growMovable(all)
			for i, m := range all {
				c.move(i, m.lan.Addr(100+i))
				c.settle()
			}
			first, last := c.addrs[0], c.addrs[n-1]
			c.move(0, last)
			c.move(n-1, first)
			c.settle()
		})
	}
}

// The third machine has no network at all when its node starts.
func TestAddressesComeUpAfterTheNodes(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 3)
	c := growMovable(all)
	uplinks := []string{all[0].addUplink(), all[1].addUplink()}
	for i, m := range all {
		c.nodes[i].Stop(syscall.SIGKILL)
		m.ip("-4 addr flush dev eth0")
		c.nodes[i] = m.partd("serve")
	}
	for i, uplink := range uplinks {
		c.nodes[i].Eventually("announcing its uplink", func() bool { return strings.Contains(c.nodes[i].Output(), uplink) })
	}
	time.Sleep(5 * time.Second) // a node saves its addresses every second
	for _, m := range all {
		if saved := m.identity().Gossip; saved != m.addr()+":7072" {
			t.Errorf("node %d saved %s, which nobody has reached", m.host, saved)
		}
		m.moveTo(m.addr())
	}
	c.settle()
}

// Earlier releases saved whatever was announced, such as the uplinks after a start without the cluster's network.
func TestAddressesThatNeverWorkedAreReplaced(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 3)
	c := growMovable(all)
	var uplinks []string
	for i, m := range all {
		c.nodes[i].Stop(syscall.SIGKILL)
		uplinks = append(uplinks, m.addr(), m.addUplink())
	}
	wrong := strings.NewReplacer(uplinks...)
	for i, m := range all {
		id := m.identity()
		id.Gossip = wrong.Replace(id.Gossip)
		must(t, datadir.Save(m.dir, id))
		peers, err := datadir.LoadPeers(m.dir)
		must(t, err)
		for j, p := range peers {
			peers[j].Addr, peers[j].Gossip = wrong.Replace(p.Addr), wrong.Replace(p.Gossip)
		}
		must(t, datadir.SavePeers(m.dir, peers))
		c.nodes[i] = m.partd("serve")
	}
	c.settle()
}

func TestAddressesOfAllNodesChangeAndSeedsCureIt(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 3)
	c := growMovable(all)
	for i := range all {
		c.move(i, fmt.Sprint("198.51.100.", i+1))
	}
	c.nodes[2].Stop(syscall.SIGKILL)
	c.nodes[2] = all[2].partd("serve")
	for _, p := range c.nodes {
		p.Eventually("naming seeds", func() bool {
			out, _ := p.m.ask("health")
			return strings.Contains(out, "has a new address") && strings.Contains(out, "seeds")
		})
	}
	c.nodes[0].Stop(syscall.SIGTERM)
	c.nodes[0] = all[0].partd("serve", "--seeds", strings.Join(c.addrs, ":7072,")+":7072")
	c.settle()
}

func TestAddressesDoNotLetACopyReplaceItsOriginal(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 4)
	c, spare := growMovable(all[:3]), all[3]
	c.nodes[2].Stop(syscall.SIGTERM)
	must(t, exec.Command("cp", "-a", all[2].dir, spare.dir).Run())
	c.nodes[2] = all[2].partd("serve")
	c.settle()
	c.move(2, spare.lan.Addr(100))
	c.settle()
	spare.moveTo(all[2].addr()) // the copy has the address that is saved in it
	if p := spare.partd("serve"); p.Wait() == 0 || !strings.Contains(p.Output(), "copy of a running node") {
		t.Errorf("the copy ended with: %s", p.Output())
	}
	c.settle()
}
