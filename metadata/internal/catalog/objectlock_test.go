package catalog

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

const (
	oneDay  = 24 * time.Hour
	oneYear = 365 * oneDay
)

// lockBucket has the name and the owner that the commands returned by samples use.
var lockBucket = objects.Bucket{Name: "photos", Owner: "usr-1", ObjectLock: true}

func (w *twice) retain(mode txn.LockMode, d time.Duration) objects.Lock {
	return objects.Lock{Retention: txn.Retention{Mode: mode, Until: w.clock.Add(d)}}
}

func (w *twice) putLocked(lock objects.Lock) objects.Object {
	w.t.Helper()
	o, err := w.tryPut("photos", "k", 7, lock)
	w.ok(err)
	return o
}

func (w *twice) tryDestroy(o objects.Object, bypass bool) error {
	return w.delete(o.Bucket, objects.VersionDelete{Key: o.Key, ID: o.Version()}, bypass).Err
}

func (w *twice) changeLock(o objects.Object, change objects.VersionChange) error {
	change.Seen, change.ByID = w.version(o.Bucket, o.Key, o.Version()), true
	return w.ChangeVersion(w.t.Context(), change)
}

func TestLockSettingsOfABucket(t *testing.T) {
	w, ctx := newTwice(t), t.Context()
	week := objects.DefaultRetention{Mode: txn.Governance, Days: 7}
	for _, c := range []struct {
		change objects.BucketChange
		want   error
	}{
		{objects.BucketChange{EnableLock: true}, txn.ErrBucketState},
		{objects.BucketChange{Versioning: objects.VersioningEnabled, DefaultRetention: &week}, txn.ErrLockNotEnabled},
		{objects.BucketChange{Versioning: objects.VersioningSuspended, EnableLock: true}, txn.ErrBucketState},
		{objects.BucketChange{Versioning: objects.VersioningEnabled, EnableLock: true, DefaultRetention: &week}, nil},
		{objects.BucketChange{Versioning: objects.VersioningSuspended}, txn.ErrBucketState},
		{objects.BucketChange{DefaultRetention: &objects.DefaultRetention{Mode: txn.Compliance}}, txn.ErrInvalid},
		{objects.BucketChange{DefaultRetention: &objects.DefaultRetention{Mode: txn.Compliance, Days: 1, Years: 1}}, txn.ErrInvalid},
		{objects.BucketChange{DefaultRetention: &objects.DefaultRetention{Mode: txn.Compliance, Years: objects.MaxRetentionYears + 1}}, txn.ErrInvalid},
		{objects.BucketChange{Quota: &objects.Quota{Bytes: -2}}, txn.ErrInvalid},
		{objects.BucketChange{}, nil},
	} {
		c.change.Bucket = "b"
		w.is(w.ConfigureBucket(ctx, c.change), c.want)
	}
	want := objects.Bucket{Name: "b", Owner: "me", Versioning: objects.VersioningEnabled, ObjectLock: true, DefaultRetention: week}
	got, err := w.Bucket(ctx, "b")
	w.ok(err)
	w.equal(got, want)

	w.is(w.CreateBucket(ctx, objects.Bucket{Name: "new", ObjectLock: true, Versioning: objects.VersioningSuspended}), txn.ErrBucketState)
	w.is(w.CreateBucket(ctx, objects.Bucket{Name: "new", Restoring: true}), txn.ErrInvalid)
	w.ok(w.CreateBucketWithPolicy(ctx, objects.Bucket{Name: "new", Owner: "me", ObjectLock: true, DefaultRetention: week}, []byte("{}")))
	permissions, err := w.BucketPermissions(ctx, "new")
	w.ok(err)
	want.Name = "new"
	w.equal(permissions, objects.BucketPermissions{Bucket: want, Policy: []byte("{}")})
}

