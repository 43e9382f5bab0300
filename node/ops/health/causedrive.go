package health

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

const noTarget = "; no other drive can take its data"

var replaceDataDisk = admin.Remedy{Text: "if the disk has failed, " + swapDisk}

const swapDisk = `swap it and run partd replace-drive on that machine; see "Replace a drive" in docs/guides/drives.md`

func checkDisk(node, then string) admin.Remedy {
	return admin.Remedy{Text: "check the disk, its cable and the kernel log (dmesg) on the machine of " + node + then}
}

// nodeDrive is a drive of a node that responds.
type nodeDrive struct {
	admin.Store
	node admin.Node
}

func (d nodeDrive) title() string { return d.node.Name + ": " + cmp.Or(d.Dir, "drive "+d.ID.String()) }

// argument names the drive in a command.
func (d nodeDrive) argument() string {
	if d.superseded() || d.node.NameShared || d.Duty == "dead" || !filepath.IsAbs(d.Dir) {
		return d.ID.String()
	}
	return d.node.Name + ":" + d.Dir
}

// superseded reports whether the drive no longer has a path of its own.
func (d nodeDrive) superseded() bool {
	return d.Dir == "" || slices.ContainsFunc(d.node.Stores, func(other admin.Store) bool {
		return other.ID != d.ID && other.Dir == d.Dir && other.State != admin.StoreDown
	})
}

func (d nodeDrive) inDataDir() bool {
	return d.node.DataDir != "" && filepath.Dir(d.Dir) == filepath.Clean(d.node.DataDir)
}

func (d nodeDrive) needed() bool { return d.Slots+d.Leaving > 0 }

// givenUp reports whether an operator has already replaced the drive, or marked it dead.
func (d nodeDrive) givenUp() bool {
	return d.Duty == "dead" || d.Retiring
}

// codes returns the findings that a faulty drive contributes to.
func (s causeSearch) codes(d nodeDrive) (codes []string) {
	add := func(is bool, more ...string) {
		if is {
			codes = append(codes, more...)
		}
	}
	add(d.Hung, admin.ReasonDriveHung)
	if !d.Retired() {
		add(d.State == admin.StoreFenced, admin.ReasonStoreFenced)
		add(d.State == admin.StoreDown, admin.ReasonStoreDown)
		add(d.Unread.Count > 0, admin.ReasonDriveUnreadable, admin.ReasonDriveIncomplete)
		add(d.SlowLatencySeconds > 0, admin.ReasonDriveSlow)
	}
	if failed := d.State != admin.StoreUp || d.FaultKind != ""; failed {
		add(slices.Contains(lapsesNodes(s.Upkeep.DrivesIncomplete), d.node.Ref()), admin.ReasonDriveIncomplete, admin.ReasonChunksMissing)
		add(d.AwaitsCheck(), admin.ReasonDriveUnchecked)
		add(!d.Retired() && s.Quorum().Single() && s.Voters[0].ID == d.node.ID, admin.ReasonOneDrive) // it may have had the mirror
	}
	add(d.needed() && (d.State != admin.StoreUp || d.Duty == "out" || d.Duty == "dead"), outageCodes...)
	return codes
}

// driveCauses describes the faulty drives of a node.
func (s causeSearch) driveCauses(n admin.Node) (causes []admin.Cause) {
	if !reportsDrives(n) {
		return nil
	}
	for _, drive := range n.Stores {
		d := nodeDrive{drive, n}
		c := s.describeDrive(d)
		if c.Summary == "" {
			continue
		}
		c.Summary = d.title() + " " + c.Summary
		c.Drives = append(c.Drives, d.ID)
		c.Findings = s.codes(d)
		if d.Serial != "" {
			c.Detail = strings.TrimSpace("disk "+d.Model) + ", serial number " + d.Serial + when(c.Detail != "", ": "+c.Detail)
		}
		switch {
		case d.Unfence.Running():
		case d.Retired():
			c.Summary += "; the other drives have all its data"
			c.Findings = append(c.Findings, admin.ReasonNarrowed)
		case s.Evidence.Stuck[d.ID]:
			c.Summary += noTarget
			c.Severity = admin.SeverityWarning
			c.Findings = append(c.Findings, admin.ReasonWaiting)
			c.Steps = append(c.Steps, keepPredecessor(d)...)
		}
		causes = append(causes, c)
	}
	for _, r := range n.Refused {
		causes = append(causes, admin.Cause{
			Summary:  n.Name + ": " + r.Dir + " is not used as a drive",
			Detail:   r.Fault,
			Findings: []string{admin.ReasonStoreDown},
			Steps:    []admin.Remedy{{Text: "correct that, or remove the directory from store_dirs and restart " + n.Name}},
		})
	}
	return causes
}

