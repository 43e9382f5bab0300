package catalog

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// quotaBench is a bench (a state machine without Raft) with the buckets "b" and "c", owned by the user "me", and
// the bucket "d", owned by root.
type quotaBench struct {
	*bench
	t       *testing.T
	catalog *Catalog
	replica *cachingReplica
}

func newQuotaBench(t *testing.T, v txn.Version) *quotaBench {
	b := &quotaBench{bench: newStockedBench(t), t: t}
	b.replica = &cachingReplica{b: b.bench}
	b.catalog = New(b.replica)
	b.must(&RaiseVersion{To: v})
	b.must(&access.CreateUser{Request: b.request(), User: access.User{ID: "me"}})
	b.must(&objects.CreateBucket{Request: b.request(), Bucket: objects.Bucket{Name: "c", Owner: "me"}})
	b.must(&objects.CreateBucket{Request: b.request(), Bucket: objects.Bucket{Name: "d", Owner: access.RootUser}})
	t.Cleanup(b.checkRows)
	return b
}

func (b *quotaBench) next() uint64              { b.requests++; return 1<<40 + b.requests }
func (b *quotaBench) request() layout.RequestID { return testRequest(b.next()) }

func (b *quotaBench) checkRows() {
	b.t.Helper()
	if report, err := verifyBytes(backupOf(b.t, b.bench)); err != nil || len(report.Problems) > 0 {
		b.t.Errorf("the rows disagree: %v, %v", report.Problems, err)
	}
}

func (b *quotaBench) limitBucket(name string, q objects.Quota) {
	noErrors(b.t, b.catalog.ConfigureBucket(b.t.Context(), objects.BucketChange{Bucket: name, Quota: &q}))
}

func (b *quotaBench) limitUser(id string, q objects.Quota) {
	noErrors(b.t, b.catalog.SetUserQuota(b.t.Context(), id, q))
}

// write applies a command. It checks that CheckQuota predicted the result, and that a refusal changes no usage.
func (b *quotaBench) write(w objects.PlannedWrite, cmd txn.Command, want error) {
	b.t.Helper()
	if err := b.catalog.CheckQuota(b.t.Context(), w); !errors.Is(err, want) {
		b.t.Errorf("CheckQuota(%+v) = %v, want %v", w, err, want)
	}
	before := b.used(w.Bucket)
	if b.want(cmd, want); want != nil && b.used(w.Bucket) != before {
		b.t.Errorf("a refusal changed the usage from %v to %v", before, b.used(w.Bucket))
	}
}

func (b *quotaBench) put(bucket, key string, size int64, want error) *objects.PutObjectCommand {
	b.t.Helper()
	cmd := &objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: bucket, Key: key, ID: testUpload(b.next()), Part: testPart(0, size, b.attempt(b.next()))}}
	b.write(objects.PlannedWrite{Bucket: bucket, Key: key, Size: size}, cmd, want)
	return cmd
}

func (b *quotaBench) part(ref objects.UploadRef, n layout.PartNumber, size int64, want error) *objects.CommitPart {
	b.t.Helper()
	cmd := commitOf(ref, testPart(n, size, b.attempt(b.next())))
	b.write(objects.PlannedWrite{Bucket: ref.Bucket, Upload: ref.ID, Part: n, Size: size}, cmd, want)
	return cmd
}

func (b *quotaBench) complete(ref objects.UploadRef, n layout.PartNumber, want error) {
	b.t.Helper()
	b.want(&objects.CompleteUploadCommand{Request: b.request(), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: n}}}}, want)
}

func (b *quotaBench) remove(bucket, key string) {
	b.t.Helper()
	b.must(&objects.DeleteObject{Request: b.request(), Bucket: bucket, Key: key})
}

func (b *quotaBench) used(bucket string) objects.Charge {
	u, err := b.catalog.Usage(b.t.Context(), bucket)
	noErrors(b.t, err)
	return u.Charge()
}

func (b *quotaBench) wantUsed(bucket string, bytes, objects int64) {
	b.t.Helper()
	if got := b.used(bucket); got.Bytes != bytes || got.Objects != objects {
		b.t.Errorf("%s uses %+v, want %d bytes and %d objects", bucket, got, bytes, objects)
	}
	b.checkRows()
}

