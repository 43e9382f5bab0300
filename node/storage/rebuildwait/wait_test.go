package rebuildwait

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// The nodes of a scene. Each has one drive with the same number.
const self, former, peer, otherPeer = 1, 2, 3, 4

// scene is a 2+1 cluster in which a pod has just joined with an empty volume.
type scene struct {
	*Wait
	metadata.Topology
	Outlook
	now            time.Time
	swapped        layout.DriveID
	held, unprobed bool
}

func newScene(t *testing.T) *scene {
	s := &scene{}
	for i, name := range []string{"a", "a", "b", "c"} {
		id := layout.NodeID{byte(i + 1)}
		s.Members = append(s.Members, metadata.Member{ID: id, Name: name})
		s.Stores = append(s.Stores, metadata.Drive{ID: layout.DriveID{id[0]}, Node: id})
		s.Nodes = append(s.Nodes, admin.Node{ID: id, Name: name, Alive: id[0] != former})
	}
	s.Nodes[former-1].Successor = layout.NodeID{self}
	s.Groups = []layout.Group{{Slots: []layout.DriveID{{former}, {peer}, {otherPeer}}, Moves: make([]layout.Move, 3)}}
	s.Groups[0].Scheme = layout.Scheme{Data: 2, Parity: 1}
	s.Wait = New(Config{
		Self: layout.NodeID{self}, Name: "a", DataDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		Now:         func() time.Time { return s.now },
		Probed:      func() bool { return !s.unprobed },
		Topology:    func() (metadata.Topology, uint64) { return s.Topology, 0 },
		View:        s.view,
		Swapped:     func(id layout.DriveID) bool { return id == s.swapped },
		RestoreHold: func() bool { return s.held },
		Outlook:     func(context.Context) (Outlook, bool) { return s.Outlook, true },
	})
	return s
}

func (s *scene) view() *layout.View {
	v := &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}
	for _, drive := range s.Stores {
		v.Drives[drive.ID] = layout.DriveStatus{Alive: s.alive(drive.Node)}
	}
	return v
}

func (s *scene) markOut() {
	s.DriveStates = []metadata.DriveState{{Drive: layout.DriveID{former}, State: metadata.DriveOut}}
}

func (s *scene) moveTo(drive byte) {
	s.markOut()
	s.Groups[0].Slots[0] = layout.DriveID{drive}
	s.Groups[0].Moves[0].Former = layout.DriveID{former}
}

func (s *scene) stall() {
	s.moveTo(self)
	s.Rebuilds = []admin.Rebuild{{Store: layout.DriveID{self}, Stalled: true}}
}

func (s *scene) failOwnDrive() { s.Stores[former-1].Node = layout.NodeID{self} }

func (s *scene) swapOwnDrive() {
	s.failOwnDrive()
	s.swapped = layout.DriveID{former}
}

func (s *scene) expect(t *testing.T, after time.Duration, waits bool) {
	t.Helper()
	for end := s.now.Add(after); s.now.Before(end); s.now = s.now.Add(reviewInterval) {
		s.review(t.Context())
	}
	if reason := s.Reason(); (reason != "") != waits {
		t.Fatalf("after %v: reason %q, want a wait: %t", after, reason, waits)
	}
}

func TestWhoWaits(t *testing.T) {
	for name, tc := range map[string]struct {
		arrange      func(*scene)
		first, later bool
	}{
		"not marked out yet":      {func(*scene) {}, true, true},
		"not reassigned yet":      {(*scene).markOut, true, true},
		"rebuilding here":         {func(s *scene) { s.moveTo(self) }, true, true},
		"rebuilding elsewhere":    {func(s *scene) { s.moveTo(9) }, true, true},
		"one of several volumes":  {(*scene).swapOwnDrive, true, true},
		"paused":                  {func(s *scene) { s.stall(); s.Rebuilds[0].Paused = true }, true, true},
		"another pod waits":       {func(s *scene) { s.Nodes[2].RebuildWait = "x" }, true, true},
		"rebuilt":                 {func(s *scene) { s.moveTo(self); s.Groups[0].Moves = nil }, false, false},
		"another node's data":     {func(s *scene) { s.moveTo(self); s.Members[former-1].Name = "d" }, false, false},
		"a drive has only failed": {(*scene).failOwnDrive, false, false},
		"single node":             {func(s *scene) { s.swapOwnDrive(); s.Stores = s.Stores[:2] }, false, false},
		"no such probe":           {func(s *scene) { s.unprobed = true }, false, false},
		"restore hold":            {func(s *scene) { s.held = true }, false, false},
		"restore onto new drives": {func(s *scene) { s.Groups[0].AwaitsData = true }, false, false},
		"restore hold elsewhere":  {func(s *scene) { s.Nodes[2].RestoreHold = true }, true, false},
		"lost parts":              {(*scene).stall, true, false},
		"no space":                {func(s *scene) { s.markOut(); s.Stuck = map[layout.DriveID]bool{{former}: true} }, true, false},
		"a peer is offline":       {func(s *scene) { s.Nodes[2].Alive = false }, true, true},
		"nobody marks it out":     {func(s *scene) { s.Nodes[2].Alive, s.Nodes[2].Successor = false, layout.NodeID{9} }, true, false},
		"nobody replaces it":      {func(s *scene) { s.swapOwnDrive(); s.Stores = s.Stores[1:] }, true, true},
		"all pods wait":           {func(s *scene) { s.Nodes[2].RebuildWait, s.Nodes[3].RebuildWait = "x", "x" }, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			tc.arrange(s)
			s.expect(t, 0, tc.first)
			s.expect(t, time.Hour, tc.later)
		})
	}
}

func TestAnOfflinePeerIsNoObstacle(t *testing.T) {
	s := newScene(t)
	s.stall()
	s.Nodes[peer-1].Alive = false
	s.expect(t, time.Hour, true)
	s.Nodes[peer-1].Alive = true
	s.expect(t, 0, true)
	s.expect(t, time.Minute, true)
	s.expect(t, time.Minute, false) // it is still stalled, so the peer was not the cause
	s.Nodes[peer-1].Alive = false
	s.expect(t, time.Minute, false)
	s.Nodes[peer-1].Alive = true
	s.expect(t, 0, false)
	s.Rebuilds = nil
	s.expect(t, reviewInterval, true)
}

func TestTheOverrideSurvivesARestartButNotAnotherLoss(t *testing.T) {
	s := newScene(t)
	s.moveTo(self)
	for _, want := range []bool{true, false} {
		if skipped, err := s.HandleSkip(t.Context(), layout.NodeID{}, struct{}{}); err != nil || skipped != want {
			t.Fatalf("got %t, %v; want %t", skipped, err, want)
		}
	}
	s.Wait = New(s.cfg)
	s.expect(t, 0, false)
	s.swapped = layout.DriveID{self}
	s.expect(t, 0, true)
}