// describeDrive returns the drive's fault, without its name, and the advice. The summary is empty if there is no
// fault, or if the rebuild is all that is left of it.
func (s causeSearch) describeDrive(d nodeDrive) admin.Cause {
	switch {
	case d.inDataDir() && d.node.Fault != "": // see nodeCause
	case d.Unfence.Running():
		c := admin.Cause{Summary: "is returning to service: " + d.Unfence.Progress(), Risk: s.fenceRisk()}
		if s.RepairPaused {
			c.Steps = []admin.Remedy{resumeRepair()}
		}
		return c
	case d.Duty == "dead" && d.needed() && isUnreadable(s.Status):
		undo := admin.Remedy{Text: "if you still have it, mount it again, and run partctl drive in " + d.argument()}
		return admin.Cause{Summary: "is marked dead, but may have the only copy of some data", Steps: append([]admin.Remedy{undo}, s.whileUnreadable()...)}
	case d.givenUp() && (d.Duty == "dead" || d.State != admin.StoreDown || !isUnreadable(s.Status)):
		return s.stuckDrive(d)
	case d.Sandbox != nil:
		return confinedDrive(d)
	case d.Hung:
		return s.ailingDrive(d, "is not responding")
	case d.State == admin.StoreFenced || d.FaultKind == admin.FaultFenced || d.FaultKind == admin.FaultReadOnly:
		return s.fencedDrive(d)
	case d.MissingSeconds > 0 || d.State == admin.StoreDown && (d.Fault != "" || d.Dir == ""):
		return s.absentDrive(d)
	case d.Unread.Count > 0 && !d.Retired():
		return s.unreadDrive(d)
	case d.SlowLatencySeconds > 0 && !d.Retired():
		return s.ailingDrive(d, fmt.Sprintf("is slow, at %.0f ms per operation", 1000*d.SlowLatencySeconds))
	default:
		return s.stuckDrive(d)
	}
	return admin.Cause{}
}

// stuckDrive describes a drive that an operator is removing, if its data has nowhere to go.
func (s causeSearch) stuckDrive(d nodeDrive) admin.Cause {
	if !s.Evidence.Stuck[d.ID] {
		return admin.Cause{}
	}
	c := admin.Cause{Summary: "is " + when(d.Duty != "draining", "marked ") + d.Duty}
	for _, n := range s.Evidence.Nodes {
		if !n.Alive && !n.MaintenanceUntil.IsZero() && slices.ContainsFunc(n.Stores, func(o admin.Store) bool { return o.Duty == "in" }) {
			c.Steps = append(c.Steps, admin.Remedy{
				Text:     n.Name + " is down for maintenance and may be able to take the data; when it runs again, end the maintenance",
				Commands: [][]string{endMaintenanceOf(n.Name)},
			})
		}
	}
	if d.State == admin.StoreUp && d.Duty != "dead" {
		keep := admin.Remedy{Text: "to keep the drive, return it to service", Commands: commands("partctl", "drive", "in", d.argument())}
		c.Steps = append(c.Steps, keep)
	}
	c.Steps = append(c.Steps, s.addDrive("to make space for its data, ", d.node.Name, s.replacementPath(d)), howToAddNode(s.in, "or "))
	return c
}

// keepPredecessor offers to cancel a replacement whose new drive has failed, if the old one still works.
func keepPredecessor(d nodeDrive) []admin.Remedy {
	for _, old := range d.node.Stores {
		if old.ID == d.Replaces && old.Retiring && old.State == admin.StoreUp && d.State != admin.StoreUp {
			return []admin.Remedy{{
				Text:     "or keep the drive that it was to replace, which still works",
				Commands: commands("partctl", "drive", "in", nodeDrive{old, d.node}.argument()),
			}}
		}
	}
	return nil
}

// ailingDrive describes a drive that is hung or slow.
func (s causeSearch) ailingDrive(d nodeDrive, summary string) admin.Cause {
	check := checkDisk(d.node.Name, "; the drive returns to normal use when it recovers")
	return admin.Cause{Summary: summary, Steps: append([]admin.Remedy{check}, s.replace("if it does not recover, ", d)...)}
}

// fenceRisk replaces the risk of the findings, which count a fenced drive as lost, if nothing worse is at stake.
func (s causeSearch) fenceRisk() string {
	tolerant := s.Tolerance != nil && s.Tolerance.Drives > 0 && s.Health != admin.HealthUnavailable
	return when(tolerant, "the drive can still be read, but it may fail completely, and new data is stored without it")
}

