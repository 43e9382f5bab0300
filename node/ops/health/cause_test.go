package health

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// scene is a cluster of four nodes with one drive each. The faults happen to n3.
type scene struct {
	admin.Status
	node  *admin.Node
	drive *admin.Store
}

func newScene() *scene {
	s := &scene{Status: admin.Status{Leader: &admin.NodeRef{}, Scheme: layout.Scheme{Data: 2, Parity: 1}, Groups: admin.GroupCounts{Total: 8}}}
	var nodes []admin.Node
	for i := range byte(4) {
		drive := admin.Store{ID: layout.DriveID{i + 1}, Dir: "/mnt/d", State: admin.StoreUp, Duty: "in", Slots: 6}
		nodes = append(nodes, admin.Node{ID: layout.NodeID{i + 1}, Name: fmt.Sprint("n", i+1), Alive: true, AppliedIndex: new(uint64), Stores: []admin.Store{drive}})
	}
	s.Evidence = admin.Evidence{Nodes: nodes, Stuck: map[layout.DriveID]bool{}, Received: map[layout.DriveID]bool{}}
	s.node = &s.Evidence.Nodes[2]
	s.drive = &s.node.Stores[0]
	return s
}

func (s *scene) assess() {
	for _, n := range s.Evidence.Nodes {
		s.Stores.Add(n.Stores)
		s.Upkeep.Add(n)
		if !n.Alive {
			s.Down = append(s.Down, n.Ref())
		}
		if d := n.Stores[0]; d.State == admin.StoreDown && d.Duty != "dead" {
			s.Lost = append(s.Lost, admin.LostStore{StoreRef: admin.StoreRef{ID: d.ID, Node: n.Ref()}, Needed: true})
		}
	}
	Assess(&s.Status)
}

func (s *scene) missing() {
	s.drive.State = admin.StoreDown
	s.drive.Fault, s.drive.FaultKind = chunkstore.ErrMissing.Error(), admin.FaultMissing
	s.Groups.WithoutMargin = 6
}

func (s *scene) replaced() {
	s.missing()
	s.drive.Duty = "dead"
	s.Groups.Moving = 2
	s.Rebuilds = []admin.Rebuild{{Node: s.node.Ref(), Dir: "/mnt/d", TotalBytes: 100, LeftBytes: 60, Restores: true}}
}

func (s *scene) unfencingWhilePaused() {
	s.drive.State = admin.StoreFenced
	s.drive.Unfence.Step = admin.UnfenceHealing
	s.RepairPaused = true
}

func (s *scene) movingToMaintenance() {
	s.node.MaintenanceUntil = time.Unix(1, 0)
	s.Rebuilds = []admin.Rebuild{{Node: s.node.Ref(), Dir: "/mnt/d", TotalBytes: 100, LeftBytes: 60, Stalled: true, AwaitsMaintenance: true}}
}

func (s *scene) stalledDuringMaintenance() {
	s.movingToMaintenance()
	s.Rebuilds[0].AwaitsMaintenance = false
	s.Groups.Moving = 1
}

func (s *scene) confined() {
	s.drive.State = admin.StoreFenced
	s.drive.Sandbox = &admin.Sandbox{Unit: "minio", Lines: []string{"ReadWritePaths=-/mnt/d"}}
}

func (s *scene) successorMissing() {
	s.missing()
	s.Evidence.Stuck[s.drive.ID] = true
	s.drive.Replaces = layout.DriveID{9}
	s.node.Stores = append(s.node.Stores, admin.Store{ID: s.drive.Replaces, Dir: "/mnt/old", State: admin.StoreUp, Duty: "draining", Retiring: true, Leaving: 6})
}

func (s *scene) stopped(in admin.Installation) {
	s.Evidence.Installation = in
	s.node.Alive = false
	s.node.Contact = admin.ContactStopped
	s.drive.State = admin.StoreDown
	s.Groups.WithoutMargin = 6
}

