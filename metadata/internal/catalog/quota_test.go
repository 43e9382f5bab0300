package catalog

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

// quotaBench has buckets "b" and "c" of the user "me", and "d" of root.
type quotaBench struct {
	*bench
	t       *testing.T
	catalog *Catalog
	replica *cachingReplica
}

func newQuotaBench(t *testing.T, v Version) *quotaBench {
	b := &quotaBench{bench: newStockedBench(t), t: t}
	b.replica = &cachingReplica{b: b.bench}
	b.catalog = New(b.replica)
	b.must(&RaiseVersion{To: v})
	b.must(&createUser{b.request(), User{ID: "me"}})
	b.must(&createBucket{Request: b.request(), Bucket: Bucket{Name: "c", Owner: "me"}})
	b.must(&createBucket{Request: b.request(), Bucket: Bucket{Name: "d", Owner: RootUser}})
	t.Cleanup(b.checkRows)
	return b
}

func (b *quotaBench) next() uint64              { b.requests++; return 1<<40 + b.requests }
func (b *quotaBench) request() layout.RequestID { return testRequest(b.next()) }

func (b *quotaBench) checkRows() {
	b.t.Helper()
	if report, err := verify(backupOf(b.t, b.bench)); err != nil || len(report.Problems) > 0 {
		b.t.Errorf("the rows disagree: %v, %v", report.Problems, err)
	}
}

func (b *quotaBench) limitBucket(name string, q Quota) {
	noErrors(b.t, b.catalog.ConfigureBucket(b.t.Context(), BucketChange{Bucket: name, Quota: &q}))
}

func (b *quotaBench) limitUser(id string, q Quota) {
	noErrors(b.t, b.catalog.SetUserQuota(b.t.Context(), id, q))
}

// write applies a command, and checks that CheckQuota foretold its result and that a refusal
// changes no usage.
func (b *quotaBench) write(w PlannedWrite, cmd Command, want error) {
	b.t.Helper()
	if err := b.catalog.CheckQuota(b.t.Context(), w); !errors.Is(err, want) {
		b.t.Errorf("CheckQuota(%+v) = %v, want %v", w, err, want)
	}
	before := b.used(w.Bucket)
	if b.want(cmd, want); want != nil && b.used(w.Bucket) != before {
		b.t.Errorf("a refusal changed the usage from %v to %v", before, b.used(w.Bucket))
	}
}

func (b *quotaBench) put(bucket, key string, size int64, want error) *putObject {
	b.t.Helper()
	cmd := &putObject{PutObject{Bucket: bucket, Key: key, ID: testUpload(b.next()), Part: testPart(0, size, b.attempt(b.next()))}}
	b.write(PlannedWrite{Bucket: bucket, Key: key, Size: size}, cmd, want)
	return cmd
}

func (b *quotaBench) part(ref UploadRef, n layout.PartNumber, size int64, want error) *commitPart {
	b.t.Helper()
	cmd := commitOf(ref, testPart(n, size, b.attempt(b.next())))
	b.write(PlannedWrite{Bucket: ref.Bucket, Upload: ref.ID, Part: n, Size: size}, cmd, want)
	return cmd
}

func (b *quotaBench) complete(ref UploadRef, n layout.PartNumber, want error) {
	b.t.Helper()
	b.want(&completeUpload{Request: b.request(), CompleteUpload: CompleteUpload{UploadRef: ref, Parts: []CompletePart{{Number: n}}}}, want)
}

func (b *quotaBench) remove(bucket, key string) {
	b.t.Helper()
	b.must(&deleteObject{Request: b.request(), Bucket: bucket, Key: key})
}

func (b *quotaBench) used(bucket string) charge {
	u, err := b.catalog.Usage(b.t.Context(), bucket)
	noErrors(b.t, err)
	return u.charge()
}

func (b *quotaBench) wantUsed(bucket string, bytes, objects int64) {
	b.t.Helper()
	if got := b.used(bucket); got.bytes != bytes || got.objects != objects {
		b.t.Errorf("%s uses %+v, want %d bytes and %d objects", bucket, got, bytes, objects)
	}
	b.checkRows()
}

