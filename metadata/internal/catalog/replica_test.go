package catalog

import (
	"testing"
	"time"
)

const testSource FeedID = 7

func replicaSamples() []Command {
	version := Object{Bucket: "photos", Key: "ü", Size: 5, ETag: "abc-2", Modified: testClock, Seq: 1 << 50, VersionID: newVersionID(1<<50, testRequest(7))}
	retained, consumer := version, ConsumerID{"photos", 1 << 63, "site-2"}
	retained.ObjectSync = ObjectSync{Replica: true, Damaged: true, Retained: testClock}
	return []Command{
		&setReplica{testRequest(140), "photos", true, false},
		&setReplica{testRequest(140), "photos", true, true},
		&writeReplica{Request: testRequest(141), ReplicaWrite: ReplicaWrite{Op: ReplicaRetain, Source: testSource, Link: testRequest(1), Version: retained}},
		&reportToReplica{testRequest(142), ReplicaReport{"photos", testSource, Checkpoint{testRequest(1), 300}, Checkpoint{testRequest(2), 1}, true, true, VersioningSuspended}},
		&saveCheckpoint{feedRef{"photos", 1 << 63}, historyLink{"site-2", Checkpoint{testRequest(2), 300}}, testRequest(1)},
		&restartConsumer{testRequest(144), consumer, &Receipt{Address: 1 << 63, Replica: true, Copy: testRequest(3), Writes: 300, Damaged: 2, Diverged: true}},
		&markDamaged{"photos", "ü", version.VersionID, testUpload(3)},
		&advance{testRequest(121), testRequest(120), Advance{
			ID: consumer, Put: []Retry{{Key: "k", Since: testClock, Deleted: 1 << 50}},
			Receipt: &Receipt{Address: 3, Key: "ü", Change: 1 << 50, Deleted: true, CopyKey: "k", CopyChange: 7},
		}},
		&deleteVersions{Request: testRequest(103), Bucket: "photos", List: []versionDelete{{Key: "ü", ID: NullVersion}}, Retained: true},
		&writeReplica{Request: testRequest(141), seen: [16]byte{1}, ReplicaWrite: ReplicaWrite{
			Op: ReplicaPut, Source: testSource, Version: version, Bypass: true,
			Content: &Content{ID: testUpload(3), Parts: 2}, Superseded: testClock, Versioning: VersioningEnabled,
		}},
	}
}

func newReplicaBucket(t *testing.T, lock bool) *twice {
	w := newTwice(t, Bucket{Name: "r", ObjectLock: lock})
	w.ok(w.MakeReplica(t.Context(), "r"))
	return w
}

// sourceVersion is the nth version of the key "k", with change numbers ahead of the replica's own.
func sourceVersion(n uint64) Object {
	seq := 1<<55 + n
	return Object{Bucket: "r", Key: "k", Size: 5, ETag: "etag-3", Seq: seq, VersionID: newVersionID(seq, testRequest(9)), Modified: testClock.Add(time.Duration(n) * time.Second)}
}

// replicaWrite returns a write that names what the replica has now.
func (w *twice) replicaWrite(op ReplicaOp, o Object) ReplicaWrite {
	write := ReplicaWrite{Op: op, Source: testSource, Version: o, Versioning: VersioningEnabled}
	if seen, err := w.ObjectVersion(w.t.Context(), o.Bucket, o.Key, o.Version()); err == nil {
		write.Seen = &seen
	}
	if op == ReplicaPut && !o.DeleteMarker {
		part := w.part(o.Size)
		write.Content = &Content{ID: testUpload(w.ids), Part: part}
	}
	return write
}

func (w *twice) replicate(op ReplicaOp, o Object) error {
	return w.WriteReplica(w.t.Context(), w.replicaWrite(op, o))
}

func TestReplicaOrdersVersionsThatArriveInAnyOrder(t *testing.T) {
	null, imported, first, marker := sourceVersion(0), sourceVersion(0), sourceVersion(1), sourceVersion(2)
	null.Seq, null.VersionID = 0, ""
	imported.Seq, imported.VersionID = firstSeq-1, "from-another-store"
	marker.DeleteMarker, marker.Size, marker.ETag = true, 0, ""
	versions := []Object{null, imported, first, marker}
	for _, order := range [][]int{{0, 1, 2, 3}, {3, 2, 1, 0}, {2, 0, 3, 1}} {
		w := newReplicaBucket(t, false)
		for _, i := range order {
			w.ok(w.replicate(ReplicaPut, versions[i]))
			w.b.mustVerify()
		}
		w.history("r", "k", marker.VersionID, first.VersionID, imported.VersionID, NullVersion)
		got := w.version("r", "k", first.VersionID)
		w.equal([]any{got.ETag, got.Modified, got.Replica}, []any{first.ETag, first.Modified, true})
		w.equal(w.counters("r").Usage, Usage{NoncurrentObjects: 3, NoncurrentBytes: 15, DeleteMarkers: 1})

		replaced := sourceVersion(3) // written while versioning was suspended
		replaced.VersionID = ""
		w.ok(w.replicate(ReplicaPut, replaced))
		w.ok(w.replicate(ReplicaDelete, marker))
		w.history("r", "k", NullVersion, first.VersionID, imported.VersionID)
		w.b.mustVerify()

		w.ok(w.PromoteReplica(t.Context(), "r"))
		own := w.put("r", "k", 1)
		w.history("r", "k", own.VersionID, NullVersion, first.VersionID, imported.VersionID)
		w.b.mustVerify()
	}
}

