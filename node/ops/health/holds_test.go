package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func TestEveryPauseHoldAndMaintenanceSaysHowToEndIt(t *testing.T) {
	for want, hold := range map[string]func(*scene){
		"repair resume":             func(s *scene) { s.RepairPaused = true },
		"scheme resume":             func(s *scene) { s.SchemePaused = true },
		"gc resume":                 func(s *scene) { s.node.GCPausedUntil = time.Unix(1, 0) },
		"upgrade --release":         func(s *scene) { s.node.HoldsUpgrade = true },
		"registry release":          func(s *scene) { s.node.RestoreHold = true },
		"node maintenance n3 --end": func(s *scene) { s.node.MaintenanceUntil = time.Unix(1, 0) },
		"migrate start --bucket photos": func(s *scene) {
			s.Migrations = []admin.OpenMigration{{Bucket: "photos", State: admin.MigrationPaused}}
		},
	} {
		s := newScene()
		hold(s)
		s.assess()
		var ends []string
		for _, r := range s.Reasons {
			for _, command := range r.Ends {
				ends = append(ends, strings.Join(command, " "))
			}
		}
		if s.Health != admin.HealthOK || !slices.Equal(ends, []string{"partctl " + want}) || !strings.Contains(fmt.Sprint(s.Causes), want) {
			t.Errorf("health is %s with %q, want ok and %q; causes: %+v", s.Health, ends, want, s.Causes)
		}
	}
}

func TestTheHeadlineIsABareOKOnlyWithoutWarnings(t *testing.T) {
	for want, change := range map[string]func(*scene){
		"ok":                      func(s *scene) { s.node.HoldsUpgrade = true },
		"ok, but needs attention": func(s *scene) { s.BackupSchedule = &admin.BackupSchedule{Failure: "no space"} },
		"degraded":                (*scene).missing,
	} {
		s := newScene()
		change(s)
		if s.assess(); Headline(&s.Status) != want || NeedsAttention(&s.Status) == (want == "ok") {
			t.Errorf("%q, want %q", Headline(&s.Status), want)
		}
	}
}

func TestAnUnsafeMaintenanceIsAWarning(t *testing.T) {
	s := newScene()
	s.node.MaintenanceUntil, s.UnsafeMaintenance = time.Unix(1, 0), []string{"the registry needs 2 voters"}
	s.assess()
	if len(s.Reasons) != 1 || s.Reasons[0].Severity != admin.SeverityWarning || !strings.Contains(s.Reasons[0].Message, "2 voters") {
		t.Errorf("%+v", s.Reasons)
	}
}

func TestARemovedNodeSaysOnlyThat(t *testing.T) {
	s := newScene()
	s.stopped(admin.Installation{})
	s.Leader, s.Removed, s.LongOffline, s.Voters, s.DataDir = nil, true, true, []admin.NodeRef{s.node.Ref()}, "/data"
	s.assess()
	if len(s.Causes) != 1 || s.Causes[0].Code != admin.ReasonRemoved || strings.Contains(fmt.Sprint(s.Causes, s.Reasons), "recover") {
		t.Errorf("%+v", s.Causes)
	}
}

func TestHealthAdvisesNoRefusedChangeOfVoters(t *testing.T) {
	for _, needed := range []bool{false, true} {
		s := newScene()
		s.Slow, s.Absentees, s.LongOffline = []admin.NodeRef{s.node.Ref()}, []admin.NodeRef{{Name: "n9"}}, true
		if needed {
			s.Needed = slices.Concat(s.Slow, s.Absentees)
		}
		s.assess()
		advice := fmt.Sprint(s.Reasons[0].LastResort, s.Reasons[1].Commands)
		if strings.Contains(advice, "member remove n9") == needed || strings.Contains(advice, "node demote n3") == needed {
			t.Errorf("the members are needed: %t; advice: %s", needed, advice)
		}
	}
}

func TestAStalledMoveSaysWhy(t *testing.T) {
	stalled := func(s *scene) { s.Rebuilds = []admin.Rebuild{{Stalled: true}} }
	for want, change := range map[string]func(*scene){
		"partctl repair resume":             func(s *scene) { s.RepairPaused, s.Work = true, []admin.Work{{Paused: true}} },
		"partctl node maintenance n3 --end": (*scene).movingToMaintenance,
		"n3 is down":                        func(s *scene) { stalled(s); s.stopped(admin.Installation{}) },
		"lack free space":                   func(s *scene) { s.Work = []admin.Work{{Waiting: 1}} },
	} {
		s := newScene()
		change(s)
		if s.assess(); !strings.Contains(fmt.Sprint(WhyStalled(&s.Status)), want) {
			t.Errorf("%q, want %q", WhyStalled(&s.Status), want)
		}
	}
}

func TestARestartDoesNotWaitForTheChunksOfALostObject(t *testing.T) {
	for missing, waits := range map[int]bool{1: false, 2: true} {
		s := newScene()
		s.node.Heal, s.drive.MissingChunks = &admin.Heal{Left: 1, LostParts: 1}, missing
		if s.assess(); len(UntilRestartable(&s.Status, s.Evidence.Nodes)) > 0 != waits {
			t.Errorf("with %d missing chunks, it waits for %q", missing, UntilRestartable(&s.Status, s.Evidence.Nodes))
		}
	}
}

func TestAFailedDriveNeedsAttentionAfterItsRebuild(t *testing.T) {
	s := newScene()
	s.missing()
	s.Groups.WithoutMargin, s.drive.Slots, s.drive.Duty = 0, 0, "out"
	if s.assess(); Headline(&s.Status) != "ok, but needs attention" || !s.NeedsAttention {
		t.Errorf("%q above %+v", Headline(&s.Status), s.Causes)
	}
}

func TestARestartDoesNotWaitForARebuildThatOnlyLostObjectsHoldUp(t *testing.T) {
	for name, change := range map[string]func(*scene){
		"":                      func(*scene) {},
		"a rebuild that runs":   func(s *scene) { s.Rebuilds[0].Stalled = false },
		"another chunk to heal": func(s *scene) { s.Evidence.Nodes[0].Heal.Left++ },
		"another offline drive": func(s *scene) { s.Evidence.Nodes[1].Stores[0].State = admin.StoreDown },
	} {
		s := newScene()
		s.replaced()
		s.Groups.Unreadable, s.Rebuilds[0].Stalled, s.drive.Slots, s.drive.Leaving = 2, true, 0, 6
		s.Evidence.Nodes[0].Heal, s.Evidence.Nodes[0].Stores[0].Lost.Total = &admin.Heal{Left: 1, LostParts: 1}, 1
		change(s)
		s.assess()
		if waits := UntilRestartable(&s.Status, s.Evidence.Nodes); len(waits) > 0 != (name != "") {
			t.Errorf("with %q, it waits for %q", name, waits)
		}
	}
}