func TestQuotaRefusesOnlyGrowth(t *testing.T) {
	for name, limit := range map[string]func(*quotaBench, Quota){
		"bucket": func(b *quotaBench, q Quota) { b.limitBucket("b", q) },
		"user":   func(b *quotaBench, q Quota) { b.limitUser("me", q) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newQuotaBench(t, Version7)
			b.put("b", "one", 60, nil)
			limit(b, Quota{Bytes: 100, Objects: 3})
			refusal := b.put("b", "two", 41, ErrQuotaExceeded)
			b.put("b", "two", 40, nil)
			b.put("b", "one", 61, ErrQuotaExceeded)
			b.write(PlannedWrite{Bucket: "b", Key: "log", Append: true}, b.appendOf("log", b.next(), 0), nil)
			b.write(PlannedWrite{Bucket: "b", Key: "log", Append: true, Size: 1}, b.appendOf("log", 0, 1), ErrQuotaExceeded)
			b.put("b", "empty", 0, ErrQuotaExceeded)
			b.want(b.copyOf("one", "two"), ErrQuotaExceeded)
			b.put("d", "other", 1000, nil)

			limit(b, Quota{Bytes: 1, Objects: 1})
			b.put("b", "one", 60, nil)
			b.must(b.copyOf("two", "one"))
			b.must(b.moveOf("one", "three"))
			b.remove("b", "two")
			b.wantUsed("b", 40, 2)

			limit(b, Quota{})
			var e *QuotaError
			if err := b.apply(refusal)[0].Err(); !errors.As(err, &e) || *e != (QuotaError{OfUser: name == "user", Limit: 100}) {
				t.Errorf("a delayed copy of a refused put = %v", err)
			}
			b.put("b", "two", 1000, nil)
		})
	}
}

func TestOpenUploadsCountTowardAQuota(t *testing.T) {
	b := newQuotaBench(t, Version7)
	b.limitUser("me", Quota{Bytes: 100, Objects: 1})
	ref, other := b.open(1, "k"), b.open(2, "other")
	b.part(ref, 1, 0, nil)
	replaced := b.part(ref, 1, 70, nil)
	b.part(other, 1, 20, nil)
	refusal := b.part(ref, 1, 81, ErrQuotaExceeded)
	b.part(ref, 1, 50, nil)
	b.must(replaced)
	b.part(ref, 2, 30, nil)
	b.put("c", "k", 1, ErrQuotaExceeded)
	b.wantUsed("b", 100, 0)

	b.part(ref, 2, 1, nil)
	b.limitUser("me", Quota{Bytes: 1000, Objects: 1})
	b.want(refusal, ErrQuotaExceeded) // its chunks are deleted by now
	b.limitUser("me", Quota{Bytes: 1, Objects: 1})
	b.complete(ref, 1, nil)
	b.wantUsed("b", 70, 1)
	b.complete(other, 1, ErrQuotaExceeded)
	b.wantUsed("b", 70, 1)
	b.must(&abortUpload{other})
	b.must(&abortUpload{other})
	b.wantUsed("b", 50, 1)
}

func TestUploadsFromBeforeVersion7AreChargedAtComplete(t *testing.T) {
	b := newQuotaBench(t, Version6)
	old, aborted, empty := b.open(1, "old"), b.open(2, "aborted"), b.open(3, "empty")
	b.part(old, 1, 70, nil)
	b.part(aborted, 1, 70, nil)
	b.want(&setUserQuota{b.request(), UserLimit{"me", Quota{Bytes: 1}}}, ErrNotYet)
	b.must(&RaiseVersion{To: Version7})
	b.limitBucket("b", Quota{Bytes: 100})
	b.part(old, 2, 101, nil)
	b.part(empty, 1, 30, nil)
	b.must(&abortUpload{aborted})
	b.wantUsed("b", 30, 0)
	b.complete(old, 2, ErrQuotaExceeded)
	b.complete(old, 1, nil)
	b.wantUsed("b", 100, 1)
}

func TestMovesBetweenBucketsAndOwners(t *testing.T) {
	b := newQuotaBench(t, Version7)
	b.put("b", "one", 50, nil)
	b.put("b", "two", 50, nil)
	b.limitUser("me", Quota{Bytes: 1, Objects: 1})
	b.limitUser(RootUser, Quota{Bytes: 49})
	b.limitBucket("c", Quota{Bytes: 50})
	move := func(key, to string, want error) {
		t.Helper()
		cmd := b.moveOf(key, key)
		cmd.Bucket = to
		b.want(cmd, want)
	}
	move("one", "c", nil) // the owner's usage stays the same
	move("two", "c", ErrQuotaExceeded)
	move("two", "d", ErrQuotaExceeded)
	b.limitUser(RootUser, Quota{Bytes: 50})
	move("two", "d", nil)
	all, err := b.catalog.UserQuotas(t.Context())
	if err != nil || all["me"].Bytes != 50 || all[RootUser] != (UserQuota{Quota: Quota{Bytes: 50}, Bytes: 50, Objects: 1}) {
		t.Errorf("quotas = %+v, %v", all, err)
	}
}

func TestNoncurrentVersionsCountTowardAQuota(t *testing.T) {
	b := newQuotaBench(t, Version7)
	versioning := func(state VersioningState) {
		noErrors(t, b.catalog.ConfigureBucket(t.Context(), BucketChange{Bucket: "b", Versioning: state}))
	}
	b.limitUser("me", Quota{Bytes: 100, Objects: 2})
	b.put("b", "k", 60, nil)
	versioning(VersioningEnabled)
	b.put("b", "k", 60, ErrQuotaExceeded)
	b.put("b", "k", 40, nil)
	b.want(b.moveOf("k", "moved"), ErrQuotaExceeded) // the source would stay
	b.remove("b", "k")
	b.wantUsed("b", 100, 2)
	versioning(VersioningSuspended)
	b.put("b", "k", 61, ErrQuotaExceeded)
	b.put("b", "k", 60, nil) // replaces the noncurrent null version
	_, err := b.catalog.DeleteVersions(t.Context(), "b", []VersionDelete{{Key: "k", ID: NullVersion}}, false)
	noErrors(t, err)
	b.wantUsed("b", 40, 1)
}

