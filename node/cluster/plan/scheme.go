package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
)

// Scheme reports the schemes in use. It covers all parts.
func (p *Planner) Scheme(ctx context.Context) (admin.Scheme, error) {
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return admin.Scheme{}, err
	}
	class := t.Class(layout.StandardClass)
	s := admin.Scheme{Scheme: class.Scheme, Paused: class.Paused}
	in := map[layout.Scheme]int{} // indexes of s.Groups
	for _, g := range t.Groups {
		if g.Ended {
			continue
		}
		if _, found := in[g.Scheme]; !found {
			in[g.Scheme] = len(s.Groups)
			s.Groups = append(s.Groups, admin.SchemeGroups{Scheme: g.Scheme})
		}
		s.Groups[in[g.Scheme]].Groups++
	}
	nodes := p.Nodes(ctx)
	fleet := onlineFleet(nodes)
	s.SharedHardware = admin.SharingOf(nodes) != nil
	for i := range s.Groups {
		s.Groups[i].Survives = safety.Survived(t.Groups, s.Groups[i].Scheme, fleet)
	}
	tallies, err := p.Registry.PartTallies(ctx)
	EachTally(tallies, t.Groups, func(g layout.Group, share layout.Tally) {
		of := &s.Groups[in[g.Scheme]]
		of.Parts, of.Bytes = of.Parts+share.Parts, of.Bytes+share.Bytes-share.Overhead
	})
	slices.SortFunc(s.Groups, func(a, b admin.SchemeGroups) int {
		return cmp.Or(cmp.Compare(first(b, s), first(a, s)), strings.Compare(a.Scheme.String(), b.Scheme.String()))
	})
	if err == nil {
		s.Suggestion, err = p.SuggestScheme(ctx)
	}
	return s, err
}

// first is 1 for the groups that new parts go to.
func first(g admin.SchemeGroups, s admin.Scheme) int {
	if g.Scheme == s.Scheme {
		return 1
	}
	return 0
}

// ChangeScheme sets the erasure coding scheme for new parts and has existing parts re-encoded. A dry run only
// returns the plan. If the change is not safe, the error wraps admin.ErrMargin.
// All its effects are recorded in the registry, so repeating the request
// completes a change that was interrupted.
func (p *Planner) ChangeScheme(ctx context.Context, c admin.SchemeChange) (plan admin.SchemePlan, err error) {
	err = RetryOnConflict(func() error {
		plan, err = p.TryScheme(ctx, c, false)
		return err
	})
	return plan, err
}

// RetryOnConflict repeats a change whose view of the topology was outdated by the leader's
// background work: closing the class, ending empty groups or splitting groups.
func RetryOnConflict(change func() error) (err error) {
	const tries = 5
	for range tries {
		if err = change(); !errors.Is(err, metadata.ErrClassChanged) && !errors.Is(err, metadata.ErrGroupsExist) {
			break
		}
	}
	return err
}

// TryScheme makes one attempt to change the scheme. With auto, the scheme keeps following the number of drives.
func (p *Planner) TryScheme(ctx context.Context, c admin.SchemeChange, auto bool) (admin.SchemePlan, error) {
	if err := p.Registry.Require(metadata.Version3); err != nil {
		return admin.SchemePlan{}, err
	}
	if c.To == layout.SingleCopy {
		if err := p.allowSingleCopy(c); err != nil {
			return admin.SchemePlan{}, err
		}
	}
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return admin.SchemePlan{}, err
	}
	if layout.AwaitsGroups(t.Groups) {
		return admin.SchemePlan{}, errNoSchemeYet
	}
	class := t.Class(layout.StandardClass)
	nodes := p.Nodes(ctx)
	fleet := onlineFleet(nodes)
	if c.To == layout.SingleCopy {
		fleet.Takers = p.homeDrives(fleet.Takers)
	}
	groups, err := GroupsFor(t, c.To, fleet.Takers)
	if err == nil {
		err = checkReturn(t, c.To, len(fleet.Takers))
	}
	if err != nil {
		return admin.SchemePlan{}, fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	plan, err := p.planScheme(ctx, t, c.To, groups, nodes, fleet)
	plan.SharedHardware = admin.SharingOf(nodes) != nil
	if c.To == layout.SingleCopy && !c.NoMargin {
		plan.Problem = singleCopyProblem
	}
	switch {
	case err != nil || c.DryRun:
		return plan, err
	case plan.Problem != "" && !c.Force && !c.NoMargin:
		return plan, fmt.Errorf("%w: %s", admin.ErrMargin, plan.Problem)
	}
	if len(groups) > 0 {
		if err := p.Registry.AddGroupsTo(ctx, t, groups); err != nil {
			return plan, err
		}
	}
	if auto = auto && !c.To.IsTop(); class.Scheme != c.To || class.Auto != auto {
		class.Scheme, class.Auto = c.To, auto
		if err := p.Registry.SetClass(ctx, class); err != nil {
			return plan, err
		}
	}
	plan.Done = true
	return plan, nil
}

// withUnknownSpace returns the names of the nodes whose drives are online, but that did not report their free space in time.
func withUnknownSpace(nodes []admin.Node) (names []string) {
	for _, node := range nodes {
		responded := node.AppliedIndex != nil
		unknown := func(s admin.Store) bool { return s.State == admin.StoreUp && (!responded || s.FreeBytes < 0) }
		if slices.ContainsFunc(node.Stores, unknown) {
			names = append(names, node.Name)
		}
	}
	return names
}

