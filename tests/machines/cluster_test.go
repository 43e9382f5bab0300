package machines

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testwait"
)

// cluster is three machines and a client.
type cluster struct {
	t        *testing.T
	machines []*machine
	members  []*machine // the machines that have joined
	client   *client
}

// install returns machines that have a package and a drive for the data directory, and run no node yet.
func install(t *testing.T, deb string) *cluster {
	t.Helper()
	const machines = 3
	network, err := lan.New(machines + 1)
	must(t, err)
	t.Cleanup(network.Close)
	newHost := func(number int) *host {
		h := &host{t: t, network: network, number: number}
		h.connect(fmt.Sprint("10.0.0.", number))
		return h
	}
	c := &cluster{t: t, client: newClient(newHost(machines + 1))}
	for number := 1; number <= machines; number++ {
		m := newMachine(newHost(number))
		m.powerOn()
		m.copyPackage(deb)
		m.follow("guides/install.md#install-on-debian-or-ubuntu")
		m.mountNewDisk(dataDir)
		m.run("chown partstore: " + dataDir)
		c.machines = append(c.machines, m)
	}
	return c
}

// startFirst starts a cluster of one node.
func (c *cluster) startFirst() *cluster {
	c.t.Helper()
	c.machines[0].follow("guides/install.md#start-the-service", 2)
	c.members = c.machines[:1]
	return c
}

var tokenFlag = regexp.MustCompile(`--token (\S+)`)

// joinOthers grows one node to three.
func (c *cluster) joinOthers() *cluster {
	c.t.Helper()
	token := find(c.t, tokenFlag, c.machines[0].run("partctl node invite"))
	for _, m := range c.machines[1:] {
		m.words["TOKEN"] = token
		m.follow("guides/deploy-a-cluster.md#grow-from-one-node-to-three", 2)
	}
	c.members = c.machines
	c.awaitHealth()
	return c
}

// bootstrap starts three nodes that have their seeds and secrets in their settings.
func (c *cluster) bootstrap() *cluster {
	c.t.Helper()
	const guide = "guides/deploy-a-cluster.md#bootstrap-a-new-cluster"
	c.machines[0].follow(guide, 1)
	secrets := c.machines[0].run("tar -C /etc/partstore -cz secret_access_key cluster_secret sealing_keys | base64 -w 0")
	for _, m := range c.machines {
		m.run("echo " + secrets + " | base64 -d | tar -C /etc/partstore -xz")
		m.follow(guide, 3, 4)
	}
	c.machines[0].follow(guide, 5)
	c.members = c.machines
	c.awaitHealth()
	return c
}

// procedure runs steps under load, and then reboots machines one at a time. The cluster must be healthy before and after each
// reboot, and have everything that the client has written so far.
func (c *cluster) procedure(name string, steps func(), reboot ...*machine) {
	c.t.Helper()
	c.t.Log(name)
	start := time.Now()
	stop := c.client.startLoad(c.members)
	steps()
	c.awaitHealth()
	for _, m := range reboot {
		m.reboot()
		c.awaitHealth()
	}
	stop()
	c.client.verify(c.members)
	c.t.Logf("%s: passed after %s", name, time.Since(start).Round(time.Second))
}

// awaitHealth waits until each node reports "ok", and lists each machine as one node with the drives that it has mounted.
func (c *cluster) awaitHealth() {
	c.t.Helper()
	for _, m := range c.members {
		m.until("partctl health | grep -x ok")
		testwait.For(c.t, m.name+" lists the machines", func() error { return c.compareLists(m) })
	}
}

func (c *cluster) compareLists(m *machine) error {
	drives, err := m.check("partctl node list")
	if err != nil {
		return err
	}
	for _, member := range c.members {
		for path := range member.disks {
			if rows := regexp.MustCompile(member.name+` +up .* `+path).FindAllString(drives, -1); len(rows) != 1 {
				return fmt.Errorf("%d drives are up at %s:%s:\n%s", len(rows), member.name, path, drives)
			}
		}
	}
	members, err := m.check("partctl member list")
	if err != nil {
		return err
	}
	for _, member := range c.members {
		if count := strings.Count(members, "\n"+member.name); count != 1 {
			return fmt.Errorf("%s is listed %d times:\n%s", member.name, count, members)
		}
	}
	if len(c.members) > 1 {
		_, err = m.check(`status=$(partctl status); echo "$status"
			grep -qE '^nodes +3 up, 0 down' <<<"$status"
			grep -qE '^voters +node. node. node.$' <<<"$status"
			grep -qE '^fault tolerance +1 drive or 1 node' <<<"$status"`)
	}
	return err
}

// find returns the first group of the first match.
func find(t *testing.T, pattern *regexp.Regexp, text string) string {
	t.Helper()
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("no match for %s in:\n%s", pattern, text)
	}
	return match[1]
}