func TestRequestedLocksAreAppliedOrRefused(t *testing.T) {
	w, ctx := newTwice(t, lockBucket, versionedBucket), t.Context()
	source := w.put("b", "source", 1)
	for _, c := range []struct {
		bucket string
		lock   objects.Lock
		want   error
	}{
		{"b", w.retain(txn.Governance, oneDay), txn.ErrLockNotEnabled},
		{"v", objects.Lock{Hold: objects.HoldOn}, txn.ErrLockNotEnabled},
		{"photos", w.retain(txn.Compliance, 0), txn.ErrRetentionPast},
		{"photos", objects.Lock{Retention: txn.Retention{Mode: txn.Compliance}}, txn.ErrInvalid},
		{"photos", objects.Lock{Retention: txn.Retention{Until: testClock}}, txn.ErrInvalid},
		{"photos", objects.Lock{Retention: txn.Retention{Mode: txn.Compliance, Until: testClock.AddDate(600_000, 0, 0)}}, txn.ErrInvalid},
	} {
		with := objects.Optional{Lock: c.lock}
		_, err := w.tryPut(c.bucket, "k", 1, c.lock)
		w.is(err, c.want)
		w.is(w.CreateUpload(ctx, objects.Upload{UploadRef: objects.UploadRef{Bucket: c.bucket, Key: "k", ID: testUpload(w.ids + 1e6)}, Optional: with}), c.want)
		for _, move := range []bool{false, true} {
			_, err = w.CopyObject(ctx, objects.CopyObject{Source: source, Bucket: c.bucket, Key: "k", Move: move, Optional: with})
			w.is(err, c.want)
		}
	}
	_, err := w.AppendObject(ctx, objects.AppendObject{Bucket: "b", Key: "log", Create: true, ID: testUpload(1), Part: w.part(1), Optional: objects.Optional{Lock: objects.Lock{Hold: objects.HoldOn}}})
	w.is(err, txn.ErrLockNotEnabled)

	copied, err := w.CopyObject(ctx, objects.CopyObject{Source: w.putLocked(w.retain(txn.Compliance, oneDay)), Bucket: "photos", Key: "copy"})
	w.ok(err)
	w.equal(copied.Lock, objects.Lock{})
}

func TestDefaultRetention(t *testing.T) {
	bucket := lockBucket
	bucket.DefaultRetention = objects.DefaultRetention{Mode: txn.Compliance, Years: 1}
	w, ctx := newTwice(t, bucket), t.Context()
	complete := w.upload("photos", "k", objects.Lock{Hold: objects.HoldOn})
	w.pass(time.Hour)
	want := objects.Lock{Retention: txn.Retention{Mode: txn.Compliance, Until: w.clock.AddDate(1, 0, 0)}, NotBefore: w.b.now + layout.RegistryTime(oneYear.Milliseconds())}
	w.equal(w.putLocked(objects.Lock{}).Lock, want)
	moved, err := w.CopyObject(ctx, objects.CopyObject{Source: w.put("b", "k", 1), Bucket: "photos", Key: "k", Move: true})
	w.ok(err)
	w.equal(moved.Lock, want)
	completed, err := w.CompleteUpload(ctx, complete)
	w.ok(err)
	want.Hold = objects.HoldOn
	w.equal(completed.Lock, want)
	w.equal(w.putLocked(w.retain(txn.Governance, oneDay)).Lock.Retention, w.retain(txn.Governance, oneDay).Retention)
	w.destroy("photos", "k", w.hide("photos", "k")) // a marker has no retention
}

func TestRetentionEndsWhenBothClocksSaySo(t *testing.T) {
	w := newTwice(t, lockBucket)
	o := w.putLocked(w.retain(txn.Compliance, 10*oneDay))
	refusal := func(left string) {
		t.Helper()
		w.equal(fmt.Sprint(w.tryDestroy(o, true)), "object version is locked by COMPLIANCE retention until 2030-01-11T00:00:00Z ("+left+" left)")
	}
	refusal("10 days")
	w.clock = w.clock.Add(oneDay) // the cluster was down
	w.pass(10*oneDay - time.Millisecond)
	refusal("1s")
	w.pass(time.Millisecond)
	w.clock = o.Lock.Until.Add(-time.Hour)
	refusal("1h0m0s")
	w.clock = o.Lock.Until
	w.ok(w.tryDestroy(o, false))
}

