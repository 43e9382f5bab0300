package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// findObject is like Catalog.Object, but reads the given rows.
func findObject(rows pebble.Reader, bucket, key string) (objects.Object, error) {
	o, err := objects.ReadVersion(rows, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return objects.Object{}, txn.ErrObjectNotFound
	}
	return o, err
}

// twice is a Catalog on a bench (a state machine without Raft) at cluster version 7. It applies each command
// twice. It fails the test if the duplicate has a different result or changes a row, or if a refused command
// changes a row.
type twice struct {
	*Catalog
	b     *bench
	t     *testing.T
	clock time.Time
	ids   uint64
}

var testClock = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// newTwice returns a twice with the unversioned bucket "b" and the given buckets.
func newTwice(t *testing.T, buckets ...objects.Bucket) *twice {
	t.Helper()
	w := &twice{b: newStockedBench(t), t: t, clock: testClock, ids: 1000}
	w.Catalog = New(&twiceReplica{twice: w})
	w.b.must(&RaiseVersion{To: txn.Version7})
	for _, b := range buckets {
		w.ok(w.CreateBucket(t.Context(), b))
	}
	return w
}

type twiceReplica struct {
	Replica
	twice       *twice
	generations txn.Generations
}

func (*twiceReplica) Sync(context.Context) error { return nil }
func (*twiceReplica) Recent() bool               { return false }
func (*twiceReplica) InService() error           { return nil }
func (*twiceReplica) Knows(txn.Version) bool     { return true }
func (*twiceReplica) Release(txn.Database)       {}
func (*twiceReplica) ReadFailed(err error) error { return err }

func (*twiceReplica) AwaitCopy(context.Context, uint64) error { return nil }

func (r *twiceReplica) Acquire() (txn.Database, error) { return r.twice.b.DB, nil }

func (r *twiceReplica) Generations() *txn.Generations {
	r.twice.b.Publish(&r.generations)
	return &r.generations
}

func (r *twiceReplica) Propose(_ context.Context, cmd txn.Command) ([]byte, error) {
	w := r.twice
	if _, err := EncodeCommand(cmd); err != nil {
		return nil, err
	}
	before := w.rows()
	first := w.b.apply(txn.Clocked(cmd, w.clock))[0]
	after := w.rows()
	if first.Code != txn.CodeOK && !maps.Equal(before, after) {
		w.t.Errorf("%T changed rows, but was refused: %v", cmd, first.Err())
	}
	if again := w.b.apply(txn.Clocked(cmd, w.clock.Add(time.Hour)))[0]; again.Code != first.Code || !slices.Equal(again.Payload, first.Payload) {
		w.t.Errorf("the duplicate of %T has the result %v, not %v", cmd, again, first)
	}
	if !maps.Equal(after, w.rows()) {
		w.t.Errorf("the duplicate of %T changed rows", cmd)
	}
	return first.Payload, first.Err()
}

// rows returns all rows, except for the log position and the rows that expire.
func (w *twice) rows() map[string]string {
	all := map[string]string{}
	w.ok(txn.Scan(w.b.DB, nil, func(k, v []byte) error {
		if !slices.Contains([]byte{txn.RowMeta, txn.RowRequest, txn.RowExpiry, txn.RowDone, txn.RowAttempt}, k[0]) {
			all[string(k)] = string(v)
		}
		return nil
	}))
	return all
}

func (w *twice) ok(err error) {
	w.t.Helper()
	w.is(err, nil)
}

func (w *twice) is(err, want error) {
	w.t.Helper()
	if !errors.Is(err, want) {
		w.t.Fatalf("got %v, want %v", err, want)
	}
}

func (w *twice) equal(got, want any) {
	w.t.Helper()
	if !reflect.DeepEqual(got, want) {
		w.t.Fatalf("got  %+v\nwant %+v", got, want)
	}
}

// pass advances the wall clock and registry time.
func (w *twice) pass(d time.Duration) {
	w.clock = w.clock.Add(d)
	w.b.now += layout.RegistryTime(d.Milliseconds())
	w.b.apply()
}