func (s *scene) backedUpAndUnreadable() {
	s.missing()
	s.Groups.Unreadable = 1
	s.LastBackup = &admin.LastBackup{Number: 1, Dir: "/backup"}
}

func (s *scene) deadNode() {
	s.backedUpAndUnreadable()
	s.stopped(admin.Installation{})
	s.drive.Duty = "dead"
}

func (s *scene) replacedAfterBackup() {
	s.missing()
	s.Groups.WithoutMargin, s.drive.Slots = 0, 0
	s.node.RestoreHold = true
}

func TestAdviceFitsTheState(t *testing.T) {
	unit, pod := admin.Installation{Unit: "partstore"}, admin.Installation{Container: true, Kubernetes: true}
	for name, tc := range map[string]struct {
		fault              func(*scene)
		cause, want, never string
	}{
		"missing":    {(*scene).missing, "n3: /mnt/d is missing", "mount it again", "start"},
		"empty":      {func(s *scene) { s.missing(); s.drive.DirEmpty = true }, "n3: /mnt/d is empty", "replace n3:/mnt/d --with /mnt/d", "start"},
		"needed":     {func(s *scene) { s.missing(); s.drive.DirEmpty = true; s.Groups.Unreadable = 1 }, "n3: /mnt/d is empty", "not erase", "drive replace"},
		"backed up":  {(*scene).backedUpAndUnreadable, "n3: /mnt/d is missing", "backup repair /backup", "drive replace"},
		"no backup":  {func(s *scene) { s.missing(); s.Groups.Unreadable = 1 }, "n3: /mnt/d is missing", "not erase", "backup repair"},
		"dead node":  {(*scene).deadNode, "n3 is down, and its drives are marked dead", "you have removed it", "drive replace"},
		"its backup": {(*scene).deadNode, "n3 is down", "backup repair /backup", "decommission"},
		"restored":   {(*scene).replacedAfterBackup, "n3: /mnt/d is missing", "drive replace n3:/mnt/d", "--with"},
		"replaced":   {(*scene).replaced, "Rebuilding n3:/mnt/d: ", "Nothing to do", "mount"},
		"paused":     {func(s *scene) { s.replaced(); s.RepairPaused = true }, "Rebuilding", "repair resume", "Nothing to do"},
		"stalled":    {func(s *scene) { s.replaced(); s.Rebuilds[0].Stalled = true }, "Rebuilding", "repair status", "Nothing to do"},
		"deferred":   {(*scene).movingToMaintenance, "Moving data to n3:/mnt/d", "maintenance n3 --end", "repair status"},
		"blocked":    {(*scene).stalledDuringMaintenance, "Moving data to n3:/mnt/d", "repair status", "this move waits"},
		"no target":  {func(s *scene) { s.replaced(); s.Evidence.Stuck[s.drive.ID] = true }, "n3: /mnt/d is marked dead", "drive add /mnt/d --node n3", "Nothing to do"},
		"fenced":     {func(s *scene) { s.drive.State = admin.StoreFenced }, "n3: /mnt/d is fenced", "drive in n3:/mnt/d", "--override"},
		"sandbox":    {(*scene).confined, "n3: /mnt/d is read-only in the systemd sandbox", "ReadWritePaths=-/mnt/d", "dmesg"},
		"its unit":   {(*scene).confined, "n3: /mnt/d is read-only", "systemctl restart minio", "drive replace"},
		"failing":    {func(s *scene) { s.drive.State = admin.StoreFenced; s.drive.Unfence.Failure = "EIO" }, "n3: /mnt/d is fenced", "--with /mnt/drive2", "drive in"},
		"unfencing":  {(*scene).unfencingWhilePaused, "n3: /mnt/d is returning", "repair resume", "Nothing to do"},
		"successor":  {(*scene).successorMissing, "n3: /mnt/d is missing", "drive in n3:/mnt/old", "Nothing to do"},
		"deleted":    {func(s *scene) { s.drive.Full = true; s.Freeing = admin.Freeing{Bytes: 1, Enough: true} }, "n3: /mnt/d is full", "skip-grace", "elete objects"},
		"held":       {func(s *scene) { s.drive.Full = true; s.Freeing = admin.Freeing{Bytes: 1, Hold: "a hold"} }, "n3: /mnt/d is full", "a hold", "skip-grace"},
		"moved":      {func(s *scene) { s.drive.Full = true; s.Evidence.Received[layout.DriveID{1}] = true }, "n3: /mnt/d is full", "old copies", "drive add"},
		"process":    {func(s *scene) { s.stopped(admin.Installation{}) }, "n3 is down", "partd on n3", "systemctl"},
		"systemd":    {func(s *scene) { s.stopped(unit) }, "n3 is down", "systemctl start partstore", "mount"},
		"Compose":    {func(s *scene) { s.stopped(admin.Installation{Container: true, Compose: true}) }, "n3 is down", "docker compose start n3", "systemctl"},
		"Kubernetes": {func(s *scene) { s.stopped(admin.Installation{Container: true, Kubernetes: true}) }, "n3 is down", "kubectl describe pod n3", "docker"},
		"no gossip":  {func(s *scene) { s.stopped(unit); s.node.Contact = admin.ContactRunning }, "n3 is running", "the network", "start"},
		"one way":    {func(s *scene) { s.CutOff = []admin.NodeRef{s.node.Ref()}; s.Groups.Degraded = 1 }, "n3 is running", "the network", "mount"},
		"announced":  {func(s *scene) { s.stopped(unit); s.node.MaintenanceUntil = time.Unix(1, 0) }, "n3 is down for maintenance", "work is done", "mount"},

		"packaged": {
			func(s *scene) { s.missing(); s.drive.DirEmpty = true; s.Evidence.Installation = unit },
			"n3: /mnt/d is empty", "partd replace-drive /mnt/d --old n3:/mnt/d", "--with",
		},
		"dead machine": {func(s *scene) { s.stopped(pod); s.node.Contact = "" }, "n3 is down", "Replace a dead machine", "replicas"},
		"new volume": {
			func(s *scene) { s.stopped(pod); s.node.Contact, s.DataDir = admin.ContactEmptied, "/data" },
			"n3 is running with an empty volume", "partd replace-drive /data --yes", "is down",
		},
		"other secret": {
			func(s *scene) {
				s.stopped(unit)
				s.node.Contact, s.node.LastAddress, s.Evidence.OtherSecret = "", "n3:7071", []string{"n3:7071"}
			},
			"cluster_secret differs", "give all nodes the new one", "network",
		},
		"data disk": {func(s *scene) { s.stopped(unit) }, "n3 is down", "partd replace-drive", "--with"},
	} {
		s := newScene()
		tc.fault(s)
		s.assess()
		for _, when := range []string{"at first", "if lost"} {
			if got := s.Causes[0].Summary; !strings.HasPrefix(got, tc.cause) {
				t.Errorf("%s, %s: the first cause is %q, want %q", name, when, got, tc.cause)
			}
			var ofCauses, ofFindings string
			for _, c := range s.Causes {
				ofCauses += fmt.Sprint(c.Summary, c.Steps, c.LastResort)
			}
			for _, r := range s.Reasons {
				ofFindings += fmt.Sprint(r.Do, r.Commands, r.LastResort)
			}
			for _, advice := range []string{ofCauses, ofFindings} {
				if !strings.Contains(advice, tc.want) || strings.Contains(advice, tc.never) {
					t.Errorf("%s, %s: want %q and never %q in: %s", name, when, tc.want, tc.never, advice)
				}
			}
			AssumeLost(&s.Status)
		}
	}
}

