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

// JudgeStop evaluates what would happen if the nodes were stopped together. If a node is unknown, the error
// wraps admin.ErrNotFound.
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
	s, err := p.safety(ctx, topology, nodes, p.Registry.PartTallies)
	if err != nil {
		return v, err
	}
	s.Unresponsive = p.testDrives(ctx, s, drivesOf(nodes, stop))
	v, err = evaluateStop(ctx, s, AsReported(p.View(), nodes), members.Members, stop)
	if len(v.Problems) > 0 && len(others) > 0 {
		v.Problems = append(v.Problems, "nodes in maintenance count as stopped until it ends: "+strings.Join(others, ", "))
	}
	return v, err
}

func isMember(t metadata.Topology, id layout.NodeID) bool {
	return slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == id })
}

func drivesOf(nodes []admin.Node, ids []layout.NodeID) (drives []layout.DriveID) {
	for _, n := range nodes {
		for _, s := range n.Stores {
			if slices.Contains(ids, n.ID) {
				drives = append(drives, s.ID)
			}
		}
	}
	return drives
}

// evaluateStop reports what the stop of some nodes would make worse. view says which drives accept writes.
func evaluateStop(ctx context.Context, s Safety, view *layout.View, members []admin.Member, stop []layout.NodeID) (admin.StopVerdict, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	loss := Loss{Drives: drivesOf(s.Nodes, stop)}
	outlook, err := s.Without(ctx, loss)
	v := evaluateRegistry(members, s.Nodes, stop)
	v.Margin, v.Unchecked, v.SharedHardware = outlook.Spare, outlook.Unchecked, admin.SharingOf(s.Nodes) != nil
	if outlook.Problem != "" {
		v.Problems = append(v.Problems, outlook.Problem)
	}
	if refusal(view) == nil {
		if err := refusal(without(view, slices.Concat(loss.Drives, s.Unresponsive))); err != nil {
			v.Problems = append(v.Problems, "uploads would be refused: "+err.Error())
		} else if len(v.Problems) == 0 && newPartsNeed(view, loss) {
			v.Problems = append(v.Problems, "an upload before the stop could put too many of its chunks on the drives that stop")
		}
	}
	if len(v.Problems) > 0 && len(s.Unresponsive) > 0 {
		names, drives := map[string]bool{}, s.drives()
		for _, id := range s.Unresponsive {
			names[drives[id].path+" on "+drives[id].node] = true
		}
		v.Problems = append(v.Problems, "these drives do not respond; try again if they are spinning up: "+listDrives(names))
	}
	return v, err
}

// refusal returns why uploads are refused, or nil.
func refusal(v *layout.View) error {
	_, err := layout.Place(v, layout.AttemptID{}, -1)
	return err
}

// newPartsNeed reports whether a part that is written now could have more chunks on the drives than it can lose.
func newPartsNeed(v *layout.View, loss Loss) bool {
	return slices.ContainsFunc(v.Groups, func(g layout.Group) bool {
		lost := 0
		for _, id := range g.Slots {
			if loss.has(id) && v.Writable(id) {
				lost++
			}
		}
		return !g.Old && lost > int(g.Scheme.Parity)
	})
}

// evaluateRegistry returns the part of the verdict that concerns the registry.
func evaluateRegistry(members []admin.Member, nodes []admin.Node, stop []layout.NodeID) admin.StopVerdict {
	v := admin.StopVerdict{Problems: []string{}}
	aloneNow := leavesOneCopy(members, nil)
	members, faults := withoutFaulty(members, nodes)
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
		v.Problems = append(v.Problems, faults...)
	}
	mirrored := slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Mirror != "" })
	if leavesOneCopy(members, stop) && !aloneNow && !mirrored {
		v.Problems = append(v.Problems, "writes would be refused because only one copy of the registry would be online")
	}
	return v
}

// withoutFaulty returns a copy of members in which those that run but may not store log entries are down.
func withoutFaulty(members []admin.Member, nodes []admin.Node) (_ []admin.Member, faults []string) {
	members = slices.Clone(members)
	for _, n := range nodes {
		i := slices.IndexFunc(members, func(m admin.Member) bool { return m.ID == n.ID })
		switch {
		case i < 0 || !n.Alive:
		case n.RegistryStalled || n.Fault != "" || n.Room == "none":
			members[i].Alive = false
			faults = append(faults, "the registry cannot be written to disk on: "+n.Name)
		case n.AppliedIndex == nil:
			members[i].Alive = false
			faults = append(faults, fmt.Sprintf("node %s is not responding", n.Name))
		}
	}
	return members, faults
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

// without is a view in which some drives are down.
func without(view *layout.View, drives []layout.DriveID) *layout.View {
	left := *view
	left.Drives = maps.Clone(view.Drives)
	for _, id := range drives {
		left.Drives[id] = layout.DriveStatus{ID: id, Node: view.Drives[id].Node}
	}
	return &left
}
