package groups

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
)

// autoSchemeInterval is how often FollowDrives checks the drives. It checks more often if Config.OutGrace is
// short.
const autoSchemeInterval = 10 * time.Second

// firstScheme chooses the erasure coding scheme of a new cluster that has none configured. It normally returns the
// result of layout.AutoScheme. In two cases, however, it returns nothing wider (with more chunks per part) than
// layout.BaseScheme (4+2):
//
//   - More nodes have joined than the operator said to expect (Config.BootstrapExpect). The final number of nodes
//     is then unknown, and a wide scheme suits only the set of nodes that it was chosen for.
//   - The cluster version is below 9. From version 9 on, small parts get fewer chunks than the scheme has. Without
//     that feature, a wide scheme would split small parts into many tiny chunks.
func (k *Keeper) firstScheme(t metadata.Topology, drives []layout.Candidate) layout.Scheme {
	scheme := layout.AutoScheme(drives)
	if scheme.IsTop() && (len(t.Members) > max(k.cfg.BootstrapExpect, 1) || !k.cfg.Registry.Knows(metadata.Version9)) {
		return layout.BaseScheme
	}
	return scheme
}

// FollowDrives switches the cluster to a wider erasure coding scheme after drives have been added, unless an
// operator has chosen the scheme. It never switches to a narrower scheme. It acts only while this node is the
// leader.
//
// Before a switch, the cluster must have been stable for Config.OutGrace, the time after which an offline drive is
// marked out. Throughout that time, stableDrives must have allowed a change and returned the same drives.
func (k *Keeper) FollowDrives(ctx context.Context) error {
	var last []layout.Candidate
	since := time.Now()
	reset := func() { last, since = nil, time.Now() }
	interval := tunable.Fraction(k.cfg.OutGrace, 8, autoSchemeInterval)
	return tunable.EveryWhileLeading(ctx, k.cfg.Registry.Leads, interval, reset, func(ctx context.Context) {
		t, _ := k.cfg.Registry.LocalTopology()
		drives, stable := k.stableDrives(t)
		if !stable || !slices.Equal(drives, last) {
			last, since = drives, time.Now()
		}
		if time.Since(since) < k.cfg.OutGrace.Get() {
			return
		}
		since = time.Now() // if the change fails, wait for another OutGrace before retrying
		class := t.Class(layout.StandardClass)
		if class.Scheme.Raised(drives) == class.Scheme { // no need to ask the nodes for their disks
			return
		}
		drives, identified := k.withDisks(ctx, drives)
		if to := class.Scheme.Raised(drives); identified && to != class.Scheme {
			k.cfg.Logger.Info("changing the erasure coding scheme because drives were added", "scheme", class.Scheme, "to", to, "stores", len(drives))
			if _, err := k.cfg.Planner.TryScheme(ctx, admin.SchemeChange{To: to}, true); err != nil {
				k.cfg.Logger.Info("cannot change the scheme yet; will retry", "err", err)
				return
			}
			k.cfg.Events.Record(metadata.EventScheme, layout.DriveID{}, fmt.Sprintf("changed to %s from %s because there are %d drives", to, class.Scheme, len(drives)))
		}
	})
}

// stableDrives returns the drives that a new scheme may use, and reports whether the scheme may be changed
// automatically now. It may be changed if all of these hold:
//
//   - The current scheme was chosen automatically.
//   - Rebalancing is on, and re-encoding is not paused.
//   - All of the returned drives are online.
//   - No slot of a placement group is empty or still being moved.
func (k *Keeper) stableDrives(t metadata.Topology) (drives []layout.Candidate, stable bool) {
	if class := t.Class(layout.StandardClass); !class.Auto || class.Paused || !k.cfg.Rebalance.Get() {
		return nil, false
	}
	view := k.cfg.View.Current()
	drives = plan.Candidates(t)
	for _, s := range drives {
		if !view.Drives[s.Drive].Alive {
			return drives, false
		}
	}
	return drives, !slices.ContainsFunc(t.Groups, func(g layout.Group) bool {
		return g.HasEmpty() || g.AnyUnsettled()
	})
}
