package robustness

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

var drains = flag.Int("drains", 1, "how often TestADrainGoesOnWhateverIsKilled drains a node")

// A drain that an operator began comes to its end, or is finished by the same
// command, whichever processes are killed meanwhile: the leader, the node that
// is drained, one that takes its chunks, the command itself. Once the command says
// that it is done, the node's drive may be destroyed, and the node is taken out of
// the cluster.
func TestADrainGoesOnWhateverIsKilled(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	rnd := testrand.New(t)
	for run := range *drains {
		own := rand.New(rand.NewPCG(rnd.Uint64(), 0))
		t.Run(fmt.Sprint("drain ", run+1), func(t *testing.T) { drainAmongKills(t, own) })
	}
}

func drainAmongKills(t *testing.T, rnd *rand.Rand) {
	// Nothing is done because of absence, and a drain takes some seconds.
	c := startNodes(t, 7, "PARTSTORE_OUT_GRACE=1h", "PARTSTORE_HEAL_INTERVAL=200ms", "PARTSTORE_HEAL_BANDWIDTH=2500000")
	kept := c.upload(3)
	order := rnd.Perm(c.Nodes())
	drained, through := 1+order[0], 1+order[1]
	name := fmt.Sprint("node", drained)
	begin := func() *testprocess.Process {
		cmd := exec.Command(partctl, "node", "drain", name, "--wait", waitTimeout.String(), "--admin", c.AdminURL(through))
		return testprocess.Spawn(t, cmd, testprocess.Options{})
	}
	command := begin()
	victims := []string{"the command", "the leader", "the drained node", "a target"}
	for _, which := range rnd.Perm(len(victims)) {
		time.Sleep(time.Duration(rnd.IntN(700)) * time.Millisecond)
		if which == 0 {
			command.Stop(syscall.SIGKILL)
			command = begin()
			continue
		}
		victim := []int{0, c.withRole(admin.RoleLeader), drained, 1 + order[2+rnd.IntN(len(order)-2)]}[which]
		t.Logf("%s, node%d, is killed with %d slots left to drain", victims[which], victim, c.leftOn(through, name))
		c.Must(c.Kill(victim))
		time.Sleep(time.Duration(rnd.IntN(700)) * time.Millisecond)
		c.Must(c.Start(victim))
		c.AwaitReady()
	}
	c.Eventually("the drain command succeeds", func() bool {
		if command.Wait() == 0 {
			return true
		}
		command = begin() // it met a node that was killed, or an election
		return false
	})
	dir := c.DataDir(drained)
	c.Must(c.Kill(drained))
	c.Must(os.RemoveAll(dir))
	kept.verify()
	c.partctl(0, "node", "decommission", name, "--yes", "--admin", c.AdminURL(through))
	c.Await("the node is no member any more", func() error {
		members, err := c.Admin(through).Members(t.Context())
		for _, m := range members.Members {
			if m.Name == name {
				err = fmt.Errorf("%s is a member", name)
			}
		}
		return err
	})
}

// leftOn is how many slots still need a node, as another tells; -1 if it cannot.
func (c *cluster) leftOn(through int, name string) int {
	c.T.Helper()
	list, err := c.Admin(through).Nodes(c.T.Context())
	for _, n := range list.Nodes {
		if n.Name == name && err == nil {
			return n.Needed()
		}
	}
	return -1
}
