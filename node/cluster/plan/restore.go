package plan

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

var errNoSchemeYet = fmt.Errorf("%w: this restored cluster has no scheme yet; choose one with partctl backup repair DIR --scheme K+M",
	admin.ErrRefused)

// Restore says where the parts that await their data will be stored, and whether they fit.
type Restore struct {
	Scheme        layout.Scheme
	Auto          bool // the scheme follows the number of drives
	Survives      layout.Level
	Nodes, Drives int
	Creates       bool // the cluster had no placement groups for new parts

	Parts, Bytes int64 // what awaits its data; the bytes are without parity
	// NeededBytes is the drive space that those parts take, with parity and the overhead of each chunk. UsableBytes is
	// how much of that fits.
	NeededBytes, UsableBytes int64
	// Problem is set if the parts certainly do not fit.
	Problem string
}

// SpaceForRestore plans to store the parts that await their data in the groups of a class: those that exist, and `added`.
// It changes nothing.
func (p *Planner) SpaceForRestore(
	ctx context.Context, t metadata.Topology, class layout.Class, added []layout.Group, rebalance bool,
) (Restore, error) {
	awaiting, err := p.Registry.AwaitingData(ctx)
	if err != nil {
		return Restore{}, err
	}
	tallies, err := p.Registry.PartTallies(ctx)
	if err != nil {
		return Restore{}, err
	}
	r := Restore{Scheme: class.Scheme, Auto: class.Auto, Creates: layout.AwaitsGroups(t.Groups), Parts: awaiting.Parts, Bytes: awaiting.Bytes}
	t.Groups = withScheme(t.Groups, added, class.Scheme)
	fleet := Fleet(t, p.Nodes(ctx), tallies)
	r.measure(p.View(), fleet, fleet.Forecast(t.Groups, rebalance), awaiting.Tallies)
	return r, nil
}

// withScheme returns the groups as they are once `added` exist and new parts get the scheme.
func withScheme(groups, added []layout.Group, scheme layout.Scheme) []layout.Group {
	all := slices.Concat(groups, added)
	for i, g := range all {
		all[i].ID = layout.GroupID(i)
		all[i].Old = g.Ended || g.Scheme != scheme
	}
	return all
}

// measure fills in the drives and the space.
func (r *Restore) measure(view *layout.View, fleet *layout.Fleet, forecast layout.Forecast, awaiting []layout.Tally) {
	nodes, offline := map[layout.NodeID]bool{}, 0
	for _, c := range fleet.Takers {
		nodes[c.Node] = true
		if fleet.Offline[c.Drive] {
			offline++
		}
	}
	r.Nodes, r.Drives = len(nodes), len(fleet.Takers)
	r.Survives = safety.Survived(forecast.Groups, r.Scheme, fleet)
	chunks := func(s layout.Scheme) int64 {
		if r.Drives == 1 && r.Scheme.Data == 1 { // the other slots are empty
			return 1
		}
		return int64(s.Total())
	}
	var least int64 // a chunk may have its overhead within its last sector
	for _, t := range awaiting {
		size := (t.Bytes + t.Parts - 1) / t.Parts
		scheme := view.SchemeIn(layout.Purpose{Scheme: r.Scheme, BySize: true}, size)
		t.ChunkBytes = t.Parts * scheme.ChunkSize(size)
		r.NeededBytes += chunks(scheme) * t.Footprint()
		least += chunks(scheme) * max(t.ChunkBytes, t.Footprint()-t.ChunkBytes)
	}
	r.UsableBytes = forecast.RemainingOnHold().Payload / int64(r.Scheme.Data) * chunks(r.Scheme)
	if least <= r.UsableBytes {
		return
	}
	advice := "add drives or nodes"
	switch {
	case offline > 0:
		advice = "bring the offline drives back, or " + advice
	case r.Scheme.Parity > 1:
		advice += ", or choose a scheme with less parity"
	}
	r.Problem = fmt.Sprintf("there is not enough free space to store the data as %s; %s", r.Scheme, advice)
}
