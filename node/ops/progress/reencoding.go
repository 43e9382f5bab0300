package progress

import (
	"fmt"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/census"
)

// SchemeChange returns the progress of re-encoding after a change of the scheme.
func (c Cluster) SchemeChange() admin.Work {
	what := fmt.Sprintf("re-encoding as %s", c.Topology.Scheme())
	return c.reencoding("scheme", what, func(r *census.Report) census.Progress { return r.Scheme })
}

// NarrowParts returns the progress of re-encoding the parts that were written while drives were offline or full.
func (c Cluster) NarrowParts() admin.Work {
	if c.Pending.Narrow == 0 {
		return admin.Work{}
	}
	return c.reencoding("narrow", "re-encoding narrow parts", func(r *census.Report) census.Progress { return r.Narrow })
}

// reencoding describes work that every node counts for the whole cluster. It uses the node that has seen the most of
// it, so that a restart of another does not set it back.
func (c Cluster) reencoding(kind, what string, of func(*census.Report) census.Progress) admin.Work {
	var best census.Progress
	for _, n := range c.Nodes {
		if report := c.Reports[n.ID]; report != nil && n.AppliedIndex != nil {
			if p := of(report); best.Left == 0 || p.Done > best.Done {
				best = p
			}
		}
	}
	if best.Left == 0 {
		return admin.Work{}
	}
	w := admin.Work{Kind: kind, What: what, Unit: "bytes", Done: best.Done, Left: best.Left}
	if pace := best.Pace(); pace > 0 {
		w.SecondsLeft = new(float64(w.Left) / pace)
	}
	return w
}
