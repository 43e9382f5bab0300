package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

const testSource objects.FeedID = 7

func replicaSamples() []txn.Command {
	version := objects.Object{Bucket: "photos", Key: "ü", Size: 5, ETag: "abc-2", Modified: testClock, Seq: 1 << 50, VersionID: objects.NewVersionID(1<<50, testRequest(7))}
	retained, consumer := version, objects.ConsumerID{Bucket: "photos", Feed: 1 << 63, Target: "site-2"}
	retained.ObjectSync = objects.ObjectSync{Replica: true, Damaged: true, Retained: testClock}
	return []txn.Command{
		&transfer.SetReplica{Request: testRequest(140), Bucket: "photos", Replica: true, Reuse: false},
		&transfer.SetReplica{Request: testRequest(140), Bucket: "photos", Replica: true, Reuse: true},
		&transfer.WriteReplica{Request: testRequest(141), ReplicaWrite: transfer.ReplicaWrite{Op: transfer.ReplicaRetain, Source: testSource, Link: testRequest(1), Version: retained}},
		&transfer.ReportToReplica{Request: testRequest(142), ReplicaReport: transfer.ReplicaReport{Bucket: "photos", Source: testSource, Known: transfer.Checkpoint{Link: testRequest(1), Number: 300}, To: transfer.Checkpoint{Link: testRequest(2), Number: 1}, NewCopy: true, Complete: true, Versioning: objects.VersioningSuspended}},
		&transfer.ReportToReplica{Request: testRequest(142), ReplicaReport: transfer.ReplicaReport{Bucket: "photos", Source: testSource, Defaults: transfer.SourceDefaults{Known: true, Retention: objects.DefaultRetention{Mode: txn.Compliance, Days: 300}, Encryption: true}}},
		&transfer.SaveCheckpoint{Feed: objects.FeedRef{Bucket: "photos", ID: 1 << 63}, To: transfer.HistoryLink{Target: "site-2", Checkpoint: transfer.Checkpoint{Link: testRequest(2), Number: 300}}, Keep: testRequest(1)},
		&feeds.RestartConsumer{Request: testRequest(144), ID: consumer, Receipt: &objects.Receipt{Address: 1 << 63, Replica: true, Copy: testRequest(3), Writes: 300, Damaged: 2, Diverged: true}},
		&transfer.MarkDamaged{Bucket: "photos", Key: "ü", Version: version.VersionID, Upload: testUpload(3)},
		&feeds.AdvanceCommand{Request: testRequest(121), Previous: testRequest(120), Advance: feeds.Advance{
			ID: consumer, Put: []objects.Retry{{Key: "k", Since: testClock, Deleted: 1 << 50}},
			Receipt: &objects.Receipt{Address: 3, Key: "ü", Change: 1 << 50, Deleted: true, CopyKey: "k", CopyChange: 7},
		}},
		&objects.DeleteVersions{Request: testRequest(103), Bucket: "photos", List: []objects.VersionDeleteEntry{{Key: "ü", ID: objects.NullVersion}}, Retained: true},
		&transfer.WriteReplica{Request: testRequest(141), SeenDigest: [16]byte{1}, ReplicaWrite: transfer.ReplicaWrite{
			Op: transfer.ReplicaPut, Source: testSource, Version: version, Bypass: true,
			Content: &objects.Content{ID: testUpload(3), Parts: 2}, Superseded: testClock, Versioning: objects.VersioningEnabled,
		}},
		&transfer.WriteReplica{Request: testRequest(141), ReplicaWrite: transfer.ReplicaWrite{
			Op: transfer.ReplicaLink, Source: testSource, Link: testRequest(1), Version: version,
			From: transfer.LinkSource{Key: "k", Version: objects.NullVersion, Digest: [16]byte{2}, DataKey: []byte{3}, Remove: true, Swap: true, SwappedKey: []byte{4}},
		}},
		&feeds.AdvanceCommand{Request: testRequest(121), Previous: testRequest(120), Advance: feeds.Advance{
			ID: consumer, Put: []objects.Retry{{Key: "k", Since: testClock, Rename: objects.Rename{To: "ü", Seq: 1 << 50, Size: 5, ETag: "abc-2", Copied: true}}},
		}},
	}
}

func newReplicaBucket(t *testing.T, lock bool) *twice {
	w := newTwice(t, objects.Bucket{Name: "r", ObjectLock: lock})
	w.ok(w.MakeReplica(t.Context(), "r"))
	return w
}