func TestReplicaRefusesStaleAndConflictingWrites(t *testing.T) {
	w, ctx, v := newReplicaBucket(t, false), t.Context(), sourceVersion(1)
	latePut := w.replicaWrite(ReplicaPut, v)
	w.ok(w.replicate(ReplicaPut, v))
	w.is(w.WriteReplica(ctx, latePut), ErrObjectChanged)

	v.Tags = Tags{"state": "old"}
	lateUpdate := w.replicaWrite(ReplicaUpdate, v)
	v.Tags = Tags{"state": "new"}
	w.ok(w.replicate(ReplicaUpdate, v))
	w.is(w.WriteReplica(ctx, lateUpdate), ErrObjectChanged)
	w.equal(w.version("r", "k", "").Tags, v.Tags)

	w.is(w.replicate(ReplicaPut, v), ErrReplicaDiverged) // the bytes of a version never change
	twin := sourceVersion(1)
	twin.VersionID = newVersionID(twin.Seq, [16]byte{15: 0xee})
	w.is(w.replicate(ReplicaPut, twin), ErrReplicaDiverged)

	for _, spoil := range []func(*ReplicaWrite){
		func(x *ReplicaWrite) { x.Version.Seq++ },
		func(x *ReplicaWrite) { x.Version.Size++ },
		func(x *ReplicaWrite) { x.Version.VersionID = "foreign" },
		func(x *ReplicaWrite) { x.Version.DeleteMarker = true },
		func(x *ReplicaWrite) { x.Versioning = Unversioned },
		func(x *ReplicaWrite) { x.Op = ReplicaUpdate },
	} {
		write := w.replicaWrite(ReplicaPut, sourceVersion(5))
		spoil(&write)
		w.is(w.WriteReplica(ctx, write), ErrInvalid)
	}
	other := w.replicaWrite(ReplicaPut, sourceVersion(6))
	other.Source++
	w.is(w.WriteReplica(ctx, other), ErrOtherSource)
	w.b.mustVerify()
}

func TestReplicaRefusesClientsUntilItIsPromoted(t *testing.T) {
	w, ctx := newReplicaBucket(t, false), t.Context()
	w.ok(w.replicate(ReplicaPut, sourceVersion(1)))
	stored := w.version("r", "k", "")
	_, put := w.tryPut("r", "k", 1, Lock{})
	_, hide := w.DeleteCurrent(ctx, "r", "k", nil)
	_, destroy := w.DeleteVersions(ctx, "r", []VersionDelete{{Key: "k", ID: stored.VersionID}}, false)
	_, move := w.CopyObject(ctx, CopyObject{Source: stored, Bucket: "b", Key: "k", Move: true})
	_, restore := w.BeginRestore(ctx, RestoreRequest{Bucket: "r", To: testClock.Add(-time.Hour), Inexact: true})
	refusals := []error{
		put, hide, destroy, move, restore,
		w.ChangeVersion(ctx, VersionChange{Seen: stored, Tags: &Tags{"a": "b"}}),
		w.CreateUpload(ctx, Upload{UploadRef: UploadRef{"r", "k", testUpload(1)}}),
	}
	for _, err := range refusals {
		w.is(err, ErrReplicaBucket)
	}
	copied, err := w.CopyObject(ctx, CopyObject{Source: stored, Bucket: "b", Key: "k"})
	w.ok(err)
	w.equal(copied.Replica, false)

	w.is(w.MakeReplica(ctx, "b"), ErrBucketNotEmpty)
	w.is(w.PromoteReplica(ctx, "b"), ErrNotReplica)
	w.pass(time.Hour)
	w.ok(w.PromoteReplica(ctx, "r"))
	w.ok(w.PromoteReplica(ctx, "r"))
	w.equal(w.counters("r").Horizon, w.clock)
	w.is(w.replicate(ReplicaPut, sourceVersion(2)), ErrNotReplica)
}

func TestReplicaEnforcesRetention(t *testing.T) {
	w, ctx := newReplicaBucket(t, true), t.Context()
	for i, mode := range []LockMode{Compliance, Governance} {
		v := sourceVersion(uint64(i))
		v.Lock = Lock{Retention: Retention{mode, testClock.Add(time.Hour)}, Hold: HoldOn}
		w.ok(w.replicate(ReplicaPut, v))
		v.Lock.Until = testClock.Add(2 * time.Hour)
		w.ok(w.replicate(ReplicaUpdate, v))
		v.Lock.Until = testClock.Add(time.Minute)
		for _, op := range []ReplicaOp{ReplicaUpdate, ReplicaDelete} {
			w.is(w.replicate(op, v), ErrObjectLocked)
			write := w.replicaWrite(op, v)
			write.Bypass = true
			w.is(w.WriteReplica(ctx, write), map[LockMode]error{Compliance: ErrObjectLocked}[mode])
		}
	}
	w.pass(3 * time.Hour)
	w.ok(w.replicate(ReplicaDelete, sourceVersion(0)))
	w.history("r", "k")

	locked := sourceVersion(1)
	locked.Lock.Hold = HoldOn
	w.is(newReplicaBucket(t, false).replicate(ReplicaPut, locked), ErrLockNotEnabled)
}
