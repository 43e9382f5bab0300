package health

import (
	"slices"

	"github.com/partstore/partstore/node/admin"
)

// unrelatedToRestart are the findings that a restart does not make worse, and that waiting would not end. Settings differ
// in the middle of any restart that changes one.
var unrelatedToRestart = []string{
	admin.ReasonCertificateExpires, admin.ReasonDrivesFull, admin.ReasonDriveSlow, admin.ReasonObjectsLost, admin.ReasonNarrowed,
	admin.ReasonFeedBlocked, admin.ReasonFeedLost, admin.ReasonReplicaDiverged, admin.ReasonSettingsDiffer,
}

// UntilRestartable describes the findings that must end before a rolling restart takes the next node.
func UntilRestartable(s *admin.Status, nodes []admin.Node) (waits []string) {
	if s.Health == admin.HealthOK {
		return nil
	}
	ignored := slices.Concat(unrelatedToRestart, leftByLostParts(s, nodes))
	for _, f := range findings {
		if f.health == admin.HealthOK {
			ignored = append(ignored, f.code)
		}
	}
	for _, r := range s.Reasons {
		if !slices.Contains(ignored, r.Code) {
			waits = append(waits, r.Code+": "+r.Message)
		}
	}
	return waits
}

// leftByLostParts returns the findings that only lost parts keep from ending. A slot with such a part never finishes its move.
// Each stop is still judged.
func leftByLostParts(s *admin.Status, nodes []admin.Node) []string {
	if len(s.Upkeep.PartsLost) == 0 || slices.ContainsFunc(nodes, mayHeal) {
		return nil
	}
	codes := []string{admin.ReasonDriveIncomplete}
	if len(s.Rebuilds) == 0 || slices.ContainsFunc(s.Rebuilds, func(r admin.Rebuild) bool { return !isStalledByFault(r) }) {
		return codes
	}
	for _, d := range admin.DriveFacts(nodes, nil) {
		if !d.Dead && (d.Offline || d.Fenced || d.Unproven) {
			return codes
		}
	}
	return slices.Concat(codes, outageCodes, []string{admin.ReasonMoving, admin.ReasonStoreDown})
}

// mayHeal reports whether a node lacks chunks that it may still heal. One with lost parts keeps lacking what its last pass left.
func mayHeal(n admin.Node) bool {
	missing := 0
	for _, s := range n.Stores {
		if s.LacksChunks() {
			missing += s.MissingChunks
		}
	}
	return missing > 0 && (n.Heal == nil || n.Heal.LostParts == 0 || missing > n.Heal.Left)
}
