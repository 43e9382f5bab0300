package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func newGuardedReplica(t *testing.T, lock bool) *twice {
	w := newTwice(t, objects.Bucket{Name: "r", ObjectLock: lock})
	w.b.must(&RaiseVersion{To: txn.Version8})
	w.ok(w.MakeReplica(t.Context(), "r"))
	return w
}

func (w *twice) report(known, to transfer.Checkpoint) error {
	return w.ReportToReplica(w.t.Context(), transfer.ReplicaReport{Bucket: "r", Source: testSource, Known: known, To: to})
}

func (w *twice) replicaState() transfer.ReplicaState {
	_, s, err := w.ReplicaState(w.t.Context(), "r")
	w.ok(err)
	return s
}

func TestAReplicaRefusesADivergedSource(t *testing.T) {
	w, ctx := newGuardedReplica(t, false), t.Context()
	first, second := testRequest(1), testRequest(2)
	write := func(op transfer.ReplicaOp, link layout.RequestID) error {
		x := w.replicaWrite(op, sourceVersion(1))
		x.Link = link
		return w.WriteReplica(ctx, x)
	}
	w.ok(w.report(transfer.Checkpoint{}, transfer.Checkpoint{Link: first, Number: 5}))
	w.ok(write(transfer.ReplicaPut, first))

	// The replica refuses a source that has lost recent checkpoints, even if that source has reached a higher
	// checkpoint number since.
	for _, known := range []transfer.Checkpoint{{}, {Link: first, Number: 4}, {Link: second, Number: 9}} {
		w.is(w.report(known, transfer.Checkpoint{Link: second, Number: 10}), txn.ErrHistoryDiverged)
	}
	for _, op := range []transfer.ReplicaOp{transfer.ReplicaDelete, transfer.ReplicaUpdate, transfer.ReplicaRetain} {
		w.is(write(op, second), txn.ErrHistoryDiverged)
		w.is(write(op, layout.RequestID{}), txn.ErrHistoryDiverged) // a source that runs an earlier release
	}
	w.equal(w.replicaState(), transfer.ReplicaState{Checkpoint: transfer.Checkpoint{Link: first, Number: 5}, Writes: 1, Heard: w.clock, Refused: w.clock})
	w.is(w.report(transfer.Checkpoint{Link: first, Number: 5}, transfer.Checkpoint{Link: first, Number: 4}), txn.ErrInvalid)

	w.ok(w.report(transfer.Checkpoint{Link: first, Number: 6}, transfer.Checkpoint{Link: second, Number: 1})) // the last checkpoint never arrived
	w.is(write(transfer.ReplicaDelete, first), txn.ErrHistoryDiverged)
	w.ok(write(transfer.ReplicaDelete, second))
	w.equal(w.replicaState(), transfer.ReplicaState{Checkpoint: transfer.Checkpoint{Link: second, Number: 1}, Writes: 2, Heard: w.clock})
	w.ok(w.DeleteBucket(ctx, "r"))
	w.b.mustVerify()
}

func TestAHistoryIsLimitedAndOutlivesItsRule(t *testing.T) {
	w, ctx := newTwice(t, objects.Bucket{Name: "s"}), t.Context()
	w.b.must(&RaiseVersion{To: txn.Version8})
	w.subscribe("s", objects.ConsumerReplication, "site")
	id, at := w.consumer("site").ConsumerID, layout.RequestID{0, 1}
	remembered := func(n byte) bool {
		last, err := w.LastCheckpoint(ctx, id, layout.RequestID{n, 1})
		w.ok(err)
		return last.Number == 7
	}
	for n := range byte(transfer.MaxTargetLinks + 1) {
		w.ok(w.SaveCheckpoint(ctx, id, transfer.Checkpoint{Link: layout.RequestID{n, 1}, Number: 7}, at))
	}
	w.ok(w.SaveCheckpoint(ctx, id, transfer.Checkpoint{Link: at, Number: 6}, at)) // a delayed command
	w.ok(w.Subscribe(ctx, "s", objects.ConsumerReplication, nil, nil))
	w.equal([]bool{remembered(0), remembered(1), remembered(2), remembered(transfer.MaxTargetLinks)}, []bool{true, false, true, true})
	w.ok(w.DeleteBucket(ctx, "s"))
	w.equal(remembered(0), false)
	w.b.mustVerify()
}

func TestADamagedVersionIsReplacedDespiteItsLock(t *testing.T) {
	w, v := newGuardedReplica(t, true), sourceVersion(1)
	v.Lock = w.retain(txn.Compliance, time.Hour)
	w.ok(w.replicate(transfer.ReplicaPut, v))
	damaged := w.version("r", "k", "")
	w.is(w.replicate(transfer.ReplicaPut, v), txn.ErrReplicaDiverged)

	w.ok(w.MarkDamaged(t.Context(), damaged.ID))
	w.ok(w.MarkDamaged(t.Context(), damaged.ID))
	w.equal(w.replicaState().Damaged, uint64(1))
	other := v
	other.ETag = "other"
	w.is(w.replicate(transfer.ReplicaPut, other), txn.ErrReplicaDiverged)
	w.ok(w.replicate(transfer.ReplicaPut, v))
	repaired := w.version("r", "k", "")
	w.equal([]any{repaired.ID != damaged.ID, repaired.Damaged, repaired.Lock}, []any{true, false, damaged.Lock})
	w.b.mustVerify()
}

func TestAFullRegistryCanRemoveRules(t *testing.T) {
	rules := []objects.Subscription{{Target: "site"}}
	for _, tc := range []struct {
		cmd   txn.Command
		grows bool
	}{
		{&feeds.ChangeSetting{Bucket: "b", Setting: objects.SettingReplication}, false},
		{&feeds.Subscribe{Bucket: "b", Kind: objects.ConsumerReplication}, false},
		{&transfer.WriteReplica{ReplicaWrite: transfer.ReplicaWrite{Op: transfer.ReplicaDelete}}, false},
		{&feeds.ChangeSetting{Bucket: "b", Setting: objects.SettingPolicy, Document: []byte("{}")}, true},
		{&feeds.Subscribe{Bucket: "b", Kind: objects.ConsumerReplication, Document: []byte{feeds.SubscriptionForm}, Subscriptions: rules}, true},
		{&transfer.WriteReplica{ReplicaWrite: transfer.ReplicaWrite{Op: transfer.ReplicaPut}}, true},
	} {
		if p, err := EncodeCommand(txn.Clocked(tc.cmd, testClock)); err != nil || p.Grows() != tc.grows {
			t.Errorf("%+v grows: %t, %v", tc.cmd, p.Grows(), err)
		}
	}
}
