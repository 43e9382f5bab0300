package fleetsim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
)

// afterMaintenance returns a cluster of which one node was away, with its drives in, while a share of the capacity
// was uploaded.
func afterMaintenance(t *testing.T, nodes, drives int, share float64) (c *cluster, capacity float64) {
	t.Helper()
	in := Input{Nodes: nodes, DrivesPerNode: drives, Zones: 1, Capacity: 20 * terabyte}
	c, err := newCluster(t.Context(), in, rand.New(rand.NewPCG(*firstSeed, 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(c.err, c.registry.Close()); err != nil || len(c.Problems) > 0 {
			t.Errorf("error %v, problems %q", err, c.Problems)
		}
	})
	capacity = float64(c.forecast().Capacity().Payload)
	c.nodes[0].offline = true
	c.upload(share * capacity)
	c.nodes[0].offline = false
	c.begin(Event{Kind: Fill})
	c.changed()
	c.runFor(t.Context(), forever)
	return c, capacity
}

func TestAReturnedNodeGetsItsShare(t *testing.T) {
	for _, shape := range [][2]int{{4, 1}, {5, 1}, {7, 1}, {8, 2}} {
		for _, share := range []float64{0.3, 0.5, 0.7} {
			t.Run(fmt.Sprint(shape, share), func(t *testing.T) {
				c, capacity := afterMaintenance(t, shape[0], shape[1], share)
				c.fillUp(t.Context())
				t.Logf("%.0f%% of the capacity is used, after moving %.0f%%", 100*c.stored/capacity, 100*c.moved/capacity)
				if c.stored < usableShare*capacity {
					t.Errorf("%.3g of %.3g bytes fit", c.stored, capacity)
				}
			})
		}
	}
}

func TestNewPartsMakeUpForAShortAbsence(t *testing.T) {
	c, capacity := afterMaintenance(t, 4, 1, 0.15)
	for range 15 {
		c.upload(capacity / 20)
		c.changed()
		c.runFor(t.Context(), forever)
	}
	if returned, other := c.drives[0].used, c.drives[1].used; c.moved > 0 || returned < 0.9*other {
		t.Errorf("%.3g bytes moved; the returned node has %.3g, and another %.3g", c.moved, returned, other)
	}
}