// sourceVersion returns the nth version of the key "k" at the source. Its change number is higher than those of
// the replica.
func sourceVersion(n uint64) objects.Object {
	seq := 1<<55 + n
	return objects.Object{Bucket: "r", Key: "k", Size: 5, ETag: "etag-3", Seq: seq, VersionID: objects.NewVersionID(seq, testRequest(9)), Modified: testClock.Add(time.Duration(n) * time.Second)}
}

// replicaWrite returns a write whose precondition matches the replica's current state.
func (w *twice) replicaWrite(op transfer.ReplicaOp, o objects.Object) transfer.ReplicaWrite {
	write := transfer.ReplicaWrite{Op: op, Source: testSource, Version: o, Versioning: objects.VersioningEnabled}
	if seen, err := w.ObjectVersion(w.t.Context(), o.Bucket, o.Key, o.Version()); err == nil {
		write.Seen = &seen
	}
	if op == transfer.ReplicaPut && !o.DeleteMarker {
		part := w.part(o.Size)
		write.Content = &objects.Content{ID: testUpload(w.ids), Part: part}
	}
	return write
}

func (w *twice) replicate(op transfer.ReplicaOp, o objects.Object) error {
	return w.WriteReplica(w.t.Context(), w.replicaWrite(op, o))
}

func TestReplicaOrdersVersionsThatArriveInAnyOrder(t *testing.T) {
	null, imported, first, marker := sourceVersion(0), sourceVersion(0), sourceVersion(1), sourceVersion(2)
	null.Seq, null.VersionID = 0, ""
	imported.Seq, imported.VersionID = objects.FirstSeq-1, "from-another-store"
	marker.DeleteMarker, marker.Size, marker.ETag = true, 0, ""
	versions := []objects.Object{null, imported, first, marker}
	for _, order := range [][]int{{0, 1, 2, 3}, {3, 2, 1, 0}, {2, 0, 3, 1}} {
		w := newReplicaBucket(t, false)
		for _, i := range order {
			w.ok(w.replicate(transfer.ReplicaPut, versions[i]))
			w.b.mustVerify()
		}
		w.history("r", "k", marker.VersionID, first.VersionID, imported.VersionID, objects.NullVersion)
		got := w.version("r", "k", first.VersionID)
		w.equal([]any{got.ETag, got.Modified, got.Replica}, []any{first.ETag, first.Modified, true})
		w.equal(w.counters("r").Usage, objects.Usage{NoncurrentObjects: 3, NoncurrentBytes: 15, DeleteMarkers: 1})

		replaced := sourceVersion(3) // written while versioning was suspended
		replaced.VersionID = ""
		w.ok(w.replicate(transfer.ReplicaPut, replaced))
		w.ok(w.replicate(transfer.ReplicaDelete, marker))
		w.history("r", "k", objects.NullVersion, first.VersionID, imported.VersionID)
		w.b.mustVerify()

		w.ok(w.PromoteReplica(t.Context(), "r"))
		own := w.put("r", "k", 1)
		w.history("r", "k", own.VersionID, objects.NullVersion, first.VersionID, imported.VersionID)
		w.b.mustVerify()
	}
}

func TestReplicaRefusesStaleAndConflictingWrites(t *testing.T) {
	w, ctx, v := newReplicaBucket(t, false), t.Context(), sourceVersion(1)
	latePut := w.replicaWrite(transfer.ReplicaPut, v)
	w.ok(w.replicate(transfer.ReplicaPut, v))
	w.is(w.WriteReplica(ctx, latePut), txn.ErrObjectChanged)

	v.Tags = objects.Tags{"state": "old"}
	lateUpdate := w.replicaWrite(transfer.ReplicaUpdate, v)
	v.Tags = objects.Tags{"state": "new"}
	w.ok(w.replicate(transfer.ReplicaUpdate, v))
	w.is(w.WriteReplica(ctx, lateUpdate), txn.ErrObjectChanged)
	w.equal(w.version("r", "k", "").Tags, v.Tags)

	w.is(w.replicate(transfer.ReplicaPut, v), txn.ErrReplicaDiverged) // the data of a version never changes
	conflicting := sourceVersion(1)
	conflicting.VersionID = objects.NewVersionID(conflicting.Seq, [16]byte{15: 0xee})
	w.is(w.replicate(transfer.ReplicaPut, conflicting), txn.ErrReplicaDiverged)

	for _, spoil := range []func(*transfer.ReplicaWrite){
		func(x *transfer.ReplicaWrite) { x.Version.Seq++ },
		func(x *transfer.ReplicaWrite) { x.Version.Size++ },
		func(x *transfer.ReplicaWrite) { x.Version.VersionID = "foreign" },
		func(x *transfer.ReplicaWrite) { x.Version.DeleteMarker = true },
		func(x *transfer.ReplicaWrite) { x.Versioning = objects.Unversioned },
		func(x *transfer.ReplicaWrite) { x.Op = transfer.ReplicaUpdate },
	} {
		write := w.replicaWrite(transfer.ReplicaPut, sourceVersion(5))
		spoil(&write)
		w.is(w.WriteReplica(ctx, write), txn.ErrInvalid)
	}
	other := w.replicaWrite(transfer.ReplicaPut, sourceVersion(6))
	other.Source++
	w.is(w.WriteReplica(ctx, other), txn.ErrOtherSource)
	w.b.mustVerify()
}