func (w *twice) part(size int64) objects.Part {
	w.ids++
	return testPart(0, size, w.b.attempt(w.ids))
}

func (w *twice) tryPut(bucket, key string, size int64, lock objects.Lock) (objects.Object, error) {
	part := w.part(size)
	return w.PutObject(w.t.Context(), objects.PutObject{Bucket: bucket, Key: key, ID: testUpload(w.ids), Part: part, Optional: objects.Optional{Lock: lock}})
}

func (w *twice) put(bucket, key string, size int64) objects.Object {
	w.t.Helper()
	o, err := w.tryPut(bucket, key, size, objects.Lock{})
	w.ok(err)
	return o
}

// upload opens an upload with one part, and returns the request that would complete it.
func (w *twice) upload(bucket, key string, lock objects.Lock) objects.CompleteUpload {
	w.t.Helper()
	part := w.part(5)
	ref := objects.UploadRef{Bucket: bucket, Key: key, ID: testUpload(w.ids)}
	w.ok(w.CreateUpload(w.t.Context(), objects.Upload{UploadRef: ref, Optional: objects.Optional{Lock: lock}}))
	w.ok(w.CommitPart(w.t.Context(), ref, part))
	return objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{}}}
}

func (w *twice) hide(bucket, key string) objects.VersionID {
	w.t.Helper()
	d, err := w.DeleteCurrent(w.t.Context(), bucket, key, nil)
	w.ok(err)
	w.equal(d.DeleteMarker, true)
	return d.VersionID
}

func (w *twice) delete(bucket string, d objects.VersionDelete, bypass bool) objects.DeleteOutcome {
	w.t.Helper()
	outcomes, err := w.DeleteVersions(w.t.Context(), bucket, []objects.VersionDelete{d}, bypass)
	w.ok(err)
	return outcomes[0]
}

func (w *twice) destroy(bucket, key string, id objects.VersionID) {
	w.t.Helper()
	out := w.delete(bucket, objects.VersionDelete{Key: key, ID: id}, false)
	w.ok(out.Err)
	w.equal(out.Found, true)
}

func (w *twice) version(bucket, key string, id objects.VersionID) objects.Object {
	w.t.Helper()
	o, parts, err := w.VersionParts(w.t.Context(), bucket, key, id)
	w.ok(err)
	w.equal(len(parts), o.Parts)
	return o
}

// history checks the IDs of a key's versions, newest first.
func (w *twice) history(bucket, key string, want ...objects.VersionID) {
	w.t.Helper()
	var got []objects.VersionID
	v, err := objects.CurrentVersion(w.b.DB, bucket, key)
	for ; v != nil; v, err = objects.VersionBelow(w.b.DB, v) {
		got = append(got, v.Version())
		w.equal(w.version(bucket, key, v.Version()), v.Object)
	}
	w.ok(err)
	w.equal(got, want)
}

func (w *twice) counters(bucket string) (u objects.UsageRow) {
	w.t.Helper()
	w.ok(txn.Find(w.b.DB, objects.UsageKey(bucket), u.Code, txn.ErrBucketNotFound))
	return u
}

func (w *twice) setVersioning(bucket string, s objects.VersioningState) {
	w.t.Helper()
	w.ok(w.ConfigureBucket(w.t.Context(), objects.BucketChange{Bucket: bucket, Versioning: s}))
}

var versionedBucket = objects.Bucket{Name: "v", Versioning: objects.VersioningEnabled}

