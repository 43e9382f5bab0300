package recovery

import (
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

var allFaults = flag.Bool("all", false, "run every case of TestFaults and TestFollowingTheAdvice instead of a sample")

// The sample of each topology. The gate takes a third of this.
const (
	sampledFileFaults     = 10
	sampledHardwareFaults = 3
)

// fault is one case: it hurts a stopped copy of the template, and recovers it.
type fault struct {
	name string
	run  func(*cluster, *rand.Rand)
}

// Property: after any single fault, either every acknowledged object is served, or the
// programs name commands that succeed, after which only data without a surviving copy is
// missing. In both cases every remaining node accepts uploads.
func TestFaults(t *testing.T) {
	testtier.Gate(t)
	seed := testrand.Seed(t)
	for _, top := range []topology{oneDrive, twoDrives, twoNodes, threeNodes} {
		t.Run(top.name, func(t *testing.T) {
			if top == twoNodes {
				testtier.Slow(t)
			}
			t.Parallel()
			switch task {
			case "":
				spawn(t, "template")
			case "template":
				buildTemplate(t, top)
				return
			}
			rnd := generator(seed, t)
			faults := append(sample(hardwareFaults(top), sampledHardwareFaults, rnd), sample(fileFaults(t, top), sampledFileFaults, rnd)...)
			for _, f := range faults {
				t.Run(f.name, func(t *testing.T) {
					isolated(t, func() { f.run(copyTemplate(t, top), generator(seed, t)) }, "-all", fmt.Sprint("-seed=", seed))
				})
			}
		})
	}
}

// generator depends only on the seed and the name of the test, so a case can be run alone.
func generator(seed uint64, t *testing.T) *rand.Rand {
	name := fnv.New64()
	_, _ = name.Write([]byte(t.Name())) // never fails
	return rand.New(rand.NewPCG(seed, name.Sum64()))
}

func sample(faults []fault, n int, rnd *rand.Rand) []fault {
	if *allFaults {
		return faults
	}
	if !testtier.Full() {
		n /= 3
	}
	rnd.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return faults[:min(n, len(faults))]
}

// hardwareFaults loses each node, and loses and fills each drive.
func hardwareFaults(top topology) (faults []fault) {
	add := func(name string, run func(*cluster)) {
		faults = append(faults, fault{name, func(c *cluster, _ *rand.Rand) {
			c.startAll()
			c.store(smallObjects(top.nodes)...)
			run(c)
		}})
	}
	for node := 1; node <= top.nodes; node++ {
		add(fmt.Sprint("lose:node", node), func(c *cluster) { c.loseNode(c.node(node)) })
		for d := range top.drives {
			place := fmt.Sprintf("node%d:drive%d", node, d+1)
			add("lose:"+place, func(c *cluster) { c.loseDrive(c.node(node), d) })
			add("fill:"+place, func(c *cluster) { c.fillDrives(false, c.node(node).drives[d]) })
			add("fill-and-crash:"+place, func(c *cluster) { c.fillDrives(true, c.node(node).drives[d]) })
		}
	}
	if top != oneDrive {
		add("fill:all", func(c *cluster) { c.fillDrives(false, c.drives()...) })
		add("fill-and-crash:all", func(c *cluster) { c.fillDrives(true, c.drives()...) })
	}
	return faults
}

func (c *cluster) drives() (all []*drive) {
	for _, m := range c.members() {
		all = append(all, m.drives...)
	}
	return all
}

// lossWait is for how long health must name a command after a loss.
const lossWait = 5 * time.Second

// loseNode switches a machine off permanently. If it was the only one, nothing survives,
// and a new machine takes its place.
func (c *cluster) loseNode(m *machine) {
	if m.lose(); len(c.members()) == 0 {
		c.Objects = nil
		spare := c.spare()
		spare.start()
		c.await("the new machine is ready", func() error { return spare.succeeds("partd", "healthcheck") })
		c.readKeys(spare)
	}
	c.recover(lossWait)
}

// loseDrive crashes a machine and restarts it with an empty drive in the place of one.
func (c *cluster) loseDrive(m *machine, d int) {
	m.kill()
	m.drives[d].replace()
	for i := range c.Objects {
		c.Objects[i].mayBeLost = len(c.drives()) == 1
	}
	if len(c.members()) > 1 {
		m.gone = true // the node was on this drive; the manual says to replace it
	} else {
		m.start()
	}
	c.recover(lossWait)
}

var fullDisk = regexp.MustCompile(`drives_full|registry_room|no space left on device`)

// fillDrives has another program fill drives to the last byte, and may restart the nodes
// meanwhile. The programs must report that. Once the space is free, nothing else may be needed.
func (c *cluster) fillDrives(crash bool, drives ...*drive) {
	fill := func() {
		for _, d := range drives {
			d.fill()
		}
	}
	for range 3 { // a node frees its reserve, which the other program takes too
		fill()
		_, _ = c.serves() // what is acknowledged now has to survive as well
		time.Sleep(500 * time.Millisecond)
	}
	for _, m := range c.members() {
		if _, err := os.Stat(m.drives[0].filler()); crash && (err == nil || len(m.drives) > 1) {
			m.kill()
			fill()
			m.start()
		}
	}
	c.await("a node reports the full drive", func() error {
		var reports string
		for _, m := range c.members() {
			reports += m.report()
		}
		if !fullDisk.MatchString(reports) {
			return errors.New(reports)
		}
		return nil
	})
	_, err := c.members()[0].read()
	c.t.Logf("reads while the drive is full: %v", err)
	for _, d := range drives {
		c.must(os.Remove(d.filler()))
	}
	for _, m := range c.members() {
		if !m.running() {
			m.start()
		}
	}
	c.awaitService()
	c.awaitHealthy()
}