func TestReplicaRefusesClientsUntilItIsPromoted(t *testing.T) {
	w, ctx := newReplicaBucket(t, false), t.Context()
	w.ok(w.replicate(transfer.ReplicaPut, sourceVersion(1)))
	stored := w.version("r", "k", "")
	_, put := w.tryPut("r", "k", 1, objects.Lock{})
	_, hide := w.DeleteCurrent(ctx, "r", "k", nil)
	_, destroy := w.DeleteVersions(ctx, "r", []objects.VersionDelete{{Key: "k", ID: stored.VersionID}}, false)
	_, move := w.CopyObject(ctx, objects.CopyObject{Source: stored, Bucket: "b", Key: "k", Move: true})
	_, restore := w.BeginRestore(ctx, transfer.RestoreRequest{Bucket: "r", To: testClock.Add(-time.Hour), Inexact: true})
	refusals := []error{
		put, hide, destroy, move, restore,
		w.ChangeVersion(ctx, objects.VersionChange{Seen: stored, Tags: &objects.Tags{"a": "b"}}),
		w.CreateUpload(ctx, objects.Upload{UploadRef: objects.UploadRef{Bucket: "r", Key: "k", ID: testUpload(1)}}),
	}
	for _, err := range refusals {
		w.is(err, txn.ErrReplicaBucket)
	}
	copied, err := w.CopyObject(ctx, objects.CopyObject{Source: stored, Bucket: "b", Key: "k"})
	w.ok(err)
	w.equal(copied.Replica, false)

	w.is(w.MakeReplica(ctx, "b"), txn.ErrBucketNotEmpty)
	w.is(w.PromoteReplica(ctx, "b"), txn.ErrNotReplica)
	w.pass(time.Hour)
	w.ok(w.PromoteReplica(ctx, "r"))
	w.ok(w.PromoteReplica(ctx, "r"))
	w.equal(w.counters("r").Horizon, w.clock)
	w.is(w.replicate(transfer.ReplicaPut, sourceVersion(2)), txn.ErrNotReplica)
}

func TestReplicaEnforcesRetention(t *testing.T) {
	w, ctx := newReplicaBucket(t, true), t.Context()
	for i, mode := range []txn.LockMode{txn.Compliance, txn.Governance} {
		v := sourceVersion(uint64(i))
		v.Lock = objects.Lock{Retention: txn.Retention{Mode: mode, Until: testClock.Add(time.Hour)}, Hold: objects.HoldOn}
		w.ok(w.replicate(transfer.ReplicaPut, v))
		v.Lock.Until = testClock.Add(2 * time.Hour)
		w.ok(w.replicate(transfer.ReplicaUpdate, v))
		v.Lock.Until = testClock.Add(time.Minute)
		for _, op := range []transfer.ReplicaOp{transfer.ReplicaUpdate, transfer.ReplicaDelete} {
			w.is(w.replicate(op, v), txn.ErrObjectLocked)
			write := w.replicaWrite(op, v)
			write.Bypass = true
			w.is(w.WriteReplica(ctx, write), map[txn.LockMode]error{txn.Compliance: txn.ErrObjectLocked}[mode])
		}
	}
	w.pass(3 * time.Hour)
	w.ok(w.replicate(transfer.ReplicaDelete, sourceVersion(0)))
	w.history("r", "k")

	locked := sourceVersion(1)
	locked.Lock.Hold = objects.HoldOn
	w.is(newReplicaBucket(t, false).replicate(transfer.ReplicaPut, locked), txn.ErrLockNotEnabled)
}