func TestQuotaRefusesOnlyGrowth(t *testing.T) {
	for name, limit := range map[string]func(*quotaBench, objects.Quota){
		"bucket": func(b *quotaBench, q objects.Quota) { b.limitBucket("b", q) },
		"user":   func(b *quotaBench, q objects.Quota) { b.limitUser("me", q) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newQuotaBench(t, txn.Version7)
			b.put("b", "one", 60, nil)
			limit(b, objects.Quota{Bytes: 100, Objects: 3})
			refusal := b.put("b", "two", 41, txn.ErrQuotaExceeded)
			b.put("b", "two", 40, nil)
			b.put("b", "one", 61, txn.ErrQuotaExceeded)
			b.write(objects.PlannedWrite{Bucket: "b", Key: "log", Append: true}, b.appendOf("log", b.next(), 0), nil)
			b.write(objects.PlannedWrite{Bucket: "b", Key: "log", Append: true, Size: 1}, b.appendOf("log", 0, 1), txn.ErrQuotaExceeded)
			b.put("b", "empty", 0, txn.ErrQuotaExceeded)
			b.want(b.copyOf("one", "two"), txn.ErrQuotaExceeded)
			b.put("d", "other", 1000, nil)

			limit(b, objects.Quota{Bytes: 1, Objects: 1})
			b.put("b", "one", 60, nil)
			b.must(b.copyOf("two", "one"))
			b.must(b.moveOf("one", "three"))
			b.remove("b", "two")
			b.wantUsed("b", 40, 2)

			limit(b, objects.Quota{})
			var e *txn.QuotaError
			if err := b.apply(refusal)[0].Err(); !errors.As(err, &e) || *e != (txn.QuotaError{OfUser: name == "user", Limit: 100}) {
				t.Errorf("a delayed copy of a refused put = %v", err)
			}
			b.put("b", "two", 1000, nil)
		})
	}
}

func TestOpenUploadsCountTowardAQuota(t *testing.T) {
	b := newQuotaBench(t, txn.Version7)
	b.limitUser("me", objects.Quota{Bytes: 100, Objects: 1})
	ref, other := b.open(1, "k"), b.open(2, "other")
	b.part(ref, 1, 0, nil)
	replaced := b.part(ref, 1, 70, nil)
	b.part(other, 1, 20, nil)
	refusal := b.part(ref, 1, 81, txn.ErrQuotaExceeded)
	b.part(ref, 1, 50, nil)
	b.must(replaced)
	b.part(ref, 2, 30, nil)
	b.put("c", "k", 1, txn.ErrQuotaExceeded)
	b.wantUsed("b", 100, 0)

	b.part(ref, 2, 1, nil)
	b.limitUser("me", objects.Quota{Bytes: 1000, Objects: 1})
	b.want(refusal, txn.ErrQuotaExceeded) // the duplicate stays refused, because its chunks may have been deleted
	b.limitUser("me", objects.Quota{Bytes: 1, Objects: 1})
	b.complete(ref, 1, nil)
	b.wantUsed("b", 70, 1)
	b.complete(other, 1, txn.ErrQuotaExceeded)
	b.wantUsed("b", 70, 1)
	b.must(&objects.AbortUpload{Ref: other})
	b.must(&objects.AbortUpload{Ref: other})
	b.wantUsed("b", 50, 1)
}

func TestUploadsFromBeforeVersion7AreChargedAtComplete(t *testing.T) {
	b := newQuotaBench(t, txn.Version6)
	old, aborted, empty := b.open(1, "old"), b.open(2, "aborted"), b.open(3, "empty")
	b.part(old, 1, 70, nil)
	b.part(aborted, 1, 70, nil)
	b.want(&objects.SetUserQuota{Request: b.request(), UserLimit: objects.UserLimit{User: "me", Quota: objects.Quota{Bytes: 1}}}, txn.ErrNotYet)
	b.must(&RaiseVersion{To: txn.Version7})
	b.limitBucket("b", objects.Quota{Bytes: 100})
	b.part(old, 2, 101, nil)
	b.part(empty, 1, 30, nil)
	b.must(&objects.AbortUpload{Ref: aborted})
	b.wantUsed("b", 30, 0)
	b.complete(old, 2, txn.ErrQuotaExceeded)
	b.complete(old, 1, nil)
	b.wantUsed("b", 100, 1)
}