func (s causeSearch) fencedDrive(d nodeDrive) admin.Cause {
	c := admin.Cause{Summary: "is fenced after a write error", Detail: d.Fault, Risk: s.fenceRisk()}
	if d.FaultKind == admin.FaultReadOnly {
		c.Summary = "is fenced because its file system became read-only"
	}
	if d.Unfence.Failure != "" {
		c.Detail = "it failed again when it was returned to service: " + d.Unfence.Failure
		c.Steps = s.replace("", d)
		return c
	}
	retry := checkDisk(d.node.Name, "; if you have fixed the cause, verify the drive and return it to service")
	retry.Commands = commands("partctl", "drive", "in", d.argument())
	c.Steps = append([]admin.Remedy{retry}, s.replace("if the disk is failing, ", d)...)
	return c
}

// absentDrive describes a drive that its node cannot find or open.
func (s causeSearch) absentDrive(d nodeDrive) admin.Cause {
	c := admin.Cause{Summary: "is missing", Steps: []admin.Remedy{howToRemount(s.in, d.node.Name, cmp.Or(d.Dir, "its path"))}}
	missing := d.Fault == "" || d.FaultKind == admin.FaultMissing
	switch {
	case d.DirEmpty && !d.superseded():
		c.Summary = "is empty: its drive was replaced, erased or unmounted"
	case !missing:
		c.Summary = "cannot be opened" + when(d.FaultKind == admin.FaultIO, ", because its disk returns I/O errors")
		c.Detail = d.Fault
		c.Steps = []admin.Remedy{checkDisk(d.node.Name, "; the drive is opened automatically once the error is fixed")}
	}
	switch {
	case isUnreadable(s.Status) && d.needed():
		c.Steps = append(c.Steps, s.whileUnreadable()...)
		c.IfLost = []admin.Remedy{acceptLoss}
	case s.Leader == nil: // no command would be accepted
	case d.superseded():
		c.Summary = "was lost, and another drive has taken its place"
		c.Steps = []admin.Remedy{{Text: "mark the old drive dead", Commands: commands("partctl", "drive", "replace", d.argument())}}
	case d.inDataDir() && missing:
		c.Summary = "is missing from the data directory"
		c.Steps = []admin.Remedy{howToRecreateDataDrive(s.in, d.node.Name, d.node.DataDir), replaceDataDisk}
	case d.inDataDir():
		c.Steps = append(c.Steps, replaceDataDisk)
	case d.node.RestoreHold && missing && !d.needed() && !d.DirEmpty:
		c.Steps = append(c.Steps, admin.Remedy{
			Text:     "if it is lost, or was replaced after the backup, check that your objects are readable, and then mark it dead",
			Commands: commands("partctl", "drive", "replace", d.argument()),
		})
	case d.DirEmpty && filepath.IsAbs(d.Dir):
		c.Steps = []admin.Remedy{{
			Text:     "unless you can bring the old drive back, rebuild onto the empty one; this marks the old one dead" + howToRunOn(s.in, d),
			Commands: howToReplaceDrive(s.in, d, d.Dir),
		}}
	case d.Duty == "out" || !filepath.IsAbs(d.Dir):
		c.Steps = append(c.Steps, s.replace("if the disk has failed, ", d)...)
	default:
		swap := "if the disk has failed, " + howToSupply(s.in, d.node.Name, d.Dir) + "; health then shows the command that rebuilds it"
		c.Steps = append(c.Steps, admin.Remedy{Text: swap, EmptyDrive: d.Dir})
		c.IfLost = s.replace("if the disk has failed, ", d)
	}
	return c
}

// replace says how to replace a drive, unless that could lose data. `why` begins the sentence.
func (s causeSearch) replace(why string, d nodeDrive) []admin.Remedy {
	if d.State == admin.StoreDown && d.needed() && isUnreadable(s.Status) {
		return s.whileUnreadable()
	}
	dir := s.replacementPath(d)
	steps := []admin.Remedy{{
		Text:       why + howToSupply(s.in, d.node.Name, dir) + ", and replace the old one" + when(d.needed(), "; keep that"+when(d.State != admin.StoreDown, " mounted")+" until the rebuild ends"),
		EmptyDrive: dir,
		Commands:   howToReplaceDrive(s.in, d, dir),
	}}
	steps[0].Text += howToRunOn(s.in, d)
	if d.inDataDir() {
		steps = append(steps, admin.Remedy{Text: "that leaves the registry on the old disk; " + replaceDataDisk.Text})
	}
	return steps
}

// replacementPath returns where to mount the successor of a drive. A drive that is still open keeps its own path.
func (s causeSearch) replacementPath(d nodeDrive) string {
	if d.State != admin.StoreDown || d.Hung || d.inDataDir() || d.superseded() || !filepath.IsAbs(d.Dir) {
		return s.newPath()
	}
	return d.Dir
}
