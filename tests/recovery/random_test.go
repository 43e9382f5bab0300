package recovery

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "the first seed of TestARandomOperator")
	seeds     = flag.Uint64("seeds", 3, "how many seeds TestARandomOperator tries")
)

// Property: no command that is accepted without an override fails a request, nor does a fault that the status tolerates.
// Afterwards, health's advice leads back to clean.
func TestARandomOperator(t *testing.T) {
	testtier.Slow(t)
	for i := range *seeds {
		seed := *firstSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			isolated(t, func() { operateAtRandom(t, seed) }, fmt.Sprint("-first-seed=", seed), "-seeds=1", "-test.timeout=15m")
		})
	}
}

// randomOperator works at the first node, which therefore neither fails nor leaves.
type randomOperator struct {
	*site
	rnd     *rand.Rand
	traffic *traffic
	repairs map[string]func() // what can be undone by hand
	paths   int
}

func operateAtRandom(t *testing.T, seed uint64) {
	const spares = 4
	nodes := 3 + int(seed%3)
	c := newCluster(t, topology{"random", nodes + spares - 1, 2}, "PARTSTORE_IGNORE_SHARED_HARDWARE=true", "PARTSTORE_REGISTRY_TIMEOUT=10s")
	for _, m := range c.machines[nodes:] {
		m.gone = true
	}
	_, err := lan.Mount("/mnt", 4*driveSize)
	c.must(err)
	op := &randomOperator{site: &site{cluster: c}, rnd: rand.New(rand.NewPCG(seed, 1<<32)), repairs: map[string]func(){}}
	op.bootstrap()
	op.store(smallObjects(10)...)
	op.node(1).must("partctl config set out_grace=8s gc_grace=5s --yes")
	op.node(1).must("partctl wait --for clean --timeout %s", waitTimeout)
	op.traffic = startTraffic(c, seed)
	deck := slices.Sorted(maps.Keys(moves))
	deck = append(deck, "kill", "pull", "node ok-to-stop", "node maintenance", "start", "start", "node drain", "node decommission")
	op.rnd.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	for _, name := range deck {
		if moves[name](op); t.Failed() {
			break
		}
		time.Sleep(time.Duration(op.rnd.IntN(1500)) * time.Millisecond)
	}
	if !t.Failed() {
		op.cleanUp()
	}
	op.traffic.stop()
	t.Logf("%d requests", op.traffic.requests)
}

// do runs partctl, and reports whether it has accepted the command.
func (op *randomOperator) do(words ...string) bool {
	op.t.Helper()
	out, status := op.node(1).run(append([]string{"partctl"}, words...)...)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	op.t.Logf("%s: %s: %d: %.200s", time.Now().Format(time.TimeOnly), strings.Join(words, " "), status, lines[len(lines)-1])
	if status == exitUsage || strings.Contains(out, "internal error") {
		op.t.Errorf("%s", out)
	}
	return status == 0 || status == exitDegraded
}

const exitUsage = 2

func pick[T any](op *randomOperator, all ...T) (one T) {
	if len(all) > 0 {
		one = all[op.rnd.IntN(len(all))]
	}
	return one
}

func (op *randomOperator) nodes() []admin.Node {
	var list admin.NodeList
	op.await("the nodes are listed", func() error { return op.node(1).ask(&list, "node", "list") })
	return list.Nodes
}

// onNode acts on a random member other than the first node, preferably on one that fits.
func (op *randomOperator) onNode(fits func(admin.Node) bool, act func(*machine)) {
	var all, fitting []*machine
	for _, n := range op.nodes() {
		m := op.machines[slices.IndexFunc(op.machines, func(m *machine) bool { return m.name == n.Name })]
		if m.host == 1 || n.Role == admin.RoleUnknown {
			continue
		}
		if all = append(all, m); fits(n) {
			fitting = append(fitting, m)
		}
	}
	if m := cmp.Or(pick(op, fitting...), pick(op, all...)); m != nil {
		act(m)
	}
}

func (op *randomOperator) anyDrive(fits func(admin.Store) bool) string {
	var all, fitting []string
	for _, n := range op.nodes() {
		for _, d := range n.Stores {
			if all = append(all, d.ID.String()); fits(d) {
				fitting = append(fitting, d.ID.String())
			}
		}
	}
	return cmp.Or(pick(op, fitting...), pick(op, all...))
}

func (op *randomOperator) emptyDrive() string {
	op.paths++
	dir := fmt.Sprint("/mnt/new", op.paths)
	_, err := lan.Mount(dir, driveSize)
	op.must(err)
	return dir
}

func (op *randomOperator) awaitReady(m *machine) {
	op.await(m.name+" is ready", func() error { return m.succeeds("partd", "healthcheck") })
	op.traffic.add(m)
}

// takeDown ends a node, and waits until the status shows that.
func (op *randomOperator) takeDown(m *machine, end func()) {
	if !m.running() {
		return
	}
	op.traffic.drop(m)
	end()
	op.t.Logf("%s is down", m.name)
	op.repairs["start partd on "+m.name] = func() { op.bringUp(m) }
	op.await("the status shows the node as down", func() error {
		if slices.ContainsFunc(op.nodes(), func(n admin.Node) bool { return n.Name == m.name && n.Alive }) {
			return errors.New("it is listed as alive")
		}
		return nil
	})
}

func (op *randomOperator) bringUp(m *machine) {
	if delete(op.repairs, "start partd on "+m.name); !m.running() && !m.gone && op.isMember(m) {
		op.t.Logf("%s starts", m.name)
		m.start()
		op.awaitReady(m)
	}
}

func (op *randomOperator) isMember(m *machine) bool {
	return slices.ContainsFunc(op.nodes(), func(n admin.Node) bool { return n.Name == m.name && n.Role != admin.RoleUnknown })
}

// remove runs a command that may end the membership of a node, first as a preview.
func (op *randomOperator) remove(m *machine, words ...string) bool {
	op.traffic.drop(m)
	accepted := op.do(words...) && op.do(append(words, "--yes")...)
	if !accepted && m.running() && op.isMember(m) {
		op.traffic.add(m)
	}
	return accepted
}

func (op *randomOperator) tolerance() admin.Tolerance {
	s, err := op.node(1).status()
	op.must(err)
	op.t.Log("fault tolerance:", health.FaultTolerance(&s))
	if len(s.Upkeep.DrivesUnchecked) > 0 { // the status then says that it may be less
		return admin.Tolerance{}
	}
	return *s.Tolerance
}

// cleanUp follows health, and ends what the status lists as paused or held.
func (op *randomOperator) cleanUp() {
	for round := range 2 {
		s, err := op.node(1).status()
		op.must(err)
		for _, r := range s.Reasons {
			for _, command := range r.Ends {
				if round == 0 { // a node may still be down, and the command then fails
					op.do(command[1:]...)
				} else {
					op.node(1).must("%s", strings.Join(command, " "))
				}
			}
		}
		op.follow(incident{repairs: op.repairs, lost: true})
	}
	op.node(1).must("partctl wait --for clean --timeout %s", 2*waitTimeout)
	_, err := op.node(1).read()
	op.must(err)
}
