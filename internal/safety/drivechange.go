package safety

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// DriveChange drains a drive, or marks it out or dead. It needs the facts about drives and groups.
type DriveChange struct {
	Drive   layout.DriveID
	Besides []layout.DriveID // other drives that go at the same time
	To      Duty
	// Needed says that the drive has slots, or chunks that are moving away, and is not marked dead yet.
	Needed bool
	Scheme layout.Scheme // for new parts

	// The remaining fields say how the controller would reassign the slots of all these drives.
	Takers       int      // drives that can receive slots
	Homeless     int      // slots for which no drive has space
	Narrow       int      // slots that would stay, because moving them would lower their group's fault tolerance
	UnknownSpace []string // nodes whose free space counts as zero, because they did not report it
}

func (x DriveChange) judge(c Cluster) Verdict {
	drive, drains := c.Drive(x.Drive), x.To == Draining
	gone := append([]layout.DriveID{x.Drive}, x.Besides...)
	offline := slices.DeleteFunc(slices.Clone(gone), func(id layout.DriveID) bool { return !c.Drive(id).Offline })
	loss := Loss{Drives: gone, Permanent: true}
	if drains && drive.Offline {
		loss.Drives = offline // the others serve until their data has moved
	}
	data := Read(loss).judge(c)
	v := Verdict{Outlook: data.Outlook}
	switch copied := drains && !drive.Offline; {
	case data.Answer == SearchFirst:
		return data
	case x.To == InService || !x.Needed: // nothing is given up
		return v
	case data.Answer == Unsafe && !copied:
		data.Reasons = []string{x.adviseOnLoss(data, drive)}
		return data
	case !drains && len(offline) == len(gone): // no fault tolerance is lost
		return v
	case x.Homeless+x.Narrow > 0:
		return x.refuseForSpace(v, c)
	case drains:
		return v
	}
	if v = c.judgeRedundancy(v, loss); v.Answer == Safe && c.breaksStop(c.Groups, gone) {
		return v.refuse(AllowDataLoss, "without this drive, requests would fail while the nodes in maintenance are stopped: %s; "+
			"drain it instead, or end the maintenance first", c.inMaintenance(nil))
	}
	return v
}

// adviseOnLoss adds what the operator can do to the problem of giving up a drive.
func (x DriveChange) adviseOnLoss(data Verdict, d Drive) string {
	switch {
	case data.Unchecked:
		return data.Problem()
	case x.Scheme == layout.SingleCopy:
		return "scheme 1+0 keeps no other copy, so the objects on this drive would be lost; if the drive works, drain it instead"
	case d.Offline:
		return "without this drive, " + data.Problem() + "; bring a drive back first, if you can"
	}
	return "without this drive, " + data.Problem() + "; drain it instead"
}

// refuseForSpace says why some slots have nowhere to go.
func (x DriveChange) refuseForSpace(v Verdict, c Cluster) Verdict {
	width := widest(c.Groups)
	if x.Takers < width {
		v = v.refuse(AllowDataLoss, "a placement group needs %d drives, and %d would be left", width, x.Takers)
	}
	switch {
	case x.Takers < width && x.Takers < x.Scheme.Total():
		return v
	case x.Takers < width && c.Drive(x.Drive).Offline: // its garbage is never freed
		return v.refuse(AllowDataLoss, `the group uses a previous scheme and waits for this drive, so mark it dead with "partctl drive replace"`)
	case x.Takers < width:
		return v.refuse(AllowDataLoss, "the group uses a previous scheme and is retired once it is empty and gc_grace has passed")
	case x.Narrow > 0:
		v = v.refuse(AllowDataLoss, "%d placement groups would lose fault tolerance: "+
			"the remaining drives are on too few disks or nodes, or in too few zones", x.Narrow)
	default:
		v = v.refuse(AllowDataLoss, "no drive has enough free space for %d of the slots; "+
			"a drive that is fenced, or already in a slot's placement group, cannot take it", x.Homeless)
	}
	return v.withUnknownSpace(x.UnknownSpace)
}

// withUnknownSpace adds a hint to a refusal that a lack of free space can cause.
func (v Verdict) withUnknownSpace(nodes []string) Verdict {
	if v.Answer == Safe || len(nodes) == 0 {
		return v
	}
	return v.refuse(v.Override, "the free space of %s is unknown and counts as zero, so try again", strings.Join(nodes, ", "))
}

// judgeRedundancy refuses a loss unless all that is on its drives survives another failure without them (safety rule 9).
func (c Cluster) judgeRedundancy(v Verdict, loss Loss) Verdict {
	online := c.leastSpare(c.viewOf(loss, func(Drive) bool { return true }), loss.affects)
	switch {
	case online.groups < 1:
		return v.refuse(AllowDataLoss, "a placement group would have no redundancy until it is rebuilt")
	case online.parts < 1:
		return v.refuse(AllowDataLoss, "some parts would have no redundancy until they are rebuilt, "+
			"because some of their chunks are not healed yet")
	case c.leastSpare(c.Proven(loss), loss.affects).least() < 1:
		v.Unchecked = true
		return v.refuse(AllowDataLoss, NotChecked+"some parts may be left without redundancy, "+
			`because other drives may lack chunks; see "partctl health"`)
	}
	return v
}

// widest returns the most drives that a group has.
func widest(groups []layout.Group) (drives int) {
	for _, g := range groups {
		drives = max(drives, len(slices.DeleteFunc(slices.Clone(g.Slots), layout.DriveID.IsZero)))
	}
	return drives
}
