package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// JudgeStop implements admin.Service.
func (p *Planner) JudgeStop(ctx context.Context, stop []layout.NodeID) (admin.StopVerdict, error) {
	topology, err := p.Registry.Topology(ctx)
	if err != nil {
		return admin.StopVerdict{}, err
	}
	return p.checkStop(ctx, topology, stop, p.Now())
}

// checkStop also counts the nodes in maintenance as stopped, because they may stop at any time.
func (p *Planner) checkStop(ctx context.Context, topology metadata.Topology, stop []layout.NodeID, now time.Time) (v admin.StopVerdict, err error) {
	for _, id := range stop {
		if !isMember(topology, id) {
			return v, fmt.Errorf("%w: node %s", admin.ErrNotFound, id)
		}
	}
	var others []string
	for _, m := range topology.Members {
		if m.InMaintenance(now) && !slices.Contains(stop, m.ID) {
			stop, others = append(slices.Clip(stop), m.ID), append(others, m.Name)
		}
	}
	members, nodes, err := p.Members(ctx)
	if err != nil {
		return v, err
	}
	left := without(AsReported(p.View(), nodes), stop)
	silent := p.removeSilentDrives(ctx, left)
	faulty := removeFaultyRegistries(members.Members, nodes)
	v = evaluateStop(left, members.Members, stop)
	v.SharedHardware = admin.SharingOf(nodes) != nil
	if leavesOneCopy(members.Members, stop) && !slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Mirror != "" }) {
		v.Problems = append(v.Problems, "writes would be refused because only one copy of the registry would be online")
	}
	err = EvaluateParts(ctx, left, p.Registry.PartTallies, &v)
	v.Problems = append(v.Problems, unhealed(left, nodes)...)
	if v.Voters < v.Majority && len(faulty) > 0 {
		v.Problems = append(v.Problems, "the registry cannot be written to disk on: "+strings.Join(faulty, ", "))
	}
	if len(v.Problems) > 0 && len(silent) > 0 {
		v.Problems = append(v.Problems, "these drives do not respond; try again if they are spinning up: "+strings.Join(silent, ", "))
	}
	if len(v.Problems) > 0 && len(others) > 0 {
		v.Problems = append(v.Problems, "nodes in maintenance count as stopped until it ends: "+strings.Join(others, ", "))
	}
	return v, err
}

// removeSilentDrives marks the drives in left as down that are stalled or do not respond to a write, and returns
// their names.
func (p *Planner) removeSilentDrives(ctx context.Context, left *layout.View) (names []string) {
	var stalled, untested []layout.StoreID
	for id, s := range left.Stores {
		if s.Alive && s.Pace == layout.PaceStalled {
			stalled = append(stalled, id)
		} else if s.Writable {
			untested = append(untested, id)
		}
	}
	for _, id := range append(stalled, p.Unresponsive(ctx, untested)...) {
		node := left.Stores[id].Node
		left.Stores[id] = layout.StoreState{ID: id, Node: node}
		names = append(names, fmt.Sprintf("%s on %s", id, left.Nodes[node].Name))
	}
	slices.Sort(names)
	return names
}

// removeFaultyRegistries marks the members as down that run but cannot store log entries, and returns their names.
func removeFaultyRegistries(members []admin.Member, nodes []admin.Node) (names []string) {
	for i, m := range members {
		if slices.ContainsFunc(nodes, func(n admin.Node) bool {
			return n.ID == m.ID && (n.RegistryStalled || n.Fault != "" || n.Room == "none")
		}) {
			members[i].Alive = false
			names = append(names, m.Name)
		}
	}
	return names
}

func isMember(t metadata.Topology, id layout.NodeID) bool {
	return slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == id })
}

// evaluateStop reports what would remain of a cluster without the nodes in stop.
func evaluateStop(left *layout.View, members []admin.Member, stop []layout.NodeID) admin.StopVerdict {
	v := admin.StopVerdict{Problems: []string{}}
	voters := 0
	for _, m := range members {
		if m.Role != admin.RoleNonvoter {
			voters++
			if m.Alive && !slices.Contains(stop, m.ID) {
				v.Voters++
			}
		}
	}
	if v.Majority = voters/2 + 1; v.Voters < v.Majority {
		v.Problems = append(v.Problems, fmt.Sprintf("the registry needs %d voters, and %d would be left", v.Majority, v.Voters))
	}
	var unreadable int
	v.Margin, unreadable = faultTolerance(left)
	if unreadable > 0 {
		v.Problems = append(v.Problems, fmt.Sprintf("data in %d of %d placement groups would be unreadable", unreadable, admin.CountGroups(left).Total))
	}
	if _, err := layout.Place(left, layout.AttemptID{}, -1); err != nil {
		v.Problems = append(v.Problems, "uploads would be refused: "+err.Error())
	}
	return v
}

// leavesOneCopy reports whether the only voter would be left, without any other member there is.
func leavesOneCopy(members []admin.Member, stop []layout.NodeID) bool {
	voters, left := 0, 0
	for _, m := range members {
		if m.Role != admin.RoleNonvoter {
			voters++
		}
		if m.Alive && !slices.Contains(stop, m.ID) {
			left++
		}
	}
	return voters == 1 && left == 1 && len(members) > 1
}

// without is a view in which some nodes are down.
func without(view *layout.View, stop []layout.NodeID) *layout.View {
	left := *view
	left.Stores = maps.Clone(view.Stores)
	for id, s := range left.Stores {
		if slices.Contains(stop, s.Node) {
			left.Stores[id] = layout.StoreState{ID: id, Node: s.Node}
		}
	}
	return &left
}

// EvaluateParts updates a verdict with the parts that have less redundancy than their groups.
func EvaluateParts(ctx context.Context, left *layout.View, count PartCounter, v *admin.StopVerdict) error {
	tallies, err := count(ctx)
	if err != nil {
		return err
	}
	var unreadable int64
	v.Margin, unreadable = ThinParts(left, tallies, v.Margin, 0)
	if unreadable > 0 {
		v.Problems = append(v.Problems, fmt.Sprintf("%d parts would be unreadable because some of their chunks are not healed yet", unreadable))
	}
	return nil
}
