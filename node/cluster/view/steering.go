package view

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/cluster/plan"
)

// Steer makes uploads prefer the placement groups whose drives hold less data, according to a count of all parts.
func (tr *Tracker) Steer(tallies []layout.Tally) {
	t, _ := tr.cfg.Registry.LocalTopology()
	steering := layout.Steer(t.Groups, layout.Footprints(t.Groups, tallies), plan.Candidates(t))
	tr.mu.Lock()
	tr.steering = steering
	tr.mu.Unlock()
	tr.invalidate()
}
