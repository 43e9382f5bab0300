package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// maxFullNamed is how many full drives are named, and how many of their nodes are asked for another drive.
const maxFullNamed = 6

// fullDrives describes all full drives together, if there are any.
func (s causeSearch) fullDrives() []admin.Cause {
	var drives, nodes []string
	for _, n := range s.Evidence.Nodes {
		for _, drive := range n.Stores {
			if d := (nodeDrive{drive, n}); d.Full && !d.Retired() && !d.givenUp() {
				drives = append(drives, d.title())
				nodes = append(nodes, n.Name)
			}
		}
	}
	if len(drives) == 0 {
		return nil
	}
	slices.Sort(drives)
	c := admin.Cause{Summary: drives[0] + " is full", Findings: []string{admin.ReasonDrivesFull, admin.ReasonDrivesFilling}, Steps: s.makeSpace(slices.Compact(nodes))}
	if len(drives) > 1 {
		c.Summary = fmt.Sprintf("%d drives are full", len(drives))
		c.Detail = strings.Join(drives[:min(len(drives), maxFullNamed)], ", ") + when(len(drives) > maxFullNamed, " and others")
	}
	c.Detail = joinClauses(c.Detail, largestUse(s.Status))
	return []admin.Cause{c}
}

// makeSpace advises on the full drives of the given nodes.
func (s causeSearch) makeSpace(nodes []string) (steps []admin.Remedy) {
	steps = freeSpace(s.Status)
	if s.Freeing.Bytes > 0 && s.Freeing.Enough {
		return steps
	}
	steps = append(steps, admin.Remedy{Text: "delete objects, or any other files that take space on the same file system"})
	if movesFreeSpace(s.Status) {
		const wait = "or wait: data has begun to move to emptier drives, and its old copies are freed after gc_grace"
		return append(steps, admin.Remedy{Text: wait + when(s.Evidence.GCGrace != "", " ("+s.Evidence.GCGrace+")")})
	}
	if s.in.Container {
		return append(steps, admin.Remedy{Text: "or enlarge the volumes, which needs no restart"}, howToAddNode(s.in, "or "))
	}
	why := "or "
	for _, node := range nodes[:min(len(nodes), maxFullNamed)] {
		steps = append(steps, s.addDrive(why, node, s.newPath()))
		why = "and "
	}
	return append(steps, howToAddNode(s.in, "or "))
}

// movesFreeSpace reports whether a drive with plenty of space is taking data from others, as it does after it was
// added. Asking for yet another drive would be premature.
func movesFreeSpace(s *admin.Status) bool {
	receives := func(d admin.Store) bool {
		planned := slices.ContainsFunc(s.Rebuilds, func(r admin.Rebuild) bool { return r.Store == d.ID && !r.Restores && !r.Stalled })
		return (planned || s.Evidence.Received[d.ID]) && !d.Full && d.PercentTaken() < 80
	}
	return slices.ContainsFunc(s.Evidence.Nodes, func(n admin.Node) bool { return slices.ContainsFunc(n.Stores, receives) })
}