func TestAQuotaEndsWithItsBucketOrUser(t *testing.T) {
	b := newQuotaBench(t, Version7)
	ctx, c := t.Context(), b.catalog
	b.want(&setUserQuota{b.request(), UserLimit{"nobody", Quota{Bytes: 1}}}, ErrUserNotFound)
	if _, err := EncodeCommand(&setUserQuota{b.request(), UserLimit{"me", Quota{Bytes: MaxQuota + 1}}}); !errors.Is(err, ErrInvalid) {
		t.Errorf("a limit above MaxQuota = %v", err)
	}
	b.limitBucket("b", Quota{Bytes: 1})
	b.limitUser("me", Quota{Bytes: 1})
	b.reborn().want(&putObject{PutObject{Bucket: "c", Key: "k", ID: testUpload(9), Part: testPart(0, 2, b.attempt(9))}}, ErrQuotaExceeded)
	b.put("b", "k", 2, ErrQuotaExceeded)
	noErrors(t, c.DeleteBucket(ctx, "b"), c.DeleteBucket(ctx, "c"), c.DeleteUser(ctx, "me"))
	noErrors(t, c.CreateUser(ctx, User{ID: "me"}), c.CreateBucket(ctx, Bucket{Name: "b", Owner: "me"}))
	b.put("b", "k", 2, nil)
}

func TestUsageCannotOverflow(t *testing.T) {
	b := newQuotaBench(t, Version7)
	b.put("b", "k", 10, nil)
	setBytes := func(bucket string, n int64) {
		b.Begin()
		noErrors(t, b.Machine.put(usageKey(bucket), (&usageRow{Usage: Usage{Objects: 1, Bytes: n}}).code), b.Commit(b.index, 1))
	}
	setBytes("b", MaxQuota-9)
	b.want(b.copyOf("k", "copy"), ErrQuotaExceeded)
	setBytes("b", 1<<62)
	b.want(&setUserQuota{b.request(), UserLimit{"me", Quota{Objects: 1}}}, ErrInvalid)
	setBytes("b", 10)
}

func TestCheckQuotaIsFreeWithoutAQuota(t *testing.T) {
	b := newQuotaBench(t, Version7)
	b.limitUser(RootUser, Quota{Bytes: 10})
	b.put("b", "k", 1, nil)
	b.put("d", "k", 1, nil) // changes the row of root's quota
	b.replica.snapshots = 0
	ctx := t.Context()
	allocs := testing.AllocsPerRun(10, func() { noErrors(t, b.catalog.CheckQuota(ctx, PlannedWrite{Bucket: "b", Key: "k", Size: 100})) })
	if allocs > 0 || b.replica.snapshots > 0 {
		t.Errorf("%v allocations and %d snapshots", allocs, b.replica.snapshots)
	}
}

func TestRowCheckFindsWrongQuotaCounters(t *testing.T) {
	for name, damage := range map[string]func(*Machine) error{
		"user":    func(m *Machine) error { return m.chargeOwner("me", charge{bytes: 1}) },
		"no user": func(m *Machine) error { return m.put(quotaKey("nobody"), (&UserQuota{Quota: Quota{Bytes: 1}}).code) },
		"upload": func(m *Machine) error {
			return m.put(countKey(testUpload(1)), (&partCount{Parts: 1, Counted: true, Bytes: 6}).code)
		},
		"released": func(m *Machine) error { return m.put(countKey(testUpload(1)), (&partCount{Parts: 1}).code) },
	} {
		b := newQuotaBench(t, Version7)
		b.limitUser("me", Quota{Bytes: 10})
		b.part(b.open(1, "k"), 1, 5, nil)
		damaged := b.reborn()
		damaged.Begin()
		noErrors(t, damage(damaged.Machine), damaged.Commit(damaged.index, 1))
		if report, err := verify(backupOf(t, damaged)); err != nil || len(report.Problems) == 0 {
			t.Errorf("%s: no problem was found (%v)", name, err)
		}
	}
}

func TestAQuotaChangeKeepsTheOtherLimit(t *testing.T) {
	b := newQuotaBench(t, Version7)
	for _, step := range []struct{ change, want Quota }{
		{Quota{100, KeepLimit}, Quota{100, 0}},
		{Quota{KeepLimit, MaxQuota}, Quota{100, MaxQuota}},
		{Quota{0, KeepLimit}, Quota{0, MaxQuota}},
		{Quota{KeepLimit, 0}, Quota{}},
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
