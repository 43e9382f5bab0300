package catalog

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

const (
	oneDay  = 24 * time.Hour
	oneYear = 365 * oneDay
)

// lockBucket has the name and the owner that the commands of samples use.
var lockBucket = Bucket{Name: "photos", Owner: "usr-1", ObjectLock: true}

func (w *twice) retain(mode LockMode, d time.Duration) Lock {
	return Lock{Retention: Retention{mode, w.clock.Add(d)}}
}

func (w *twice) putLocked(lock Lock) Object {
	w.t.Helper()
	o, err := w.tryPut("photos", "k", 7, lock)
	w.ok(err)
	return o
}

func (w *twice) tryDestroy(o Object, bypass bool) error {
	return w.delete(o.Bucket, VersionDelete{Key: o.Key, ID: o.Version()}, bypass).Err
}

func (w *twice) changeLock(o Object, change VersionChange) error {
	change.Seen, change.ByID = w.version(o.Bucket, o.Key, o.Version()), true
	return w.ChangeVersion(w.t.Context(), change)
}

func TestLockSettingsOfABucket(t *testing.T) {
	w, ctx := newTwice(t), t.Context()
	week := DefaultRetention{Mode: Governance, Days: 7}
	for _, c := range []struct {
		change BucketChange
		want   error
	}{
		{BucketChange{EnableLock: true}, ErrBucketState},
		{BucketChange{Versioning: VersioningEnabled, DefaultRetention: &week}, ErrLockNotEnabled},
		{BucketChange{Versioning: VersioningSuspended, EnableLock: true}, ErrBucketState},
		{BucketChange{Versioning: VersioningEnabled, EnableLock: true, DefaultRetention: &week}, nil},
		{BucketChange{Versioning: VersioningSuspended}, ErrBucketState},
		{BucketChange{DefaultRetention: &DefaultRetention{Mode: Compliance}}, ErrInvalid},
		{BucketChange{DefaultRetention: &DefaultRetention{Mode: Compliance, Days: 1, Years: 1}}, ErrInvalid},
		{BucketChange{DefaultRetention: &DefaultRetention{Mode: Compliance, Years: MaxRetentionYears + 1}}, ErrInvalid},
		{BucketChange{Quota: &Quota{Bytes: -2}}, ErrInvalid},
		{BucketChange{}, nil},
	} {
		c.change.Bucket = "b"
		w.is(w.ConfigureBucket(ctx, c.change), c.want)
	}
	want := Bucket{Name: "b", Owner: "me", Versioning: VersioningEnabled, ObjectLock: true, DefaultRetention: week}
	got, err := w.Bucket(ctx, "b")
	w.ok(err)
	w.equal(got, want)

	w.is(w.CreateBucket(ctx, Bucket{Name: "new", ObjectLock: true, Versioning: VersioningSuspended}), ErrBucketState)
	w.is(w.CreateBucket(ctx, Bucket{Name: "new", Restoring: true}), ErrInvalid)
	w.ok(w.CreateBucketWithPolicy(ctx, Bucket{Name: "new", Owner: "me", ObjectLock: true, DefaultRetention: week}, []byte("{}")))
	rights, err := w.BucketRights(ctx, "new")
	w.ok(err)
	want.Name = "new"
	w.equal(rights, BucketRights{Bucket: want, Policy: []byte("{}")})
}

func TestRequestedLocksAreAppliedOrRefused(t *testing.T) {
	w, ctx := newTwice(t, lockBucket, versionedBucket), t.Context()
	source := w.put("b", "source", 1)
	for _, c := range []struct {
		bucket string
		lock   Lock
		want   error
	}{
		{"b", w.retain(Governance, oneDay), ErrLockNotEnabled},
		{"v", Lock{Hold: HoldOn}, ErrLockNotEnabled},
		{"photos", w.retain(Compliance, 0), ErrRetentionPast},
		{"photos", Lock{Retention: Retention{Mode: Compliance}}, ErrInvalid},
		{"photos", Lock{Retention: Retention{Until: testClock}}, ErrInvalid},
		{"photos", Lock{Retention: Retention{Compliance, testClock.AddDate(600_000, 0, 0)}}, ErrInvalid},
	} {
		with := Optional{Lock: c.lock}
		_, err := w.tryPut(c.bucket, "k", 1, c.lock)
		w.is(err, c.want)
		w.is(w.CreateUpload(ctx, Upload{UploadRef: UploadRef{c.bucket, "k", testUpload(w.ids + 1e6)}, Optional: with}), c.want)
		for _, move := range []bool{false, true} {
			_, err = w.CopyObject(ctx, CopyObject{Source: source, Bucket: c.bucket, Key: "k", Move: move, Optional: with})
			w.is(err, c.want)
		}
	}
	_, err := w.AppendObject(ctx, AppendObject{Bucket: "b", Key: "log", Create: true, ID: testUpload(1), Part: w.part(1), Optional: Optional{Lock: Lock{Hold: HoldOn}}})
	w.is(err, ErrLockNotEnabled)

	copied, err := w.CopyObject(ctx, CopyObject{Source: w.putLocked(w.retain(Compliance, oneDay)), Bucket: "photos", Key: "copy"})
	w.ok(err)
	w.equal(copied.Lock, Lock{})
}