func TestGovernanceEndsAtItsDateFromVersion8(t *testing.T) {
	w := newTwice(t, lockBucket)
	o := w.putLocked(w.retain(txn.Governance, 30*oneDay))
	w.clock = o.Lock.Until // the cluster was down
	w.is(w.tryDestroy(o, false), txn.ErrObjectLocked)
	w.b.must(&RaiseVersion{To: txn.Version8})
	w.clock = o.Lock.Until.Add(-time.Millisecond)
	w.is(w.tryDestroy(o, false), txn.ErrObjectLocked)
	w.clock = o.Lock.Until
	w.ok(w.tryDestroy(o, false))
}

func TestRefusalSaysWhenComplianceReallyEnds(t *testing.T) {
	w := newTwice(t, lockBucket)
	w.b.must(&RaiseVersion{To: txn.Version8})
	o := w.putLocked(w.retain(txn.Compliance, 10*oneDay))
	const locked = "object version is locked by COMPLIANCE retention until 2030-01-11T00:00:00Z (10 days left)"
	w.clock = testClock.Add(time.Second)
	w.equal(fmt.Sprint(w.tryDestroy(o, true)), locked)
	w.clock = testClock.Add(15 * oneDay)
	w.equal(fmt.Sprint(w.tryDestroy(o, true)), locked+"; it ends at 2030-01-26T00:00:00Z if the cluster keeps running, "+
		"because downtime and clock changes do not count unless the server sets trust_clock")
	w.pass(10 * oneDay)
	w.ok(w.tryDestroy(o, false))
}

func TestTrustedClockEndsComplianceAtItsDate(t *testing.T) {
	w := newTwice(t, lockBucket)
	w.b.must(&RaiseVersion{To: txn.Version8})
	o, other := w.putLocked(w.retain(txn.Compliance, oneDay)), w.putLocked(w.retain(txn.Compliance, oneDay))
	for _, early := range []time.Duration{time.Millisecond, 0} {
		remove := &objects.DeleteVersions{Request: layout.NewRequestID(), Bucket: o.Bucket, List: []objects.VersionDeleteEntry{{Key: o.Key, ID: o.Version()}}}
		w.b.must(&txn.ClockedCommand{Command: remove, Now: o.Lock.Until.Add(-early), Trusted: true})
		v, err := objects.FindVersion(w.b.DB, o.Bucket, o.Key, o.Version())
		w.ok(err)
		w.equal(v != nil, early > 0)
	}
	w.clock = o.Lock.Until
	w.is(w.tryDestroy(other, true), txn.ErrObjectLocked) // ClockTrusted applies only to the command that carries it
}

func TestRetentionUntilTheYear9999(t *testing.T) {
	w := newTwice(t, lockBucket)
	until := time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
	o := w.putLocked(objects.Lock{Retention: txn.Retention{Mode: txn.Compliance, Until: until}})
	w.equal(int64(o.Lock.NotBefore), until.UnixMilli()-testClock.UnixMilli())
	w.clock = until
	w.equal(fmt.Sprint(w.tryDestroy(o, true)), "object version is locked by COMPLIANCE retention until 9999-12-31T23:59:59Z (more than 292 years left)")
}