func TestANodeWithAFailedDataDiskSpeaksOnlyForItself(t *testing.T) {
	s := newScene()
	s.Node, s.Leader, s.Nodes.Up = s.node.Ref(), nil, 4
	s.node.DataDir, s.node.Fault = "/mnt", "input/output error"
	s.Faulty = []admin.NodeRef{s.node.Ref()}
	s.drive.State = admin.StoreFenced
	s.assess()
	if len(s.Causes) != 1 || !strings.HasPrefix(s.Causes[0].Risk, "n3 refuses") {
		t.Errorf("want one cause that affects only n3, got %+v", s.Causes)
	}
}

// partctl has only the JSON of a status.
func TestIfLostGivesTheAdviceForALongOutage(t *testing.T) {
	early, late := newScene(), newScene()
	late.LongOffline = true
	for _, s := range []*scene{early, late} {
		s.missing()
		s.assess()
	}
	b, err := json.Marshal(early.Status)
	if err != nil {
		t.Fatal(err)
	}
	var got admin.Status
	if err := json.Unmarshal(b, &got); err != nil {
		t.Fatal(err)
	}
	AssumeLost(&got)
	if !reflect.DeepEqual(got.Causes, late.Causes) || !reflect.DeepEqual(got.Reasons, late.Reasons) || got.Causes[0].LastResort == nil {
		t.Errorf("got %+v\n%+v\nwant %+v\n%+v", got.Causes, got.Reasons, late.Causes, late.Reasons)
	}
}

