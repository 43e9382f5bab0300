package admin

import (
	"fmt"
	"slices"
	"strings"
)

// maxFullNamed is how many full drives are named, and how many of their nodes are asked for another drive.
const maxFullNamed = 6

// fullDrives describes all full drives together, if there are any.
func (s causeSearch) fullDrives() []Cause {
	var drives, nodes []string
	for _, n := range s.evidence.Nodes {
		for _, store := range n.Stores {
			if d := (nodeDrive{store, n}); d.Full && !d.Retired() && !d.givenUp() {
				drives = append(drives, d.title())
				nodes = append(nodes, n.Name)
			}
		}
	}
	if len(drives) == 0 {
		return nil
	}
	slices.Sort(drives)
	c := Cause{Summary: drives[0] + " is full", Findings: []string{ReasonDrivesFull, ReasonDrivesFilling}, Steps: s.makeSpace(slices.Compact(nodes))}
	if len(drives) > 1 {
		c.Summary = fmt.Sprintf("%d drives are full", len(drives))
		c.Detail = strings.Join(drives[:min(len(drives), maxFullNamed)], ", ") + when(len(drives) > maxFullNamed, " and others")
	}
	c.Detail = joinClauses(c.Detail, s.largestUse())
	return []Cause{c}
}

// makeSpace advises on the full drives of the given nodes.
func (s causeSearch) makeSpace(nodes []string) (steps []Remedy) {
	steps = s.freeSpace()
	if s.Freeing.Bytes > 0 && s.Freeing.Enough {
		return steps
	}
	steps = append(steps, Remedy{Text: "delete objects, or any other files that take space on the same file system"})
	if s.movesFreeSpace() {
		const wait = "or wait: data has begun to move to emptier drives, and its old copies are freed after gc_grace"
		return append(steps, Remedy{Text: wait + when(s.evidence.GCGrace != "", " ("+s.evidence.GCGrace+")")})
	}
	if s.in.Container {
		return append(steps, Remedy{Text: "or enlarge the volumes, which needs no restart"}, s.in.addNode("or "))
	}
	why := "or "
	for _, node := range nodes[:min(len(nodes), maxFullNamed)] {
		steps = append(steps, s.addDrive(why, node, s.newPath()))
		why = "and "
	}
	return append(steps, s.in.addNode("or "))
}

// movesFreeSpace reports whether a drive with plenty of space is taking data from others, as it does after it was
// added. Asking for yet another drive would be premature.
func (s *Status) movesFreeSpace() bool {
	receives := func(d Store) bool {
		planned := slices.ContainsFunc(s.Rebuilds, func(r Rebuild) bool { return r.Store == d.ID && !r.Restores && !r.Stalled })
		return (planned || s.evidence.Received[d.ID]) && !d.Full && d.percentTaken() < 80
	}
	return slices.ContainsFunc(s.evidence.Nodes, func(n Node) bool { return slices.ContainsFunc(n.Stores, receives) })
}