func TestVersionsAreDemotedAndPromoted(t *testing.T) {
	w, ctx := newTwice(t), t.Context()
	old := w.put("b", "k\x00", 1)
	w.setVersioning("b", objects.VersioningEnabled)
	second := w.put("b", "k\x00", 20)
	third, err := w.CompleteUpload(ctx, w.upload("b", "k\x00", objects.Lock{}))
	w.ok(err)
	marker := w.hide("b", "k\x00")
	w.history("b", "k\x00", marker, third.VersionID, second.VersionID, objects.NullVersion)
	w.equal(w.counters("b").Usage, objects.Usage{NoncurrentObjects: 3, NoncurrentBytes: 26, DeleteMarkers: 1})
	w.equal(len(w.b.garbage()), 0)
	_, err = w.Object(ctx, "b", "k\x00")
	w.is(err, txn.ErrObjectNotFound)
	w.is(w.DeleteBucket(ctx, "b"), txn.ErrBucketNotEmpty)

	w.equal(w.delete("b", objects.VersionDelete{Key: "k\x00", ID: marker}, false), objects.DeleteOutcome{Deleted: objects.Deleted{VersionID: marker, DeleteMarker: true}, Found: true})
	w.equal(w.version("b", "k\x00", ""), third)
	w.destroy("b", "k\x00", second.VersionID)
	w.destroy("b", "k\x00", third.VersionID)
	w.equal(w.version("b", "k\x00", ""), old)
	w.equal(w.b.garbage(), map[layout.UploadID]bool{second.ID: true, third.ID: true})
	w.equal(w.counters("b").Usage, objects.Usage{Objects: 1, Bytes: 1})

	w.destroy("b", "k\x00", objects.NullVersion)
	w.equal(w.b.rows(txn.RowObject)+w.b.rows(txn.RowMarker)+w.b.rows(txn.RowVersion)+w.b.rows(txn.RowVersionID), 0)
	w.ok(w.DeleteBucket(ctx, "b"))
}

func TestSuspendedBucketKeepsOneNullVersion(t *testing.T) {
	w := newTwice(t)
	first := w.put("b", "k", 1)
	w.setVersioning("b", objects.VersioningEnabled)
	kept := w.put("b", "k", 20)
	w.setVersioning("b", objects.VersioningSuspended)
	second := w.put("b", "k", 300) // replaces a noncurrent null version
	w.history("b", "k", objects.NullVersion, kept.VersionID)
	w.equal(w.hide("b", "k"), objects.NullVersion) // replaces a current null version
	w.equal(w.hide("b", "k"), objects.NullVersion)
	w.equal(w.counters("b").Usage, objects.Usage{NoncurrentObjects: 1, NoncurrentBytes: 20, DeleteMarkers: 1})
	w.equal(w.b.garbage(), map[layout.UploadID]bool{first.ID: true, second.ID: true})
	third := w.put("b", "k", 4000)
	w.equal(w.b.rows(txn.RowMarker), 0)
	w.setVersioning("b", objects.VersioningEnabled)
	last := w.put("b", "k", 5)
	w.history("b", "k", last.VersionID, objects.NullVersion, kept.VersionID)
	w.equal(w.version("b", "k", objects.NullVersion), third)
}

func TestVersionIDsAreComparedWhole(t *testing.T) {
	w := newTwice(t, versionedBucket)
	w.put("b", "k", 1)
	id := w.put("v", "k", 1).VersionID
	w.put("v", "k", 1)
	for _, c := range []struct {
		bucket, key string
		id          objects.VersionID
		want        error
	}{
		{"v", "k", id, nil},
		{"v", "other", id, txn.ErrVersionNotFound},
		{"v", "k", id[:16] + "ffffffffffffffff", txn.ErrVersionNotFound},
		{"v", "k", objects.NullVersion, txn.ErrVersionNotFound},
		{"v", "k", id[1:], txn.ErrInvalidVersionID},
		{"v", "k", id[:20] + "F" + id[21:], txn.ErrInvalidVersionID},
		{"v", "k", objects.VersionID(strings.Repeat("a", 5000)), txn.ErrInvalidVersionID},
		{"b", "k", id, txn.ErrInvalidVersionID},
		{"b", "k", objects.NullVersion, nil},
	} {
		_, err := w.ObjectVersion(t.Context(), c.bucket, c.key, c.id)
		w.is(err, c.want)
		if c.want == nil {
			continue
		}
		out := w.delete(c.bucket, objects.VersionDelete{Key: c.key, ID: c.id}, false)
		if out.Found || (out.Err == nil) != errors.Is(c.want, txn.ErrVersionNotFound) {
			t.Errorf("delete of %q: %+v", c.id, out)
		}
	}
}

