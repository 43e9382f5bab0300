package robustness

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

var restObjects = flag.Int("rest.objects", 0, "how many objects TestAtRest stores; without, it does not run")

const (
	restSettle  = 30 * time.Second // for a node to give back what a busy time took
	restMeasure = 30 * time.Second
)

// TestAtRest prints what idle nodes take, empty and with objects, and how long one takes to start.
func TestAtRest(t *testing.T) {
	testtier.Slow(t)
	if *restObjects == 0 {
		t.Skip("opt-in: a measurement; run it with -rest.objects 100000")
	}
	for _, nodes := range []int{1, 6} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			c := runWithDefaultProbe(t, testprocess.Config{Nodes: nodes})
			c.measureRest("empty")
			c.newBook().fill(*restObjects, "1KiB")
			c.measureRest("filled")
			c.measureStart("SIGTERM", c.Stop)
			last := c.newBook()
			last.fill(*restObjects/10, "1KiB")
			c.measureStart("more PUTs and SIGKILL", c.Kill)
			last.verify()
		})
	}
}

func (c *cluster) measureRest(state string) {
	time.Sleep(restSettle)
	before := map[int]time.Duration{}
	for _, i := range upTo(c.Nodes()) {
		before[i] = c.cpu(i)
	}
	time.Sleep(restMeasure)
	for _, i := range upTo(c.Nodes()) {
		c.T.Logf("%s, node%d: %.2f %% of a core, %d MiB of memory (%d of files), %d MiB of disk",
			state, i, 100*float64(c.cpu(i)-before[i])/float64(restMeasure), c.resident(i)>>10, c.memory(i, "RssFile")>>10, c.disk(i)>>20)
	}
}

func (c *cluster) measureStart(after string, end func(int) error) {
	c.Must(end(1))
	began := time.Now()
	c.Must(c.Start(1))
	c.Must(c.WaitReady(c.T.Context()))
	c.T.Logf("after %s: ready in %.2f s", after, time.Since(began).Seconds())
}