func TestChangesOfRetention(t *testing.T) {
	w := newTwice(t, lockBucket)
	const held = oneDay + time.Second/2
	for _, c := range []struct {
		from, to txn.LockMode
		period   time.Duration
		bypass   bool
		want     error
		kept     time.Duration // the retention period after the change
	}{
		{txn.Compliance, txn.Compliance, 2 * oneDay, false, nil, 2 * oneDay},
		{txn.Compliance, txn.Compliance, oneDay, false, nil, held}, // the same second
		{txn.Compliance, txn.Compliance, oneDay - time.Millisecond, true, txn.ErrObjectLocked, held},
		{txn.Compliance, txn.Governance, 2 * oneDay, true, txn.ErrObjectLocked, held},
		{txn.Compliance, 0, 0, true, txn.ErrObjectLocked, held},
		{txn.Governance, txn.Governance, 2 * oneDay, false, nil, 2 * oneDay},
		{txn.Governance, txn.Governance, time.Hour, false, txn.ErrObjectLocked, held},
		{txn.Governance, txn.Governance, time.Hour, true, nil, time.Hour},
		{txn.Governance, txn.Governance, -time.Hour, true, txn.ErrRetentionPast, held},
		{txn.Governance, txn.Compliance, 2 * oneDay, false, txn.ErrObjectLocked, held},
		{txn.Governance, txn.Compliance, 2 * oneDay, true, nil, 2 * oneDay},
		{txn.Governance, 0, 0, false, txn.ErrObjectLocked, held},
		{txn.Governance, 0, 0, true, nil, 0},
	} {
		o := w.putLocked(w.retain(c.from, held))
		to, want := w.retain(c.to, c.period).Retention, o.Lock
		if c.to == 0 {
			to, want = txn.Retention{}, objects.Lock{}
		}
		if c.want != nil {
			want = o.Lock
		} else if c.to != 0 {
			want = w.retain(c.to, c.kept)
			want.NotBefore = layout.RegistryTime(c.kept.Milliseconds())
		}
		err := w.changeLock(o, objects.VersionChange{Retention: &to, Bypass: c.bypass})
		if got := w.version("photos", "k", "").Lock; !errors.Is(err, c.want) || got != want {
			t.Errorf("%+v: %v, and the lock is %+v", c, err, got)
		}
	}
	o := w.putLocked(w.retain(txn.Compliance, oneDay))
	w.pass(oneDay)
	w.ok(w.changeLock(o, objects.VersionChange{Retention: new(w.retain(txn.Governance, time.Hour).Retention)}))
}

func TestLegalHoldCannotBeBypassed(t *testing.T) {
	w := newTwice(t, lockBucket)
	o := w.putLocked(w.retain(txn.Governance, oneDay))
	w.ok(w.changeLock(o, objects.VersionChange{Hold: objects.HoldOn}))
	w.ok(w.changeLock(o, objects.VersionChange{Retention: new(w.retain(txn.Governance, time.Hour).Retention), Bypass: true}))
	w.equal(fmt.Sprint(w.tryDestroy(o, true)), "object version is locked by a legal hold")
	w.ok(w.changeLock(o, objects.VersionChange{Hold: objects.HoldOff}))
	w.is(w.tryDestroy(o, false), txn.ErrObjectLocked)
	w.ok(w.tryDestroy(o, true))
}

// The retention period of an upload's lock starts when the upload is created. A wall clock that jumps before the
// upload is completed therefore cannot shorten it.
func TestUploadKeepsItsLock(t *testing.T) {
	w := newTwice(t, lockBucket)
	complete := w.upload("photos", "k", w.retain(txn.Compliance, 2*oneDay))
	w.clock = w.clock.Add(oneYear)
	o, err := w.CompleteUpload(t.Context(), complete)
	w.ok(err)
	w.pass(2*oneDay - time.Millisecond)
	w.is(w.tryDestroy(o, true), txn.ErrObjectLocked)
	w.pass(time.Millisecond)
	w.ok(w.tryDestroy(o, false))
}