func TestStampsFollowTheLog(t *testing.T) {
	w := newTwice(t, versionedBucket)
	start := w.counters("v")
	w.equal(start, objects.UsageRow{Seq: uint64(testClock.UnixMicro()), Base: uint64(testClock.UnixMicro()), Stamp: testClock, Horizon: testClock})
	w.clock = testClock.Add(time.Hour + 1500*time.Microsecond)
	stamp := testClock.Add(time.Hour + time.Millisecond)
	w.equal(w.put("v", "k", 1).Modified, stamp)
	w.clock = stamp.Add(-objects.MaxClockStep)
	w.equal(w.put("v", "k", 1).Modified, stamp)
	w.b.must(&objects.DeleteObject{Request: testRequest(99), Bucket: "v", Key: "k"}) // this command carries no wall clock
	w.equal(w.version("v", "k", "").Modified, stamp)
	w.setVersioning("v", objects.VersioningSuspended)
	w.setVersioning("v", objects.VersioningEnabled)
	if u := w.counters("v"); u.Base != start.Base || u.Horizon != start.Horizon || w.b.rows(txn.RowEvent) != 0 {
		t.Errorf("the restore window has moved: %+v", u)
	}

	w.clock = w.clock.Add(-time.Millisecond)
	o := w.put("v", "k", 1)
	events, _, err := topology.LastEvents(w.b.DB, 10)
	w.ok(err)
	if u := w.counters("v"); o.Modified != w.clock || u.Horizon != w.clock || u.Base != o.Seq-1 || len(events) != 1 || events[0].Kind != topology.EventBucketClock {
		t.Errorf("after the clock was corrected: %v, %+v, %+v", o.Modified, u, events)
	}
}

func TestPermanentDeletesRaiseTheHorizon(t *testing.T) {
	w := newTwice(t, versionedBucket)
	var versions []objects.Object
	for range 4 {
		w.pass(time.Minute)
		versions = append(versions, w.put("v", "k", 1))
	}
	lone := w.hide("v", "absent")
	w.pass(time.Minute)
	w.destroy("v", "absent", lone)
	w.equal(w.counters("v").Horizon, testClock)
	w.destroy("v", "k", versions[1].VersionID)
	w.destroy("v", "k", versions[0].VersionID)
	w.equal(w.counters("v").Horizon, versions[2].Modified)
	w.destroy("v", "k", versions[3].VersionID)
	w.equal(w.counters("v").Horizon, w.clock)
}

func TestDeleteConditionsAreCheckedWhenApplied(t *testing.T) {
	w := newTwice(t, versionedBucket)
	first, second := w.put("v", "k", 1), w.put("v", "k", 2)
	try := func(d objects.VersionDelete, found bool, want error) objects.DeleteOutcome {
		t.Helper()
		d.Key = "k"
		out := w.delete("v", d, false)
		w.is(out.Err, want)
		w.equal(out.Found, found)
		return out
	}
	try(objects.VersionDelete{ID: second.VersionID, When: objects.DeleteIfNoncurrent}, true, txn.ErrObjectChanged)
	try(objects.VersionDelete{ID: second.VersionID, When: objects.DeleteIfLoneMarker}, true, txn.ErrObjectChanged)
	try(objects.VersionDelete{ID: second.VersionID, Seen: &first}, true, txn.ErrObjectChanged)
	try(objects.VersionDelete{Seen: &first, When: objects.DeleteCurrentIfSeen}, true, txn.ErrObjectChanged)
	try(objects.VersionDelete{When: objects.DeleteCurrentIfSeen}, false, txn.ErrInvalid)
	try(objects.VersionDelete{When: objects.DeleteIfNoncurrent}, false, txn.ErrInvalid)
	marker := try(objects.VersionDelete{ID: second.VersionID, Seen: &second, When: objects.DeleteCurrentIfSeen}, true, nil).VersionID
	try(objects.VersionDelete{Seen: &second, When: objects.DeleteCurrentIfSeen}, false, nil)
	try(objects.VersionDelete{ID: marker, When: objects.DeleteIfLoneMarker}, true, txn.ErrObjectChanged)
	w.history("v", "k", marker, second.VersionID, first.VersionID)
	try(objects.VersionDelete{ID: first.VersionID, Seen: &first, When: objects.DeleteIfNoncurrent}, true, nil)
	try(objects.VersionDelete{ID: second.VersionID, When: objects.DeleteIfNoncurrent}, true, nil)
	try(objects.VersionDelete{ID: marker, When: objects.DeleteIfLoneMarker}, true, nil)
	w.history("v", "k")
}

