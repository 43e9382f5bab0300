package health

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// rebuildCause describes the data that is being rebuilt or moved, if there is any. It takes the findings that the
// faults do not explain, such as those of a drive that has been replaced.
func (s causeSearch) rebuildCause(faults []admin.Cause) []admin.Cause {
	if len(s.Rebuilds) == 0 && s.Groups.Moving == 0 && (s.Stores.Waiting == 0 || len(s.Evidence.Stuck) > 0) {
		return nil
	}
	codes := []string{admin.ReasonWaiting, admin.ReasonStoreDown, admin.ReasonStoreFenced, admin.ReasonDriveHung, admin.ReasonDriveSlow, admin.ReasonDrivesFull}
	c := admin.Cause{Summary: s.describeRebuild(), Findings: unexplained(faults, slices.Concat(codes, outageCodes))}
	c.Findings = append(c.Findings, admin.ReasonMoving)
	if s.Nodes.Down+s.Nodes.Retired == 0 || s.Nodes.Up >= s.Quorum().Size() { // the moves may restore the spread
		c.Findings = append(c.Findings, unexplained(faults, []string{admin.ReasonNarrowed})...)
	}
	switch {
	case s.RepairPaused:
		c.Steps = []admin.Remedy{resumeRepair()}
	case s.Leader == nil || isUnreadable(s.Status) || slices.ContainsFunc(s.Rebuilds, isStalledByFault):
		c.Steps = []admin.Remedy{{Text: "it cannot finish now; fix any other fault first, and see what holds it up", Commands: commands("partctl", "repair", "status")}}
	case slices.ContainsFunc(s.Rebuilds, func(r admin.Rebuild) bool { return r.AwaitsMaintenance }):
		c.Steps = []admin.Remedy{s.endAwaitedMaintenance()}
	case len(s.Evidence.Stuck)+len(s.Upkeep.PartsLost)+len(s.Unhealed) == 0 && !slices.ContainsFunc(faults, s.needsOperator):
		c.Summary += ". Nothing to do."
	}
	return []admin.Cause{c}
}

func (s causeSearch) endAwaitedMaintenance() admin.Remedy {
	step := admin.Remedy{Text: "this move waits for a node in maintenance; end the maintenance when the work is done"}
	for _, n := range s.Evidence.Nodes {
		if slices.ContainsFunc(s.Rebuilds, func(r admin.Rebuild) bool { return r.AwaitsMaintenance && r.Node.ID == n.ID }) {
			step.Commands = append(step.Commands, endMaintenanceOf(n.Name))
		}
	}
	return step
}

func isStalledByFault(r admin.Rebuild) bool {
	return r.Stalled && !r.AwaitsMaintenance
}

func resumeRepair() admin.Remedy {
	return admin.Remedy{Text: "repair is paused, so resume it", Commands: commands("partctl", "repair", "resume")}
}

func (s causeSearch) needsOperator(c admin.Cause) bool {
	return len(c.Steps)+len(c.IfLost) > 0 && slices.ContainsFunc(c.Findings, s.has)
}

func (s causeSearch) describeRebuild() string {
	if len(s.Rebuilds) == 0 {
		return "Moving data between drives"
	}
	restores := slices.ContainsFunc(s.Rebuilds, func(r admin.Rebuild) bool { return r.Restores })
	if len(s.Rebuilds) > 1 && len(s.Work) > 0 {
		return cmp.Or(when(restores, "Rebuilding onto "), "Moving data to ") + words.Count(len(s.Rebuilds), "drive") + ": " + s.Work[0].Progress()
	}
	only := s.Rebuilds[0]
	drive := only.Node.Name + ":" + cmp.Or(only.Dir, only.Store.String())
	return cmp.Or(when(restores, "Rebuilding "), "Moving data to ") + drive + ": " + only.Progress()
}