func TestDefaultRetention(t *testing.T) {
	bucket := lockBucket
	bucket.DefaultRetention = DefaultRetention{Mode: Compliance, Years: 1}
	w, ctx := newTwice(t, bucket), t.Context()
	complete := w.upload("photos", "k", Lock{Hold: HoldOn})
	w.pass(time.Hour)
	want := Lock{Retention: Retention{Compliance, w.clock.AddDate(1, 0, 0)}, NotBefore: w.b.now + layout.RegistryTime(oneYear.Milliseconds())}
	w.equal(w.putLocked(Lock{}).Lock, want)
	moved, err := w.CopyObject(ctx, CopyObject{Source: w.put("b", "k", 1), Bucket: "photos", Key: "k", Move: true})
	w.ok(err)
	w.equal(moved.Lock, want)
	completed, err := w.CompleteUpload(ctx, complete)
	w.ok(err)
	want.Hold = HoldOn
	w.equal(completed.Lock, want)
	w.equal(w.putLocked(w.retain(Governance, oneDay)).Lock.Retention, w.retain(Governance, oneDay).Retention)
	w.destroy("photos", "k", w.hide("photos", "k")) // a marker has no retention
}

func TestRetentionEndsWhenBothClocksSaySo(t *testing.T) {
	w := newTwice(t, lockBucket)
	o := w.putLocked(w.retain(Compliance, 10*oneDay))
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

func TestRetentionUntilTheYear9999(t *testing.T) {
	w := newTwice(t, lockBucket)
	until := time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
	o := w.putLocked(Lock{Retention: Retention{Compliance, until}})
	w.equal(int64(o.Lock.NotBefore), until.UnixMilli()-testClock.UnixMilli())
	w.clock = until
	w.equal(fmt.Sprint(w.tryDestroy(o, true)), "object version is locked by COMPLIANCE retention until 9999-12-31T23:59:59Z (more than 292 years left)")
}

func TestChangesOfRetention(t *testing.T) {
	w := newTwice(t, lockBucket)
	const held = oneDay + time.Second/2
	for _, c := range []struct {
		from, to LockMode
		period   time.Duration
		bypass   bool
		want     error
		kept     time.Duration // the period afterwards
	}{
		{Compliance, Compliance, 2 * oneDay, false, nil, 2 * oneDay},
		{Compliance, Compliance, oneDay, false, nil, held}, // the same second
		{Compliance, Compliance, oneDay - time.Millisecond, true, ErrObjectLocked, held},
		{Compliance, Governance, 2 * oneDay, true, ErrObjectLocked, held},
		{Compliance, 0, 0, true, ErrObjectLocked, held},
		{Governance, Governance, 2 * oneDay, false, nil, 2 * oneDay},
		{Governance, Governance, time.Hour, false, ErrObjectLocked, held},
		{Governance, Governance, time.Hour, true, nil, time.Hour},
		{Governance, Governance, -time.Hour, true, ErrRetentionPast, held},
		{Governance, Compliance, 2 * oneDay, false, ErrObjectLocked, held},
		{Governance, Compliance, 2 * oneDay, true, nil, 2 * oneDay},
		{Governance, 0, 0, false, ErrObjectLocked, held},
		{Governance, 0, 0, true, nil, 0},
	} {
		o := w.putLocked(w.retain(c.from, held))
		to, want := w.retain(c.to, c.period).Retention, o.Lock
		if c.to == 0 {
			to, want = Retention{}, Lock{}
		}
		if c.want != nil {
			want = o.Lock
		} else if c.to != 0 {
			want = w.retain(c.to, c.kept)
			want.NotBefore = layout.RegistryTime(c.kept.Milliseconds())
		}
		err := w.changeLock(o, VersionChange{Retention: &to, Bypass: c.bypass})
		if got := w.version("photos", "k", "").Lock; !errors.Is(err, c.want) || got != want {
			t.Errorf("%+v: %v, and the lock is %+v", c, err, got)
		}
	}
	o := w.putLocked(w.retain(Compliance, oneDay))
	w.pass(oneDay)
	w.ok(w.changeLock(o, VersionChange{Retention: new(w.retain(Governance, time.Hour).Retention)}))
}

func TestLegalHoldCannotBeBypassed(t *testing.T) {
	w := newTwice(t, lockBucket)
	o := w.putLocked(w.retain(Governance, oneDay))
	w.ok(w.changeLock(o, VersionChange{Hold: HoldOn}))
	w.ok(w.changeLock(o, VersionChange{Retention: new(w.retain(Governance, time.Hour).Retention), Bypass: true}))
	w.equal(fmt.Sprint(w.tryDestroy(o, true)), "object version is locked by a legal hold")
	w.ok(w.changeLock(o, VersionChange{Hold: HoldOff}))
	w.is(w.tryDestroy(o, false), ErrObjectLocked)
	w.ok(w.tryDestroy(o, true))
}

// The period of an upload's lock starts when it is requested, so a clock that has moved by the
// time of Complete does not shorten it.
func TestUploadKeepsItsLock(t *testing.T) {
	w := newTwice(t, lockBucket)
	complete := w.upload("photos", "k", w.retain(Compliance, 2*oneDay))
	w.clock = w.clock.Add(oneYear)
	o, err := w.CompleteUpload(t.Context(), complete)
	w.ok(err)
	w.pass(2*oneDay - time.Millisecond)
	w.is(w.tryDestroy(o, true), ErrObjectLocked)
	w.pass(time.Millisecond)
	w.ok(w.tryDestroy(o, false))
}

// againstLock returns commands that try to remove or alter o, or to weaken its lock.
// None creates an object or upload with the upload ID of o: clients cannot choose that.
func (w *twice) againstLock(o Object) []Command {
	from, err := asSeen(o)
	w.ok(err)
	id, ref := layout.NewRequestID, UploadRef{o.Bucket, o.Key, o.ID}
	change := func(to Retention) Command {
		return &changeVersion{Request: id(), From: from, ID: o.Version(), Retention: &to, Hold: HoldOff, Bypass: true}
	}
	remove := func(d versionDelete) Command {
		d.Key = o.Key
		return &deleteVersions{Request: id(), Bucket: o.Bucket, Bypass: true, List: []versionDelete{d}}
	}
	move := func(bucket, key string, headers Headers) Command {
		return &copyObject{
			Request: id(), From: from, Bucket: bucket, Key: key, Headers: headers, Modified: o.Modified, Move: true,
			Optional: Optional{DataKey: []byte{1}, Lock: w.retain(Governance, time.Second)},
		}
	}
	was, err := getProvisioned(w.b.db, ProvisionID{ProvisionBucket, o.Bucket})
	w.ok(err)
	provisioned, err := was.digest()
	w.ok(err)
	unlocked := Bucket{Name: o.Bucket, Owner: lockBucket.Owner, Versioning: VersioningSuspended}
	restore := restorePosition{Bucket: o.Bucket, ID: testRequest(501)}
	return []Command{
		change(Retention{}),
		change(w.retain(Governance, 2*oneYear).Retention),
		change(Retention{Compliance, o.Lock.Until.Add(time.Second)}),
		change(w.retain(Compliance, time.Second).Retention),
		change(Retention{Compliance, o.Lock.Until.Add(-time.Hour)}),
		remove(versionDelete{}),
		remove(versionDelete{ID: o.Version()}),
		remove(versionDelete{ID: o.Version(), When: DeleteIfNoncurrent}),
		remove(versionDelete{Seen: &from.Digest, When: DeleteCurrentIfSeen}),
		move(o.Bucket, o.Key, nil),
		move(o.Bucket, o.Key, Headers{"content-type": "other"}),
		move(o.Bucket, "elsewhere", nil),
		move("b", o.Key, nil),
		&copyObject{Request: id(), From: from, SourceID: o.Version(), Bucket: "b", Key: "copy"},
		&copyObject{Request: id(), From: from, SourceID: o.Version(), Bucket: "b", Key: "copy", Move: true},
		&putObject{PutObject{Bucket: o.Bucket, Key: o.Key, ID: testUpload(500), Part: w.part(1)}},
		&deleteObject{id(), "b", "copy"},
		&appendObject{id(), AppendObject{Bucket: o.Bucket, Key: o.Key, ID: o.ID, Position: o.Size, Part: w.part(1)}},
		&appendObject{id(), AppendObject{Bucket: "b", Key: "copy", ID: o.ID, Create: true, Part: w.part(1)}},
		&expireObject{id(), from},
		&deleteObject{id(), o.Bucket, o.Key},
		commitOf(ref, w.part(1)),
		&abortUpload{ref},
		&configureBucket{id(), BucketChange{Bucket: o.Bucket, Versioning: VersioningSuspended}},
		&configureBucket{id(), BucketChange{Bucket: o.Bucket, DefaultRetention: &DefaultRetention{}}},
		&createBucket{id(), unlocked},
		&provision{id(), provisioned, 1, &BucketSettings{Bucket: unlocked}},
		&deleteBucket{id(), o.Bucket},
		&deleteUser{Request: id(), ID: lockBucket.Owner},
		&beginRestore{restore.ID, RestoreRequest{Bucket: o.Bucket, To: testClock.Add(-oneYear), Inexact: true}},
		&stepRestore{At: restore, Changes: []RestoreChange{{Key: o.Key, Delete: true}}, Next: o.Key},
		&haltRestore{At: restore},
	}
}

const compliancePeriod = 30 * oneDay

// complianceLocked returns a version under compliance retention, which is the null version or not.
func complianceLocked(t *testing.T, null bool) (*twice, Object) {
	w := newTwice(t, Bucket{Name: lockBucket.Name, Owner: lockBucket.Owner})
	w.b.must(&createUser{Request: layout.NewRequestID(), User: User{ID: lockBucket.Owner}})
	o := w.put("photos", "k", 7)
	w.ok(w.ConfigureBucket(t.Context(), BucketChange{Bucket: "photos", Versioning: VersioningEnabled, EnableLock: true}))
	lock := w.retain(Compliance, compliancePeriod)
	if !null {
		return w, w.putLocked(lock)
	}
	w.ok(w.changeLock(o, VersionChange{Retention: &lock.Retention}))
	return w, w.version("photos", "k", "")
}

// survives applies a command and its duplicate, checks that o is intact and locked no less than
// before, and returns it as it is now.
func (w *twice) survives(o Object, cmd Command) Object {
	w.t.Helper()
	w.b.apply(Clocked(cmd, w.clock), Clocked(cmd, w.clock))
	v, err := findVersion(w.b.db, o.Bucket, o.Key, o.Version())
	w.ok(err)
	if v == nil || w.b.garbage()[o.ID] || w.b.row(o.ID, 0).Size != o.Size {
		w.t.Fatalf("%#v destroyed the version", cmd)
	}
	weaker := v.Lock.Mode != Compliance || v.Lock.Until.Before(o.Lock.Until) || v.Lock.NotBefore < o.Lock.NotBefore
	if o.Lock = v.Lock; weaker || !reflect.DeepEqual(v.Object, o) {
		w.t.Fatalf("%#v changed the version to %+v", cmd, v.Object)
	}
	return o
}

// Each command is tried with a wrong clock. Then, a millisecond before the period is really over and
// with the clock five years ahead, all of againstLock try to finish the job.
func TestNoCommandEndsAComplianceLock(t *testing.T) {
	w, o := complianceLocked(t, false)
	all := append(w.againstLock(o), samples()...)
	for kind := range kinds {
		if kinds[kind].empty != nil && !slices.ContainsFunc(all, func(cmd Command) bool { return int(cmd.kind()) == kind }) {
			t.Errorf("command kind %d is not tried: add it to samples or to againstLock", kind)
		}
	}
	for _, c := range []struct {
		name string
		null bool
		skew time.Duration
	}{{"ahead", false, oneYear}, {"ahead with the null version", true, oneYear}, {"behind", false, -oneYear}} {
		for i := range all {
			t.Run(fmt.Sprintf("%s/kind %d", c.name, all[i].kind()), func(t *testing.T) {
				w, o := complianceLocked(t, c.null)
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