// againstLock returns commands that try to remove or alter o, or to weaken its lock. None of them creates an
// object or upload with the upload ID of o, because clients cannot choose upload IDs.
func (w *twice) againstLock(o objects.Object) []txn.Command {
	from, err := objects.AsSeen(o)
	w.ok(err)
	id, ref := layout.NewRequestID, objects.UploadRef{Bucket: o.Bucket, Key: o.Key, ID: o.ID}
	change := func(to txn.Retention) txn.Command {
		return &objects.ChangeVersion{Request: id(), From: from, ID: o.Version(), Retention: &to, Hold: objects.HoldOff, Bypass: true}
	}
	remove := func(d objects.VersionDeleteEntry) txn.Command {
		d.Key = o.Key
		return &objects.DeleteVersions{Request: id(), Bucket: o.Bucket, Bypass: true, List: []objects.VersionDeleteEntry{d}}
	}
	move := func(bucket, key string, headers objects.Headers) txn.Command {
		return &objects.CopyObjectCommand{
			Request: id(), From: from, Bucket: bucket, Key: key, Headers: headers, Modified: o.Modified, Move: true,
			Optional: objects.Optional{DataKey: []byte{1}, Lock: w.retain(txn.Governance, time.Second)},
		}
	}
	was, err := getProvisioned(w.b.DB, access.ProvisionID{Kind: access.ProvisionBucket, Name: o.Bucket})
	w.ok(err)
	provisioned, err := was.digest()
	w.ok(err)
	unlocked := objects.Bucket{Name: o.Bucket, Owner: lockBucket.Owner, Versioning: objects.VersioningSuspended}
	restore := transfer.RestorePosition{Bucket: o.Bucket, ID: testRequest(501)}
	another := objects.UploadRef{Bucket: o.Bucket, Key: o.Key, ID: testUpload(502)}
	return []txn.Command{
		change(txn.Retention{}),
		change(w.retain(txn.Governance, 2*oneYear).Retention),
		change(txn.Retention{Mode: txn.Compliance, Until: o.Lock.Until.Add(time.Second)}),
		change(w.retain(txn.Compliance, time.Second).Retention),
		change(txn.Retention{Mode: txn.Compliance, Until: o.Lock.Until.Add(-time.Hour)}),
		remove(objects.VersionDeleteEntry{}),
		remove(objects.VersionDeleteEntry{ID: o.Version()}),
		remove(objects.VersionDeleteEntry{ID: o.Version(), When: objects.DeleteIfNoncurrent}),
		remove(objects.VersionDeleteEntry{Seen: &from.Digest, When: objects.DeleteCurrentIfSeen}),
		move(o.Bucket, o.Key, nil),
		move(o.Bucket, o.Key, objects.Headers{"content-type": "other"}),
		move(o.Bucket, "elsewhere", nil),
		move("b", o.Key, nil),
		&objects.CopyObjectCommand{Request: id(), From: from, SourceID: o.Version(), Bucket: "b", Key: "copy"},
		&objects.CopyObjectCommand{Request: id(), From: from, SourceID: o.Version(), Bucket: "b", Key: "copy", Move: true},
		&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: o.Bucket, Key: o.Key, ID: testUpload(500), Part: w.part(1)}},
		&objects.DeleteObject{Request: id(), Bucket: "b", Key: "copy"},
		&objects.AppendObjectCommand{Request: id(), AppendObject: objects.AppendObject{Bucket: o.Bucket, Key: o.Key, ID: o.ID, Position: o.Size, Part: w.part(1)}},
		&objects.AppendObjectCommand{Request: id(), AppendObject: objects.AppendObject{Bucket: "b", Key: "copy", ID: o.ID, Create: true, Part: w.part(1)}},
		&objects.ExpireObject{Request: id(), From: from},
		&objects.DeleteObject{Request: id(), Bucket: o.Bucket, Key: o.Key},
		commitOf(ref, w.part(1)),
		&objects.EncryptUpload{Ref: ref, DataKey: []byte{1, 2}},
		&objects.ReplacePart{Commit: *commitOf(ref, w.part(1))},
		&objects.CreateUploadWithin{Limit: 1, Create: objects.CreateUpload{Upload: objects.Upload{UploadRef: another}}},
		&objects.AbortUpload{Ref: ref},
		&objects.ConfigureBucket{Request: id(), BucketChange: objects.BucketChange{Bucket: o.Bucket, Versioning: objects.VersioningSuspended}},
		&objects.ConfigureBucket{Request: id(), BucketChange: objects.BucketChange{Bucket: o.Bucket, DefaultRetention: &objects.DefaultRetention{}}},
		&objects.CreateBucket{Request: id(), Bucket: unlocked},
		&provision{id(), provisioned, 1, &objects.BucketSettings{Bucket: unlocked}},
		&deleteBucket{id(), o.Bucket},
		&deleteUser{Request: id(), ID: lockBucket.Owner},
		&transfer.BeginRestore{Request: restore.ID, RestoreRequest: transfer.RestoreRequest{Bucket: o.Bucket, To: testClock.Add(-oneYear), Inexact: true}},
		&transfer.StepRestore{At: restore, Changes: []transfer.RestoreChange{{Key: o.Key, Delete: true}}, Next: o.Key},
		&transfer.HaltRestore{At: restore},
	}
}