func TestMovesBetweenBucketsAndOwners(t *testing.T) {
	b := newQuotaBench(t, txn.Version7)
	b.put("b", "one", 50, nil)
	b.put("b", "two", 50, nil)
	b.limitUser("me", objects.Quota{Bytes: 1, Objects: 1})
	b.limitUser(access.RootUser, objects.Quota{Bytes: 49})
	b.limitBucket("c", objects.Quota{Bytes: 50})
	move := func(key, to string, want error) {
		t.Helper()
		cmd := b.moveOf(key, key)
		cmd.Bucket = to
		b.want(cmd, want)
	}
	move("one", "c", nil) // the owner's usage stays the same
	move("two", "c", txn.ErrQuotaExceeded)
	move("two", "d", txn.ErrQuotaExceeded)
	b.limitUser(access.RootUser, objects.Quota{Bytes: 50})
	move("two", "d", nil)
	all, err := b.catalog.UserQuotas(t.Context())
	if err != nil || all["me"].Bytes != 50 || all[access.RootUser] != (objects.UserQuota{Quota: objects.Quota{Bytes: 50}, Bytes: 50, Objects: 1}) {
		t.Errorf("quotas = %+v, %v", all, err)
	}
}

func TestNoncurrentVersionsCountTowardAQuota(t *testing.T) {
	b := newQuotaBench(t, txn.Version7)
	versioning := func(state objects.VersioningState) {
		noErrors(t, b.catalog.ConfigureBucket(t.Context(), objects.BucketChange{Bucket: "b", Versioning: state}))
	}
	b.limitUser("me", objects.Quota{Bytes: 100, Objects: 2})
	b.put("b", "k", 60, nil)
	versioning(objects.VersioningEnabled)
	b.put("b", "k", 60, txn.ErrQuotaExceeded)
	b.put("b", "k", 40, nil)
	b.want(b.moveOf("k", "moved"), txn.ErrQuotaExceeded) // the source would remain as a noncurrent version
	b.remove("b", "k")
	b.wantUsed("b", 100, 2)
	versioning(objects.VersioningSuspended)
	b.put("b", "k", 61, txn.ErrQuotaExceeded)
	b.put("b", "k", 60, nil) // replaces the noncurrent null version
	_, err := b.catalog.DeleteVersions(t.Context(), "b", []objects.VersionDelete{{Key: "k", ID: objects.NullVersion}}, false)
	noErrors(t, err)
	b.wantUsed("b", 40, 1)
}

func TestAQuotaEndsWithItsBucketOrUser(t *testing.T) {
	b := newQuotaBench(t, txn.Version7)
	ctx, c := t.Context(), b.catalog
	b.want(&objects.SetUserQuota{Request: b.request(), UserLimit: objects.UserLimit{User: "nobody", Quota: objects.Quota{Bytes: 1}}}, txn.ErrUserNotFound)
	if _, err := EncodeCommand(&objects.SetUserQuota{Request: b.request(), UserLimit: objects.UserLimit{User: "me", Quota: objects.Quota{Bytes: objects.MaxQuota + 1}}}); !errors.Is(err, txn.ErrInvalid) {
		t.Errorf("a limit above MaxQuota = %v", err)
	}
	b.limitBucket("b", objects.Quota{Bytes: 1})
	b.limitUser("me", objects.Quota{Bytes: 1})
	b.fromSnapshot().want(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "c", Key: "k", ID: testUpload(9), Part: testPart(0, 2, b.attempt(9))}}, txn.ErrQuotaExceeded)
	b.put("b", "k", 2, txn.ErrQuotaExceeded)
	noErrors(t, c.DeleteBucket(ctx, "b"), c.DeleteBucket(ctx, "c"), c.DeleteUser(ctx, "me"))
	noErrors(t, c.CreateUser(ctx, access.User{ID: "me"}), c.CreateBucket(ctx, objects.Bucket{Name: "b", Owner: "me"}))
	b.put("b", "k", 2, nil)
}

