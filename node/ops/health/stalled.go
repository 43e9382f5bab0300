package health

import (
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// WhyStalled says what keeps data from moving or being rebuilt, and how to end that.
func WhyStalled(s *admin.Status) (reasons []string) {
	if !slices.ContainsFunc(s.Work, func(w admin.Work) bool { return w.Paused || w.Stalled || w.Waiting > 0 }) && !hasStalledDrive(s) {
		return nil
	}
	if s.RepairPaused {
		reasons = append(reasons, `healing is paused, so run "partctl repair resume"`)
	}
	for _, n := range s.Upkeep.Maintenance {
		if slices.ContainsFunc(s.Rebuilds, func(r admin.Rebuild) bool { return r.AwaitsMaintenance && r.Node.ID == n.ID }) {
			reasons = append(reasons, fmt.Sprintf("%s takes no data until its maintenance ends, so when the work is done, run %q",
				n.Name, terminal.Command(endMaintenanceOf(n.Name))))
		}
	}
	waiting := slices.ContainsFunc(s.Work, func(w admin.Work) bool { return w.Waiting > 0 })
	if waiting || slices.ContainsFunc(s.Rebuilds, isStalledByFault) {
		reasons = append(reasons, obstacles(s, waiting)...)
	}
	return reasons
}

func hasStalledDrive(s *admin.Status) bool {
	return slices.ContainsFunc(s.Rebuilds, func(r admin.Rebuild) bool { return r.Stalled })
}

// obstacles names the faults that can stall a move.
func obstacles(s *admin.Status, waiting bool) []string {
	var found []string
	for _, c := range s.Causes {
		if c.Severity != admin.SeverityInfo && (len(c.Drives) > 0 || !c.Node.ID.IsZero() || slices.Contains(c.Findings, admin.ReasonDrivesFull)) {
			found = append(found, c.Summary)
		}
	}
	switch {
	case s.Leader == nil:
		found = append(found, "the registry has no leader")
	case len(found) == 0 && waiting:
		found = append(found, "the other drives lack free space, or taking the data would lower the fault tolerance")
	}
	return append(found, `see "partctl health"`)
}