func TestLongDeleteListsAreSplit(t *testing.T) {
	w := newTwice(t, versionedBucket)
	list := make([]objects.VersionDelete, 2*objects.MaxDeletes+1)
	for i := range list {
		if list[i].Key = fmt.Sprint(i); i < objects.MaxDeletes {
			list[i].Key = fmt.Sprintf("%0*d", txn.MaxKeySize, i)
		}
	}
	for _, markers := range []int{len(list), 0} { // first add a marker to each key, then remove it
		outcomes, err := w.DeleteVersions(t.Context(), "v", list, false)
		w.ok(err)
		w.equal(len(outcomes), len(list))
		w.equal(w.counters("v").Usage, objects.Usage{DeleteMarkers: int64(markers)})
		for i, out := range outcomes {
			list[i].ID = out.VersionID
		}
	}
}

func TestCopiesAndMovesOfVersions(t *testing.T) {
	w, ctx := newTwice(t, versionedBucket), t.Context()
	first, second := w.put("v", "k", 1), w.put("v", "k", 20)
	back := objects.CopyObject{Source: first, Bucket: "v", Key: "k"}
	_, err := w.CopyObject(ctx, back)
	w.is(err, txn.ErrObjectChanged)
	back.SourceByID = true
	third, err := w.CopyObject(ctx, back)
	w.ok(err)
	w.destroy("v", "k", first.VersionID)
	w.equal(len(w.b.garbage()), 0)

	tags := objects.Tags{"a": "1"}
	third, err = w.CopyObject(ctx, objects.CopyObject{Source: third, Bucket: "v", Key: "k", Modified: third.Modified, Move: true, Optional: objects.Optional{Tags: tags}})
	w.ok(err)
	w.history("v", "k", third.VersionID, second.VersionID)
	w.equal(w.version("v", "k", "").Tags, tags)

	moved, err := w.CopyObject(ctx, objects.CopyObject{Source: third, Bucket: "v", Key: "moved", Move: true})
	w.ok(err)
	w.history("v", "k", w.version("v", "k", "").VersionID, third.VersionID, second.VersionID)
	w.equal(w.counters("v").Usage, objects.Usage{Objects: 1, Bytes: 1, NoncurrentObjects: 2, NoncurrentBytes: 21, DeleteMarkers: 1})
	plain, err := w.CopyObject(ctx, objects.CopyObject{Source: moved, Bucket: "b", Key: "k", Move: true})
	w.ok(err)
	w.equal(plain.HasVersion(), false)
	w.equal(w.counters("b"), objects.UsageRow{Usage: objects.Usage{Objects: 1, Bytes: 1}})
}

