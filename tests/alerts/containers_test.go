package alerts

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// containersBeforeARelease is how many of inContainers a release run has. Each starts six containers, so the others are in the soak.
const containersBeforeARelease = 3

// inContainers are the faults that the compose cluster can have.
var inContainers = []scenario{
	{"one node is killed", "NodeUnreachable GroupDegraded", func(x *trial) func() {
		return x.containers().inject(faults.Kill, 4)
	}},
	{"two nodes are cut off", "GroupWithoutMargin!", func(x *trial) func() {
		return x.containers().inject(faults.Cut, 4, 5)
	}},
	{"three voters are killed", "NoLeader! ClientsFail!", func(x *trial) func() {
		c := x.containers()
		voters, spare := c.roles()
		x.load(c.client(spare))
		return c.inject(faults.Kill, voters[:3]...)
	}},
	{"a drive is wiped and two nodes are killed", "GroupUnreadable! SlotsMoving NotHealed", func(x *trial) func() {
		c := x.containers()
		voters, spare := c.roles()
		x.partctl("repair", "pause")
		c.inject(faults.Wipe, spare)()
		x.await("the new drive has the slots", func() error {
			return x.prometheus.Has(`partstore_finding{code="slots_moving"} unless on () partstore_finding{code="slots_waiting"}`)
		})
		defer x.partctl("repair", "resume")
		return c.inject(faults.Kill, voters[:2]...)
	}},
	{"a store is out and there is no other", "SlotsWaiting", func(x *trial) func() {
		x.containers()
		store := x.storeOf(4)
		x.partctl("drive", "out", store, "--override", "allow-data-loss")
		return func() { x.partctl("drive", "in", store) }
	}},
	{"the token is wrong", "NothingScraped!", func(x *trial) func() {
		c := x.containers()
		x.prometheus.SetToken("the token of another cluster")
		return func() { x.prometheus.SetToken(c.metricsToken()) }
	}},
	{"a drive fills up", "DrivesFilling FullInAWeek", func(x *trial) func() {
		return x.containers().do(faults.Fault{Do: faults.Fill, Percent: 80}, 2)
	}},
	{"a drive is full", "DrivesFull RegistryRoom", func(x *trial) func() {
		return x.containers().inject(faults.Fill, 2)
	}},
	{"all drives are full", "DrivesFull! RegistryRoom!", func(x *trial) func() {
		return x.containers().do(faults.Fault{Do: faults.Fill, Percent: 97}, 1, 2, 3, 4, 5, 6)
	}},
	{"leader after leader freezes", "LeaderChanges", func(x *trial) func() {
		c := x.containers()
		return x.repeat(time.Second, func() {
			if leader, err := c.Leader(x.Context()); err == nil {
				c.freeze(5*time.Second, leader)
			}
		})
	}},
	{"half of the nodes stand still again and again", "NodeSlow AnswersSlow", func(x *trial) func() {
		c := x.containers()
		voters, spare := c.roles()
		x.load(c.client(voters[0]))
		return x.repeat(2*time.Second, func() { c.freeze(2*time.Second, voters[3], voters[4], spare) })
	}},
	{"one node is upgraded", "UpgradeUnfinished", func(x *trial) func() {
		c := x.containersOfLastRelease()
		c.inject(faults.Upgrade, 1)()
		return func() { c.inject(faults.Upgrade, 2, 3, 4, 5, 6)() }
	}},
	{"a node goes back after the upgrade", "NodeOutdated", func(x *trial) func() {
		c := x.containersOfLastRelease()
		c.inject(faults.Upgrade, 1, 2, 3, 4, 5, 6)()
		x.partctl("wait", "--for", "upgraded", "--timeout", "10s")
		c.do(faults.Fault{Do: faults.Upgrade, To: "partstore-chaos-from:" + x.project}, 3)()
		return func() { c.inject(faults.Upgrade, 3)() }
	}},
}

// containers are a project of scripts/chaos that ends with its trial.
type containers struct {
	*faults.Cluster
	x *trial
}

func (x *trial) startContainers(env ...string) containers {
	run(x.T, append(env, "CHAOS_DRIVE=512m"), "scripts/chaos", "up", x.project)
	x.Cleanup(func() { run(x.T, nil, "scripts/chaos", "down", x.project) })
	cluster, err := faults.Compose(x.Context(), x.project)
	x.must(err)
	c := containers{cluster, x}
	x.token = c.AdminToken
	for _, n := range c.Nodes {
		x.targets = append(x.targets, strings.TrimPrefix(n.Admin, "http://"))
	}
	x.seed(c.client(1))
	return c
}

func (x *trial) containers() containers {
	c := x.startContainers()
	x.watch(c.metricsToken())
	return c
}

// containersOfLastRelease starts the last release that has an older cluster version.
func (x *trial) containersOfLastRelease() containers {
	last, err := released.LastBefore(int(metadata.Known))
	x.must(err)
	c := x.startContainers("CHAOS_FROM=" + last.Commit)
	x.watch(c.AdminToken)
	return c
}

func (c containers) metricsToken() string {
	token, err := os.ReadFile(filepath.Join(root, "bin/chaos", c.x.project, ".secrets/compose/metrics_token"))
	c.x.must(err)
	return string(token)
}

func (c containers) client(node int) *qsclient.Client {
	return &qsclient.Client{Endpoint: c.Nodes[node-1].Endpoint, AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, HTTP: http.DefaultClient}
}

func (c containers) inject(kind faults.Kind, nodes ...int) (cure func()) {
	return c.do(faults.Fault{Do: kind}, nodes...)
}

func (c containers) do(f faults.Fault, nodes ...int) (cure func()) {
	undo, err := c.Inject(c.x.Context(), f, nodes...)
	c.x.must(err)
	return func() { c.x.must(undo()) }
}

// freeze may be called by any goroutine.
func (c containers) freeze(length time.Duration, nodes ...int) {
	undo, err := c.Inject(c.x.Context(), faults.Fault{Do: faults.Freeze}, nodes...)
	if err == nil {
		time.Sleep(length)
		err = undo()
	}
	if err != nil {
		c.x.Error(err)
	}
}

// roles returns the five nodes that vote, and the sixth.
func (c containers) roles() (voters []int, spare int) {
	c.x.await("five voters", func() error {
		voters = nil
		for i, n := range c.x.listNodes() {
			if n.Role == admin.RoleLeader || n.Role == admin.RoleVoter {
				voters = append(voters, i+1)
			} else {
				spare = i + 1
			}
		}
		if len(voters) != 5 {
			return fmt.Errorf("voters %v", voters)
		}
		return nil
	})
	return voters, spare
}
