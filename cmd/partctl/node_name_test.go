package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// namesakes is a cluster in which node n3 has a former identity.
type namesakes struct {
	*fakeCluster
	old, next admin.Node
	stopped   []layout.NodeID
}

func newNamesakes(change func(*namesakes)) *namesakes {
	f := &namesakes{fakeCluster: newFakeCluster()}
	f.next = admin.Node{ID: layout.NodeID{2}, Name: "n3", NameShared: true, Alive: true, Role: admin.RoleVoter}
	f.next.Stores = []admin.Store{{ID: layout.DriveID{2}, Dir: "/p", Duty: "in", State: admin.StoreUp}}
	f.old = admin.Node{ID: layout.NodeID{1}, Name: "n3", NameShared: true, Successor: f.next.ID, Role: admin.RoleNonvoter}
	f.old.Stores = []admin.Store{{ID: layout.DriveID{1}, Dir: "/p", Duty: "out", State: admin.StoreDown, Leaving: 1}}
	change(f)
	for _, n := range []admin.Node{f.old, f.next} {
		if n.Role != admin.RoleUnknown {
			f.members.Members = append(f.members.Members, admin.Member{NodeRef: n.Ref(), Role: n.Role, Alive: n.Alive, Wish: "none"})
		}
	}
	return f
}

func (f *namesakes) retire() { f.old.Role, f.old.Stores[0].Leaving = admin.RoleUnknown, 0 }

func (f *namesakes) Nodes(context.Context) ([]admin.Node, error) {
	return []admin.Node{f.old, f.next}, nil
}

func (f *namesakes) JudgeStop(_ context.Context, nodes []layout.NodeID) (admin.StopVerdict, error) {
	f.stopped = nodes
	return admin.StopVerdict{}, nil
}

var namesakeStates = map[string]func(*namesakes){
	"rebuilding":          func(*namesakes) {},
	"marked dead":         func(f *namesakes) { f.old.Stores[0].Duty = "dead" },
	"path unknown":        func(f *namesakes) { f.old.Stores[0].Dir = "" },
	"retired":             (*namesakes).retire,
	"successor offline":   func(f *namesakes) { f.next.Alive = false },
	"retired and offline": func(f *namesakes) { f.retire(); f.next.Alive = false },
	"earlier release": func(f *namesakes) {
		f.old.Successor, f.old.NameShared, f.next.NameShared = layout.NodeID{}, false, false
	},
}

func TestDestructiveCommandsAskForTheIDOfASharedName(t *testing.T) {
	for state, change := range namesakeStates {
		for _, line := range []string{
			"node decommission n3", "node replace n3 node1", "member remove n3",
			"drive replace n3:/p", "drive remove n3:/p", "drive out n3:/p", "drive drain n3:/p --override allow-data-loss",
		} {
			f := newNamesakes(change)
			status, _, stderr := partctl(t, f, strings.Fields(line+" --yes")...)
			if status != 2 || !strings.Contains(stderr, "use the ID") || len(f.changes)+len(f.decisions) > 0 {
				t.Errorf("%s: %s: status %d, %s, changes %v %v", state, line, status, stderr, f.changes, f.decisions)
			}
		}
	}
}

func TestASharedNameMeansTheCurrentNode(t *testing.T) {
	for state, change := range namesakeStates {
		f := newNamesakes(change)
		for _, line := range []string{"node ok-to-stop n3", "node promote n3", "node drain n3", "drive drain n3:/p", "drive in n3:/p"} {
			partctl(t, f, strings.Fields(line)...)
		}
		if !slices.Equal(f.stopped, []layout.NodeID{f.next.ID}) || len(f.changes) != 1 || f.changes[0].Node != f.next.ID {
			t.Errorf("%s: stopped %v, changes %v", state, f.stopped, f.changes)
		}
		isOld := func(d admin.StoreDecision) bool { return d.Store == f.old.Stores[0].ID }
		if len(f.decisions) != 3 || slices.ContainsFunc(f.decisions, isOld) {
			t.Errorf("%s: decisions %v", state, f.decisions)
		}
	}
}

func TestANamesakeIsRemovedWhenThereIsNoDoubt(t *testing.T) {
	f := newNamesakes(func(*namesakes) {})
	status, _, stderr := partctl(t, f, "member", "remove", f.old.ID.String(), "--yes")
	if status != 0 || f.changes[0].Node != f.old.ID {
		t.Errorf("by its ID: status %d, %s, changes %v", status, stderr, f.changes)
	}
	f = newNamesakes(func(f *namesakes) { f.retire(); f.next.Stores[0].Duty = "draining" })
	status, _, stderr = partctl(t, f, "node", "decommission", "n3", "--yes")
	if status != 0 || f.changes[0].Node != f.next.ID {
		t.Errorf("after its drain: status %d, %s, changes %v", status, stderr, f.changes)
	}
}

func TestTheNameOfTwoRunningMachinesIsAmbiguous(t *testing.T) {
	f := newNamesakes(func(f *namesakes) { f.old.Alive, f.old.Successor = true, layout.NodeID{} })
	for _, line := range []string{"node ok-to-stop n3", "node drain n3", "node maintenance n3 --for 1h", "drive replace n3:/p --with /q"} {
		if status, _, stderr := partctl(t, f, strings.Fields(line)...); status != 2 || !strings.Contains(stderr, "use the ID") {
			t.Errorf("%s: status %d, %s", line, status, stderr)
		}
	}
}

func TestTheEndOfAMaintenanceIncludesFormerIdentities(t *testing.T) {
	f := newNamesakes(func(f *namesakes) { f.old.MaintenanceUntil = time.Now().Add(time.Hour) })
	if _, stdout, stderr := partctl(t, f, "node", "maintenance", "n3", "--end", "--dry-run"); !strings.Contains(stdout, "Would end") {
		t.Errorf("%s%s", stdout, stderr)
	}
}
