package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

func newGuardedReplica(t *testing.T, lock bool) *twice {
	w := newTwice(t, Bucket{Name: "r", ObjectLock: lock})
	w.b.must(&RaiseVersion{To: Version8})
	w.ok(w.MakeReplica(t.Context(), "r"))
	return w
}

func (w *twice) report(known, to Checkpoint) error {
	return w.ReportToReplica(w.t.Context(), ReplicaReport{Bucket: "r", Source: testSource, Known: known, To: to})
}

func (w *twice) replicaState() ReplicaState {
	_, s, err := w.ReplicaState(w.t.Context(), "r")
	w.ok(err)
	return s
}

func TestAReplicaRefusesAnotherHistory(t *testing.T) {
	w, ctx := newGuardedReplica(t, false), t.Context()
	first, second := testRequest(1), testRequest(2)
	write := func(op ReplicaOp, link layout.RequestID) error {
		x := w.replicaWrite(op, sourceVersion(1))
		x.Link = link
		return w.WriteReplica(ctx, x)
	}
	w.ok(w.report(Checkpoint{}, Checkpoint{first, 5}))
	w.ok(write(ReplicaPut, first))

	// A source from an earlier time, and one that has counted further since.
	for _, known := range []Checkpoint{{}, {first, 4}, {second, 9}} {
		w.is(w.report(known, Checkpoint{second, 10}), ErrHistoryDiverged)
	}
	for _, op := range []ReplicaOp{ReplicaDelete, ReplicaUpdate, ReplicaRetain} {
		w.is(write(op, second), ErrHistoryDiverged)
		w.is(write(op, layout.RequestID{}), ErrHistoryDiverged) // a source of an earlier release
	}
	w.equal(w.replicaState(), ReplicaState{Checkpoint: Checkpoint{first, 5}, Writes: 1, Heard: w.clock, Refused: w.clock})
	w.is(w.report(Checkpoint{first, 5}, Checkpoint{first, 4}), ErrInvalid)

	w.ok(w.report(Checkpoint{first, 6}, Checkpoint{second, 1})) // the last checkpoint never arrived
	w.is(write(ReplicaDelete, first), ErrHistoryDiverged)
	w.ok(write(ReplicaDelete, second))
	w.equal(w.replicaState(), ReplicaState{Checkpoint: Checkpoint{second, 1}, Writes: 2, Heard: w.clock})
	w.ok(w.DeleteBucket(ctx, "r"))
	w.b.mustVerify()
}

func TestAHistoryIsLimitedAndOutlivesItsRule(t *testing.T) {
	w, ctx := newTwice(t, Bucket{Name: "s"}), t.Context()
	w.b.must(&RaiseVersion{To: Version8})
	w.subscribe("s", ConsumerReplication, "site")
	id, at := w.consumer("site").ConsumerID, layout.RequestID{0, 1}
	remembered := func(n byte) bool {
		last, err := w.LastCheckpoint(ctx, id, layout.RequestID{n, 1})
		w.ok(err)
		return last.Number == 7
	}
	for n := range byte(maxTargetLinks + 1) {
		w.ok(w.SaveCheckpoint(ctx, id, Checkpoint{layout.RequestID{n, 1}, 7}, at))
	}
	w.ok(w.SaveCheckpoint(ctx, id, Checkpoint{at, 6}, at)) // delayed
	w.ok(w.Subscribe(ctx, "s", ConsumerReplication, nil, nil))
	w.equal([]bool{remembered(0), remembered(1), remembered(2), remembered(maxTargetLinks)}, []bool{true, false, true, true})
	w.ok(w.DeleteBucket(ctx, "s"))
	w.equal(remembered(0), false)
	w.b.mustVerify()
}

func TestADamagedVersionIsReplacedDespiteItsLock(t *testing.T) {
	w, v := newGuardedReplica(t, true), sourceVersion(1)
	v.Lock = w.retain(Compliance, time.Hour)
	w.ok(w.replicate(ReplicaPut, v))
	damaged := w.version("r", "k", "")
	w.is(w.replicate(ReplicaPut, v), ErrReplicaDiverged)

	w.ok(w.MarkDamaged(t.Context(), damaged.ID))
	w.ok(w.MarkDamaged(t.Context(), damaged.ID))
	w.equal(w.replicaState().Damaged, uint64(1))
	other := v
	other.ETag = "other"
	w.is(w.replicate(ReplicaPut, other), ErrReplicaDiverged)
	w.ok(w.replicate(ReplicaPut, v))
	repaired := w.version("r", "k", "")
	w.equal([]any{repaired.ID != damaged.ID, repaired.Damaged, repaired.Lock}, []any{true, false, damaged.Lock})
	w.b.mustVerify()
}

func TestAFullRegistryCanRemoveRules(t *testing.T) {
	rules := []Subscription{{Target: "site"}}
	for _, tc := range []struct {
		cmd   Command
		grows bool
	}{
		{&changeSetting{Bucket: "b", Setting: SettingReplication}, false},
		{&subscribe{Bucket: "b", Kind: ConsumerReplication}, false},
		{&writeReplica{ReplicaWrite: ReplicaWrite{Op: ReplicaDelete}}, false},
		{&changeSetting{Bucket: "b", Setting: SettingPolicy, Document: []byte("{}")}, true},
		{&subscribe{Bucket: "b", Kind: ConsumerReplication, Document: []byte{SubscriptionForm}, Subscriptions: rules}, true},
		{&writeReplica{ReplicaWrite: ReplicaWrite{Op: ReplicaPut}}, true},
	} {
		if p, err := EncodeCommand(Clocked(tc.cmd, testClock)); err != nil || p.Grows() != tc.grows {
			t.Errorf("%+v grows: %t, %v", tc.cmd, p.Grows(), err)
		}
	}
}