func TestAWaitingMoveNamesTheMaintenanceThatHoldsItUp(t *testing.T) {
	stopped := func(s *scene) {
		s.stopped(admin.Installation{})
		s.node.MaintenanceUntil = time.Unix(1, 0)
		drained := &s.Evidence.Nodes[0].Stores[0]
		drained.Duty = "draining"
		s.Evidence.Stuck[drained.ID] = true
	}
	for summary, fault := range map[string]func(*scene){"Moving data": (*scene).movingToMaintenance, "n1: /mnt/d is draining": stopped} {
		s := newScene()
		s.Evidence.Nodes[3].MaintenanceUntil = time.Unix(1, 0)
		fault(s)
		s.assess()
		i := slices.IndexFunc(s.Causes, func(c admin.Cause) bool { return strings.HasPrefix(c.Summary, summary) })
		if i < 0 || fmt.Sprint(s.Causes[i].Steps[0].Commands) != "[[partctl node maintenance n3 --end]]" {
			t.Errorf("%s: the first step must end the maintenance of n3 only: %+v", summary, s.Causes)
		}
	}
}

func TestADeadDiskIsOneCause(t *testing.T) {
	ioError := func(s *scene) {
		s.missing()
		s.drive.Fault, s.drive.FaultKind = "open /mnt/d: input/output error", admin.FaultIO
	}
	for name, fault := range map[string]func(*scene){
		"closed": ioError,
		"fenced, and uploads have skipped it": func(s *scene) {
			s.drive.State, s.Groups.Degraded = admin.StoreFenced, 6
			s.Upkeep.DrivesIncomplete = admin.Lapses{{NodeRef: s.node.Ref()}}
		},
		"with the data directory": func(s *scene) {
			ioError(s)
			s.node.DataDir, s.node.Fault, s.Faulty = "/mnt", "input/output error", []admin.NodeRef{s.node.Ref()}
		},
		"with the mirror": func(s *scene) {
			ioError(s)
			s.Voters, s.MirrorIOError = []admin.NodeRef{s.node.Ref()}, true
		},
	} {
		s := newScene()
		fault(s)
		s.assess()
		if len(s.Reasons) < 2 || len(s.Causes) != 1 || strings.Contains(fmt.Sprint(s.Causes[0].Steps), "mount it again") {
			t.Errorf("%s: want one cause for %d findings, without advice to mount it: %+v", name, len(s.Reasons), s.Causes)
		}
	}
}

func TestAPathDoesNotChangeTheFault(t *testing.T) {
	s := newScene()
	s.missing()
	s.drive.Fault = "/mnt/" + chunkstore.ErrFenced.Error() + " " + s.drive.Fault
	if s.assess(); s.Causes[0].Summary != "n3: /mnt/d is missing" {
		t.Errorf("%+v", s.Causes)
	}
}
