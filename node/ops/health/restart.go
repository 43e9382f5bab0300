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
	for _, r := range s.Reasons {
		harmless := slices.Contains(unrelatedToRestart, r.Code) ||
			r.Code == admin.ReasonDriveIncomplete && len(s.Upkeep.PartsLost) > 0 && !slices.ContainsFunc(nodes, mayHeal)
		for _, f := range findings {
			harmless = harmless || f.code == r.Code && f.health == admin.HealthOK
		}
		if !harmless {
			waits = append(waits, r.Code+": "+r.Message)
		}
	}
	return waits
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
