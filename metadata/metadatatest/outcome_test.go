package metadatatest_test

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

func wantOutcome(t *testing.T, what string, err error, p metadata.Part, want commit.Outcome) {
	t.Helper()
	if got := commit.OutcomeOf(err, p.Layout.Attempt); err == nil || got != want {
		t.Errorf("%s: outcome %d with error %v, want %d with an error", what, got, err, want)
	}
}

// failOperations fails the registry's commands or its queries. A nil error lets them pass.
func failOperations(r *metadatatest.Registry, commands, queries error) {
	r.SetHook(func(write bool) error {
		if write {
			return commands
		}
		return queries
	})
}

func TestARefusalIsFinalOnlyIfTheRowsProveIt(t *testing.T) {
	ctx, r := t.Context(), metadatatest.New(t, metadata.Known)
	newPart, id := newCoordinator(t, r), layout.NewUploadID
	gone := metadata.Object{Bucket: "gone", Key: "k"}
	old := metadata.PartRef{Upload: id(), Attempt: newPart(0).Layout.Attempt}
	for name, propose := range map[string]func(metadata.Part) error{
		"CommitPart": func(p metadata.Part) error { return r.CommitPart(ctx, upload("gone").UploadRef, p) },
		"PutObject": func(p metadata.Part) error {
			_, err := r.PutObject(ctx, metadata.PutObject{Bucket: "gone", Key: "k", ID: id(), Part: p})
			return err
		},
		"AppendObject": func(p metadata.Part) error {
			_, err := r.AppendObject(ctx, metadata.AppendObject{Bucket: "gone", Key: "k", ID: id(), Part: p})
			return err
		},
		"Widen": func(p metadata.Part) error { return r.Widen(ctx, metadata.WidenedPart{PartRef: old, Layout: p.Layout}) },
		"Reencode": func(p metadata.Part) error {
			return r.Reencode(ctx, metadata.WidenedPart{PartRef: old, Layout: p.Layout})
		},
		"RestorePart": func(p metadata.Part) error {
			return r.RestorePart(ctx, metadata.RestoredPart{PartRef: old, Layout: p.Layout})
		},
		"FillStub": func(p metadata.Part) error {
			return r.FillStub(ctx, gone, metadata.Fill{Content: metadata.Content{ID: id(), Part: p}})
		},
		"RefillVersion": func(p metadata.Part) error { return r.RefillVersion(ctx, gone, metadata.Content{ID: id(), Part: p}) },
		"WriteReplica": func(p metadata.Part) error {
			return r.WriteReplica(ctx, metadata.ReplicaWrite{Op: metadata.ReplicaPut, Version: gone, Content: &metadata.Content{ID: id(), Part: p}})
		},
	} {
		p := newPart(0)
		failOperations(r, metadata.ErrUnavailable, nil)
		wantOutcome(t, name+" without a response", propose(p), p, commit.Unknown)
		failOperations(r, nil, metadata.ErrUnavailable)
		wantOutcome(t, name+" with unreadable rows", propose(p), p, commit.Unknown)
		r.SetHook(nil)
		wantOutcome(t, name, propose(p), p, commit.Refused)
		newPart = newCoordinator(t, r)
		wantOutcome(t, name+" after a restart", propose(p), p, commit.Unknown)
	}
}

func TestARefusalSaysNothingAboutAnotherCopyOfTheCommand(t *testing.T) {
	ctx, r := t.Context(), metadatatest.New(t, metadata.Known)
	newPart, u := newCoordinator(t, r), upload("b")
	must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "b"}))
	must(t, r.CreateUpload(ctx, u))
	replaced, recorded, delayed := newPart(1), newPart(1), newPart(1)
	must(t, r.CommitPart(ctx, u.UploadRef, replaced))
	must(t, r.CommitPart(ctx, u.UploadRef, recorded))

	failOperations(r, metadata.ErrFull, nil) // the leader refuses before the state machine can recognize a duplicate
	wantOutcome(t, "replaced", r.CommitPart(ctx, u.UploadRef, replaced), replaced, commit.Committed)
	wantOutcome(t, "recorded", r.CommitPart(ctx, u.UploadRef, recorded), recorded, commit.Committed)
	wantOutcome(t, "delayed", r.CommitPart(ctx, u.UploadRef, delayed), delayed, commit.Unknown)
	old := metadata.PartRef{Upload: u.ID, Number: 1, Attempt: recorded.Layout.Attempt}
	wantOutcome(t, "delayed re-encoding", r.Reencode(ctx, metadata.WidenedPart{PartRef: old, Layout: delayed.Layout}), delayed, commit.Unknown)
	r.SetHook(nil)

	// A coordinator that was suspended for a day repeats a PUT whose result the registry has forgotten.
	put := metadata.PutObject{Bucket: "b", Key: "k", ID: layout.NewUploadID(), Part: newPart(0)}
	put.If.Kind = metadata.IfAbsent
	_, err := r.PutObject(ctx, put)
	must(t, err)
	must(t, r.SetTime(2*metadata.AttemptLifetime))
	if _, err = r.PutObject(ctx, put); !errors.Is(err, metadata.ErrPrecondition) {
		t.Fatalf("the late PUT returned %v", err)
	}
	wantOutcome(t, "late", err, put.Part, commit.Committed)
}

func TestAPartWhoseSlotHasMovedIsPlacedAgain(t *testing.T) {
	for _, version := range []metadata.Version{metadata.Version3, metadata.Known} {
		ctx, r, u := t.Context(), metadatatest.New(t, version), upload("b")
		node := metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}}
		for i := range byte(4) {
			node.Stores = append(node.Stores, metadata.Drive{ID: layout.DriveID{i + 1}, CapacityBytes: 1 << 40})
		}
		incarnation, err := r.StartNode(ctx, node)
		must(t, err)
		scheme := layout.Scheme{Data: 2, Parity: 1}
		must(t, r.CreateGroups(ctx, scheme, []layout.Group{{Epoch: 1, Slots: []layout.DriveID{{1}, {2}, {3}}}}))
		must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "b"}))
		must(t, r.CreateUpload(ctx, u))
		must(t, r.MoveSlot(ctx, metadata.MoveSlot{Epoch: 1, To: layout.DriveID{4}}))

		p := metadata.Part{Size: 10, Layout: layout.Layout{
			Attempt: layout.NewAttemptID(incarnation, 0, 1), Scheme: scheme, Size: 10, Slots: []uint8{0, 1, 2}, Durable: 7,
		}}
		wantOutcome(t, "CommitPart", r.CommitPart(ctx, u.UploadRef, p), p, commit.PlaceAgain)
		_, err = r.PutObject(ctx, metadata.PutObject{Bucket: "b", Key: "k", ID: layout.NewUploadID(), Part: p})
		wantOutcome(t, "PutObject", err, p, commit.PlaceAgain)
	}
}