func TestUsageCannotOverflow(t *testing.T) {
	b := newQuotaBench(t, txn.Version7)
	b.put("b", "k", 10, nil)
	setBytes := func(bucket string, n int64) {
		b.Begin()
		noErrors(t, b.Machine.Put(objects.UsageKey(bucket), (&objects.UsageRow{Usage: objects.Usage{Objects: 1, Bytes: n}}).Code), b.Commit(b.index, 1))
	}
	setBytes("b", objects.MaxQuota-9)
	b.want(b.copyOf("k", "copy"), txn.ErrQuotaExceeded)
	setBytes("b", 1<<62)
	b.want(&objects.SetUserQuota{Request: b.request(), UserLimit: objects.UserLimit{User: "me", Quota: objects.Quota{Objects: 1}}}, txn.ErrInvalid)
	setBytes("b", 10)
}

func TestCheckQuotaIsFreeWithoutAQuota(t *testing.T) {
	b := newQuotaBench(t, txn.Version7)
	b.limitUser(access.RootUser, objects.Quota{Bytes: 10})
	b.put("b", "k", 1, nil)
	b.put("d", "k", 1, nil) // changes the row of root's quota
	b.replica.snapshots = 0
	ctx := t.Context()
	allocs := testing.AllocsPerRun(10, func() { noErrors(t, b.catalog.CheckQuota(ctx, objects.PlannedWrite{Bucket: "b", Key: "k", Size: 100})) })
	if allocs > 0 || b.replica.snapshots > 0 {
		t.Errorf("%v allocations and %d snapshots", allocs, b.replica.snapshots)
	}
}

func TestRowCheckFindsWrongQuotaCounters(t *testing.T) {
	for name, damage := range map[string]func(*Machine) error{
		"user": func(m *Machine) error { return m.ChargeOwner("me", objects.Charge{Bytes: 1}) },
		"no user": func(m *Machine) error {
			return m.Put(objects.QuotaKey("nobody"), (&objects.UserQuota{Quota: objects.Quota{Bytes: 1}}).Code)
		},
		"upload": func(m *Machine) error {
			return m.Put(objects.CountKey(testUpload(1)), (&objects.PartCount{Parts: 1, Counted: true, Bytes: 6}).Code)
		},
		"released": func(m *Machine) error {
			return m.Put(objects.CountKey(testUpload(1)), (&objects.PartCount{Parts: 1}).Code)
		},
	} {
		b := newQuotaBench(t, txn.Version7)
		b.limitUser("me", objects.Quota{Bytes: 10})
		b.part(b.open(1, "k"), 1, 5, nil)
		damaged := b.fromSnapshot()
		damaged.Begin()
		noErrors(t, damage(damaged.Machine), damaged.Commit(damaged.index, 1))
		if report, err := verifyBytes(backupOf(t, damaged)); err != nil || len(report.Problems) == 0 {
			t.Errorf("%s: no problem was found (%v)", name, err)
		}
	}
}

func TestAQuotaChangeKeepsTheOtherLimit(t *testing.T) {
	b := newQuotaBench(t, txn.Version7)
	for _, step := range []struct{ change, want objects.Quota }{
		{objects.Quota{Bytes: 100, Objects: objects.KeepLimit}, objects.Quota{Bytes: 100, Objects: 0}},
		{objects.Quota{Bytes: objects.KeepLimit, Objects: objects.MaxQuota}, objects.Quota{Bytes: 100, Objects: objects.MaxQuota}},
		{objects.Quota{Bytes: 0, Objects: objects.KeepLimit}, objects.Quota{Bytes: 0, Objects: objects.MaxQuota}},
		{objects.Quota{Bytes: objects.KeepLimit, Objects: 0}, objects.Quota{}},
	} {
		b.limitBucket("c", step.change)
		b.limitUser("me", step.change)
		bucket, err := b.catalog.Bucket(t.Context(), "c")
		user, err2 := b.catalog.UserQuota(t.Context(), "me")
		if noErrors(t, err, err2); bucket.Quota != step.want || user.Quota != step.want {
			t.Errorf("after %v the bucket has %v and the user %v, want %v", step.change, bucket.Quota, user.Quota, step.want)
		}
	}
}
