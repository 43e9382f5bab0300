package former

import (
	"context"
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

var (
	old, successor     = layout.NodeID{1}, layout.NodeID{2}
	oldDrive, newDrive = layout.DriveID{1}, layout.DriveID{2}
)

// fakeCluster begins as three machines, of which one has a former identity that may be retired.
type fakeCluster struct {
	topology   metadata.Topology
	members    []metadata.RaftMember
	nodes      []admin.Node
	candidates []layout.NodeID

	responds, unreadable                  bool
	readErr, holdErr, countErr, changeErr error
	duringCount                           func()

	changes []metadata.MembersChange
	events  int
}

func newFakeCluster() *fakeCluster {
	f := &fakeCluster{candidates: []layout.NodeID{old}, duringCount: func() {}}
	f.topology = metadata.Topology{
		Stores:      []metadata.Drive{{ID: oldDrive, Node: old}, {ID: newDrive, Node: successor}},
		DriveStates: []metadata.DriveState{{Drive: oldDrive, State: metadata.DriveOut}},
		Groups:      []layout.Group{{Slots: []layout.DriveID{newDrive}}},
	}
	f.nodes = []admin.Node{{ID: old, Successor: successor}}
	f.members = []metadata.RaftMember{{Node: old}}
	for _, id := range []layout.NodeID{successor, {3}, {4}} {
		f.nodes = append(f.nodes, admin.Node{ID: id, Alive: true, Heal: &admin.Heal{}})
		f.members = append(f.members, metadata.RaftMember{Node: id, Voter: true})
	}
	return f
}

func (f *fakeCluster) Leads() bool { return true }

func (f *fakeCluster) Topology(context.Context) (metadata.Topology, error) {
	return f.topology, f.readErr
}

func (f *fakeCluster) Members(context.Context) (metadata.Members, error) {
	return metadata.Members{Version: 7, Members: f.members}, nil
}

func (f *fakeCluster) ChangeMembers(_ context.Context, c metadata.MembersChange) error {
	if f.changeErr != nil && !c.Force {
		return f.changeErr
	}
	f.changes = append(f.changes, c)
	return nil
}

func (f *fakeCluster) retire(ctx context.Context) error {
	r := Retirer{
		Registry:          f,
		Candidates:        func() []layout.NodeID { return f.candidates },
		Nodes:             func(context.Context) []admin.Node { return f.nodes },
		Responds:          func(context.Context, layout.NodeID) bool { return f.responds },
		CheckNotRestoring: func(context.Context) error { return f.holdErr },
		RecordChange:      func(context.Context, string, string) { f.events++ },
		AllReadable: func(context.Context, metadata.Topology, []admin.Node, []layout.DriveID) (bool, error) {
			f.duringCount()
			return !f.unreadable, f.countErr
		},
	}
	return r.retire(ctx, old)
}

func TestEachConditionPreventsRetirement(t *testing.T) {
	failure := errors.New("failure")
	for name, tc := range map[string]struct {
		change func(*fakeCluster)
		want   error
	}{
		"responds to calls": {func(f *fakeCluster) { f.responds = true }, errOnline},
		"returns meanwhile": {func(f *fakeCluster) { f.duringCount = func() { f.candidates = nil } }, errOnline},
		"in meanwhile":      {func(f *fakeCluster) { f.duringCount = func() { f.topology.DriveStates = nil } }, errNeeded},
		"drive in":          {func(f *fakeCluster) { f.topology.DriveStates = nil }, errNeeded},
		"holds a slot":      {func(f *fakeCluster) { f.topology.Groups[0].Slots[0] = oldDrive }, errNeeded},
		"slot unsettled":    {func(f *fakeCluster) { f.topology.Groups[0].Moves = []layout.Move{{Former: oldDrive}} }, errNeeded},
		"no successor":      {func(f *fakeCluster) { f.nodes[0].Successor = layout.NodeID{} }, errNoSuccessor},
		"successor offline": {func(f *fakeCluster) { f.nodes[1].Alive = false }, errNoSuccessor},
		"successor removed": {func(f *fakeCluster) { f.members[1].DesiredRole = metadata.DesiredGone }, errNoSuccessor},
		"part unreadable":   {func(f *fakeCluster) { f.unreadable = true }, errUnreadable},
		"part lost":         {func(f *fakeCluster) { f.nodes[2].Heal.LostParts = 1 }, errUnreadable},
		"count fails":       {func(f *fakeCluster) { f.countErr = failure }, failure},
		"no quorum":         {func(f *fakeCluster) { f.readErr = failure }, failure},
		"node silent":       {func(f *fakeCluster) { f.nodes[2].Heal = nil }, errSilent},
		"hold on a node":    {func(f *fakeCluster) { f.nodes[2].RestoreHold = true }, errHeld},
		"hold elsewhere":    {func(f *fakeCluster) { f.holdErr = failure }, failure},
		"vote cannot move":  {func(f *fakeCluster) { f.members[0].Voter, f.changeErr = true, failure }, failure},
		"being removed":     {func(f *fakeCluster) { f.members[0].DesiredRole = metadata.DesiredGone }, nil},
	} {
		f := newFakeCluster()
		tc.change(f)
		if err := f.retire(t.Context()); !errors.Is(err, tc.want) || len(f.changes)+f.events > 0 {
			t.Errorf("%s: %v, changes %+v; want %v and no change", name, err, f.changes, tc.want)
		}
	}
}

func TestRetirementNeverForcesAVote(t *testing.T) {
	for _, tc := range []struct {
		members int
		votes   bool
	}{{4, false}, {4, true}, {3, true}, {3, false}} {
		f := newFakeCluster()
		f.members = f.members[:tc.members]
		f.members[0].Voter = tc.votes
		want := metadata.MembersChange{Verb: metadata.MembersRemove, Node: old, Version: 7}
		if err := f.retire(t.Context()); err != nil || len(f.changes) != 1 || f.changes[0] != want || f.events != 1 {
			t.Errorf("%+v: %v, changes %+v, %d events", tc, err, f.changes, f.events)
		}
	}
}