// An object that shares its parts must not be appendable, because an append would change every version that uses
// those parts.
func TestSharedPartsAreNeverAppendable(t *testing.T) {
	w, ctx := newTwice(t, objects.Bucket{Name: "plain"}), t.Context()
	log, err := w.AppendObject(ctx, objects.AppendObject{Bucket: "b", Key: "log", Create: true, ID: testUpload(1), Part: w.part(3)})
	w.ok(err)
	w.setVersioning("b", objects.VersioningSuspended)
	next := objects.AppendObject{Bucket: "b", Key: "log", ID: log.ID, Position: 3, Part: w.part(3)}
	next.Part.Number = 1
	_, err = w.AppendObject(ctx, next)
	w.is(err, txn.ErrVersioned)
	w.setVersioning("b", objects.VersioningEnabled)
	_, err = w.CopyObject(ctx, objects.CopyObject{Source: log, Bucket: "plain", Key: "log", Move: true})
	w.ok(err)
	next.Bucket = "plain"
	_, err = w.AppendObject(ctx, next)
	w.is(err, txn.ErrNotAppendable)
	w.equal(w.version("b", "log", objects.NullVersion).Appendable, false)
}

func TestChangeVersionWorksInPlace(t *testing.T) {
	w, ctx := newTwice(t, versionedBucket), t.Context()
	first, second := w.put("v", "k", 1), w.put("v", "k", 2)
	before := w.counters("v")
	change := objects.VersionChange{Seen: first, Tags: &objects.Tags{"a": "1"}, PublicRead: new(true)}
	w.is(w.ChangeVersion(ctx, change), txn.ErrObjectChanged)
	change.ByID = true
	w.ok(w.ChangeVersion(ctx, change))
	w.is(w.ChangeVersion(ctx, change), txn.ErrObjectChanged)
	first.Tags, first.PublicRead = *change.Tags, true
	w.equal(w.version("v", "k", first.VersionID), first)
	w.equal(w.version("v", "k", ""), second)
	w.equal(w.counters("v"), before)
	w.is(w.ChangeVersion(ctx, objects.VersionChange{Seen: second, Hold: objects.HoldOn}), txn.ErrLockNotEnabled)
	w.is(w.ChangeVersion(ctx, objects.VersionChange{Seen: w.version("v", "k", w.hide("v", "k")), Tags: &objects.Tags{}}), txn.ErrInvalid)
}

func TestRestoringBucketIsClosed(t *testing.T) {
	w, ctx := newTwice(t, versionedBucket), t.Context()
	o, plain, complete := w.put("v", "k", 1), w.put("b", "k", 1), w.upload("v", "k", objects.Lock{})
	w.version("v", "k", "") // fills the cache
	closed := versionedBucket
	closed.Restoring = true
	w.b.Begin()
	w.ok(errors.Join(w.b.Put(txn.BucketKey("v"), closed.Code), w.b.Commit(w.b.index, 1)))

	second := func(_ any, err error) error { return err }
	_, _, parts := w.ObjectParts(ctx, "v", "k")
	for i, err := range []error{
		parts,
		second(w.Object(ctx, "v", "k")),
		second(w.Object(ctx, "v", "absent")),
		second(w.ObjectVersion(ctx, "v", "k", o.VersionID)),
		second(w.Objects(ctx, "v", objects.ListQuery{Limit: 1})),
		second(w.tryPut("v", "k", 1, objects.Lock{})),
		second(w.CompleteUpload(ctx, complete)),
		second(w.CopyObject(ctx, objects.CopyObject{Source: o, Bucket: "b", Key: "k"})),
		second(w.CopyObject(ctx, objects.CopyObject{Source: plain, Bucket: "v", Key: "k"})),
		second(w.DeleteVersions(ctx, "v", []objects.VersionDelete{{Key: "k", ID: o.VersionID}}, true)),
		w.DeleteObject(ctx, "v", "k"),
		w.ExpireObject(ctx, o),
		w.ChangeVersion(ctx, objects.VersionChange{Seen: o, Tags: &objects.Tags{"a": "1"}}),
		w.ConfigureBucket(ctx, objects.BucketChange{Bucket: "v", Versioning: objects.VersioningSuspended}),
		w.DeleteBucket(ctx, "v"),
	} {
		if !errors.Is(err, txn.ErrBucketRestoring) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