const compliancePeriod = 30 * oneDay

// complianceLocked returns a version under compliance retention. If null is true, it is the null version.
func complianceLocked(t *testing.T, null bool) (*twice, objects.Object) {
	w := newTwice(t, objects.Bucket{Name: lockBucket.Name, Owner: lockBucket.Owner})
	w.b.must(&access.CreateUser{Request: layout.NewRequestID(), User: access.User{ID: lockBucket.Owner}})
	o := w.put("photos", "k", 7)
	w.ok(w.ConfigureBucket(t.Context(), objects.BucketChange{Bucket: "photos", Versioning: objects.VersioningEnabled, EnableLock: true}))
	lock := w.retain(txn.Compliance, compliancePeriod)
	if !null {
		return w, w.putLocked(lock)
	}
	w.ok(w.changeLock(o, objects.VersionChange{Retention: &lock.Retention}))
	return w, w.version("photos", "k", "")
}

// survives applies a command and its duplicate, and checks that o is intact and that its lock is no weaker than
// before. It returns the current state of o.
func (w *twice) survives(o objects.Object, cmd txn.Command) objects.Object {
	w.t.Helper()
	w.b.apply(txn.Clocked(cmd, w.clock), txn.Clocked(cmd, w.clock))
	v, err := objects.FindVersion(w.b.DB, o.Bucket, o.Key, o.Version())
	w.ok(err)
	if v == nil || w.b.garbage()[o.ID] || w.b.row(o.ID, 0).Size != o.Size {
		w.t.Fatalf("%#v destroyed the version", cmd)
	}
	weaker := v.Lock.Mode != txn.Compliance || v.Lock.Until.Before(o.Lock.Until) || v.Lock.NotBefore < o.Lock.NotBefore
	if o.Lock = v.Lock; weaker || !reflect.DeepEqual(v.Object, o) {
		w.t.Fatalf("%#v changed the version to %+v", cmd, v.Object)
	}
	return o
}

// Each command is first applied with a wrong clock. Then all commands from againstLock try to delete the version,
// one millisecond before its retention really ends and with the wall clock five years ahead.
func TestNoCommandEndsAComplianceLock(t *testing.T) {
	testtier.Gate(t)
	w, o := complianceLocked(t, false)
	all := append(w.againstLock(o), samples()...)
	for kind := range kinds {
		if kinds[kind].empty != nil && !slices.ContainsFunc(all, func(cmd txn.Command) bool { return int(cmd.CommandKind()) == kind }) {
			t.Errorf("command kind %d is not tried: add it to samples or to againstLock", kind)
		}
	}
	for _, c := range []struct {
		name string
		null bool
		skew time.Duration
	}{{"ahead", false, oneYear}, {"ahead with the null version", true, oneYear}, {"behind", false, -oneYear}} {
		for i := range all {
			t.Run(fmt.Sprintf("%s/kind %d", c.name, all[i].CommandKind()), func(t *testing.T) {
				w, o := complianceLocked(t, c.null)
				w.b.must(&RaiseVersion{To: txn.Known})
				w.clock = w.clock.Add(c.skew)
				o = w.survives(o, append(w.againstLock(o), samples()...)[i])
				w.clock = testClock.Add(5 * oneYear)
				w.b.now = layout.RegistryTime(compliancePeriod.Milliseconds()) - 1
				w.b.apply()
				for _, cmd := range w.againstLock(o) {
					o = w.survives(o, cmd)
				}
			})
		}
	}
}
