package health

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestTheAgeOfTheLastBackup(t *testing.T) {
	aged := func(seconds float64) *admin.LastBackup {
		return &admin.LastBackup{Number: 3, Dir: "/backup", AgeSeconds: seconds}
	}
	for want, backup := range map[string]*admin.LastBackup{
		"": nil,
		"none recorded; this cluster has never reported a backup of its objects": {},
		"less than a minute ago (backup 3 in /backup)":                           aged(-5),
		"119 minutes ago (backup 3 in /backup)":                                  aged(7199),
		"47 hours ago (backup 3 in /backup)":                                     aged(47.9 * 3600),
		"400 days ago (backup 3 in /backup)":                                     aged(400 * 86400),
		"age unknown, because its date is in the future (backup 3 in /backup)":   aged(-86400),
	} {
		if got := backup.Describe(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnUnfinishedRestoreIsNeitherFormingNorReadable(t *testing.T) {
	for _, groups := range []int{0, 8} {
		s := admin.Status{Leader: &admin.NodeRef{}, Survives: "node", Groups: admin.GroupCounts{Total: groups, Whole: groups}, AwaitingData: &admin.AwaitingData{Parts: 2}}
		s.Tolerance = &admin.Tolerance{}
		s.Upkeep.RestoreHolds = admin.Lapses{{}}
		Assess(&s)
		if s.Health != admin.HealthUnavailable || s.Reasons[0].Code != admin.ReasonRestoreUnfinished || hasReason(&s, admin.ReasonNoGroups) {
			t.Errorf("%d groups: health %s with %v", groups, s.Health, s.Reasons)
		}
		for _, text := range []string{clusterSummary(&s), FaultTolerance(&s)} {
			if !strings.Contains(text, "only in the backup") {
				t.Errorf("%d groups: %q does not say that data is missing", groups, text)
			}
		}
	}
}
