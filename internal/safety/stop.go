package safety

import (
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// Stop stops nodes together with all that are in maintenance. It is safe if the quorum, and every read and upload that
// works now, would still work. It needs all facts.
type Stop struct{ Nodes []layout.NodeID }

func (x Stop) judge(c Cluster) Verdict {
	stops := func(id layout.NodeID) bool { return slices.Contains(x.Nodes, id) }
	loss := Loss{Drives: c.drivesThat(func(d Drive) bool { return d.InMaintenance || stops(d.Node) })}
	data := Read(loss).judge(c)
	if data.Answer == SearchFirst {
		return data
	}
	members := slices.Clone(c.Members)
	for i, m := range members {
		members[i].InMaintenance = m.InMaintenance || stops(m.ID)
	}
	v := members.judgeStop()
	if v.Answer == Safe && slices.ContainsFunc(members.course(c.Leader), members.breaksStop) {
		v = v.refuse(AllowDowntime, `the voters are changing; try again when "partctl member list" shows that they are settled`)
	}
	v.Outlook, v.Unchecked = data.Outlook, data.Unchecked
	if data.Answer == Unsafe {
		v = v.refuse(AllowDowntime, "%s", data.Problem())
	}
	unresponsive := c.drivesThat(func(d Drive) bool { return d.Unresponsive })
	if uploadError(c.Uploads, nil) == nil {
		if err := uploadError(c.Uploads, slices.Concat(loss.Drives, unresponsive)); err != nil {
			v = v.refuse(AllowDowntime, "uploads would be refused: %v", err)
		} else if v.Answer == Safe && newPartsNeed(c.Uploads, loss) {
			v = v.refuse(AllowDowntime, "an upload before the stop could put too many of its chunks on the drives that stop")
		}
	}
	if v.Answer == Safe {
		return v
	}
	if len(unresponsive) > 0 {
		names := map[string]bool{}
		for _, id := range unresponsive {
			names[c.Drives[id].Path+" on "+c.Drives[id].NodeName] = true
		}
		v = v.refuse(AllowDowntime, "these drives do not respond; try again if they are spinning up: %s", ListDrives(names))
	}
	if others := c.inMaintenance(x.Nodes); others != "" && len(x.Nodes) > 0 {
		v = v.refuse(AllowDowntime, "nodes in maintenance count as stopped until it ends: %s", others)
	}
	return v
}

// StopsNeedDowntime reports whether a cluster of so many nodes has one whose stop can never be safe.
func StopsNeedDowntime(nodes int) bool { return VotersFor(nodes) == 1 }

// inMaintenance lists the nodes in maintenance, apart from the given ones.
func (c Cluster) inMaintenance(except []layout.NodeID) string {
	names := map[layout.NodeID]string{}
	for _, m := range c.Members {
		if m.InMaintenance {
			names[m.ID] = m.name()
		}
	}
	for _, d := range c.Drives {
		if d.InMaintenance {
			names[d.Node] = d.NodeName
		}
	}
	for _, id := range except {
		delete(names, id)
	}
	return strings.Join(slices.Sorted(maps.Values(names)), ", ")
}

// judgeStop says what the stop of the members in maintenance does to the registry.
func (ms Members) judgeStop() Verdict {
	left := ms.stopped()
	v := Verdict{Quorum: left.Quorum()}
	if !v.Quorum.Holds() {
		v = v.refuse(AllowDowntime, "the registry needs %d voters, and %d would be left", v.Quorum.Needed(), v.Quorum.working)
		for _, m := range ms {
			switch m.Fault {
			case CannotWrite:
				v = v.refuse(AllowDowntime, "the registry cannot be written to disk on: %s", m.name())
			case NoRegistry:
				v = v.refuse(AllowDowntime, "node %s has no usable copy of the registry", m.name())
			case Silent:
				v = v.refuse(AllowDowntime, "node %s is not responding", m.name())
			}
		}
	}
	aloneNow := ms.count(func(m Member) bool { return m.Online }) == 1
	if left.hasOneCopy() && !aloneNow && !slices.ContainsFunc(ms, func(m Member) bool { return m.Mirrored }) {
		v = v.refuse(AllowDowntime, "writes would be refused because only one copy of the registry would be online")
	}
	return v
}

// uploadError returns why uploads are refused without some drives, or nil.
func uploadError(view *layout.View, without []layout.DriveID) error {
	left := *view
	left.Drives = maps.Clone(view.Drives)
	for _, id := range without {
		left.Drives[id] = layout.DriveStatus{ID: id, Node: view.Drives[id].Node}
	}
	_, err := layout.Place(&left, layout.AttemptID{}, -1)
	return err
}

// newPartsNeed reports whether a part that is written now could have more chunks on the drives than it can lose.
func newPartsNeed(v *layout.View, loss Loss) bool {
	return slices.ContainsFunc(v.Groups, func(g layout.Group) bool {
		lost := 0
		for _, id := range g.Slots {
			if loss.Has(id) && v.Writable(id) {
				lost++
			}
		}
		return !g.Old && lost > int(g.Scheme.Parity)
	})
}

// breaksStop reports whether reads or uploads would survive the stop of the nodes in maintenance now, but not with other groups
// for new parts, or without some more drives.
func (c Cluster) breaksStop(groups []layout.Group, gone []layout.DriveID) bool {
	announced := c.drivesThat(func(d Drive) bool { return d.InMaintenance })
	if len(announced) == 0 {
		return false
	}
	now, then := Loss{Drives: announced}, Loss{Drives: slices.Concat(announced, gone)}
	after := *c.Uploads
	after.Groups, after.Steering = groups, layout.Steering{}
	return !c.MayHarm(now) && c.MayHarm(then) ||
		uploadError(c.Uploads, now.Drives) == nil && uploadError(&after, then.Drives) != nil ||
		!newPartsNeed(c.Uploads, now) && newPartsNeed(&after, then)
}
