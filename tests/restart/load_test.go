package restart

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testproxy"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestNoRequestFailsBehindTheProxies(t *testing.T) {
	testtier.Slow(t)
	for _, shape := range []testprocess.Config{{Nodes: 3, Drives: 1}, {Nodes: 4, Drives: 4}} {
		t.Run(fmt.Sprintf("%dx%d", shape.Nodes, shape.Drives), func(t *testing.T) {
			c := start(t, shape)
			c.want(0, "", "wait --for clean")
			loads := []*testprocess.Process{c.loadThrough(testproxy.Nginx), c.loadThrough(testproxy.Caddy)}
			leader, slots := c.leader(), c.slots()
			c.want(0, "The restart is complete", "cluster restart")
			for _, load := range loads {
				testproxy.StopFlawlessLoad(t, load)
			}
			if order := c.wantOneRound(); order[len(order)-1] != leader {
				t.Errorf("the order was %v, and the leader node%d", order, leader)
			}
			if now := c.slots(); now != slots {
				t.Errorf("slots have moved from %s to %s", slots, now)
			}
		})
	}
}

func (c *cluster) slots() string {
	list, err := c.Admin(1).Nodes(c.T.Context())
	c.Must(err)
	slots := map[string][2]int{}
	for _, n := range list.Nodes {
		for _, drive := range n.Stores {
			slots[drive.Dir] = [2]int{drive.Slots, drive.Leaving}
		}
	}
	return fmt.Sprint(slots)
}

func freePort(t testing.TB) string {
	pool := ports.Pool{From: 14000}
	t.Cleanup(func() { pool.Close() })
	port, err := pool.Take()
	must(t, err)
	return fmt.Sprint(port)
}

func (c *cluster) loadThrough(proxy func(testing.TB, string, []string) *exec.Cmd) *testprocess.Process {
	var nodes []string
	for i := 1; i <= c.Count(); i++ {
		nodes = append(nodes, strings.TrimPrefix(c.S3(i).URL, "http://"))
	}
	port := freePort(c.T)
	client := testnodes.S3{URL: "http://127.0.0.1:" + port, HTTP: c.HTTP}.As(c.AccessKeyID, c.SecretAccessKey)
	testprocess.Spawn(c.T, proxy(c.T, port, nodes), testprocess.Options{StopBy: syscall.SIGTERM}).Eventually("the proxy serves", func() bool {
		_, err := client.OK(c.T.Context(), "GET", "/", "")
		return err == nil
	})
	ledger := c.dir + "/ledger" + port
	cmd := exec.Command(c.bin+"/partload", testproxy.LoadArguments(port, ledger)...)
	cmd.Env = []string{"AWS_ACCESS_KEY_ID=" + c.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + c.SecretAccessKey}
	load := testprocess.Spawn(c.T, cmd, testprocess.Options{})
	testproxy.AwaitWrites(load, ledger)
	return load
}