// checkReturn refuses a return to the old groups of a scheme while too few drives are left for
// any of them to accept uploads.
func checkReturn(t metadata.Topology, to layout.Scheme, drives int) error {
	if to == t.Scheme() || drives >= to.FewestDrives() {
		return nil
	}
	if slices.ContainsFunc(t.Groups, func(g layout.Group) bool { return g.Scheme == to && !g.Ended && !g.HasEmpty() }) {
		return fmt.Errorf("scheme %s needs %d healthy drives to accept uploads, and there are %d; add a drive or a node first", to, to.FewestDrives(), drives)
	}
	return nil
}

// GroupsFor makes the groups that a scheme lacks: all of them, or none if parts were in
// that scheme before.
func GroupsFor(t metadata.Topology, scheme layout.Scheme, takers []layout.Candidate) ([]layout.Group, error) {
	there, count := 0, layout.GroupCount(len(takers), scheme.Total())
	for _, g := range t.Groups {
		if g.Scheme == scheme && g.Class == layout.StandardClass && !g.Ended {
			there++
		}
	}
	if there >= count || there > 0 && scheme == t.Scheme() {
		return nil, nil
	}
	groups, err := NewGroups(scheme, takers)
	if err != nil {
		return nil, err
	}
	return groups[there:], nil
}

// planScheme says what follows if new parts have another scheme, in groups that are there
// and others.
func (p *Planner) planScheme(
	ctx context.Context, t metadata.Topology, to layout.Scheme, groups []layout.Group, nodes []admin.Node, fleet *layout.Fleet,
) (admin.SchemePlan, error) {
	plan := admin.SchemePlan{From: t.Scheme(), To: to, Groups: len(groups)}
	plan.Free = fleet.FreeBytes()
	f, err := p.facts(ctx, t, nodes, p.Registry.PartTallies)
	if err != nil {
		return plan, err
	}
	written, growth := CountReencoding(f.Tallies, t.Groups, &plan)
	policy, err := p.Registry.RepairPolicy()
	if err != nil {
		return plan, err
	}
	holding := max(1, len(fleet.Takers))
	plan.Seconds = p.Seconds(ctx, policy, plan.Bytes, holding, object.ReencodeDrives(plan.From, to, holding))
	policy.Hurries = true // the most garbage waits at the highest speed
	waiting := int64(min(float64(written), p.Speed(ctx, policy, holding).Copy*float64(holding)*p.GCGrace.Get().Seconds()))
	plan.Room = max(0, growth) + waiting
	x := safety.SchemeChange{
		From: plan.From, To: to, After: withScheme(t.Groups, groups, to), Fleet: fleet,
		Room: plan.Room, Free: plan.Free, Written: written, UnknownSpace: withUnknownSpace(nodes),
	}
	plan.Before, plan.Survives = x.Levels(t.Groups)
	if written > 0 {
		x.Fits = spaceUnder(to, t.Groups, groups, f.Tallies, fleet)
	}
	v, err := f.Judge(ctx, x)
	plan.Problem = v.Problem()
	return plan, err
}

// spaceUnder returns how many bytes of chunks the groups of a scheme can take once those of other schemes
// are freed, if each drive keeps the clients' share. Free space on large drives does not help a group
// whose small drive is full.
func spaceUnder(to layout.Scheme, groups, added []layout.Group, tallies []layout.Tally, fleet *layout.Fleet) int64 {
	freed, bytes := map[layout.DriveID]int64{}, layout.Footprints(groups, tallies)
	var target []layout.Group
	for _, g := range slices.Concat(groups, added) {
		if g.Scheme == to && !g.Ended {
			g.ID, g.Old = layout.GroupID(len(target)), false
			target = append(target, g)
			continue
		}
		for slot, s := range g.Slots {
			freed[s] += bytes[g.ID][slot]
		}
	}
	return fleet.UsableAfter(target, freed).FullSchemeRaw
}

// CountReencoding adds the parts that are not in plan.To yet to the plan. It returns how many bytes
// their new chunks take, and how much more that is than the old ones.
func CountReencoding(tallies []layout.Tally, groups []layout.Group, plan *admin.SchemePlan) (written, growth int64) {
	for _, t := range tallies {
		l := t.Layout
		if int(l.Group) >= len(groups) || groups[l.Group].Scheme == plan.To { // a split group keeps its scheme
			continue
		}
		if layout.AwaitsData(groups, l) {
			continue
		}
		write := t.BytesUnder(plan.To)
		plan.Parts += t.Parts
		plan.Bytes += t.Bytes + write
		written += write
		growth += write - int64(l.Scheme.Total())*t.ChunkBytes
	}
	return written, growth
}

// PauseScheme pauses or resumes the re-encoding of parts that have another scheme.
func (p *Planner) PauseScheme(ctx context.Context, pause bool) error {
	return RetryOnConflict(func() error { return p.tryPause(ctx, pause) })
}

func (p *Planner) tryPause(ctx context.Context, pause bool) error {
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return err
	}
	class := t.Class(layout.StandardClass)
	if class.Paused == pause {
		return nil
	}
	if layout.AwaitsGroups(t.Groups) {
		return errNoSchemeYet
	}
	class.Paused = pause
	return p.Registry.SetClass(ctx, class)
}

// NewGroups places a full set of balanced groups on the given drives.
func NewGroups(scheme layout.Scheme, drives []layout.Candidate) ([]layout.Group, error) {
	groups, err := layout.NewGroups(scheme, drives, layout.GroupCount(len(drives), scheme.Total()))
	if err != nil {
		return nil, fmt.Errorf("place groups: %w", err)
	}
	return layout.Balanced(groups, drives), nil // now it costs nothing
}
