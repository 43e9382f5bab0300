package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
)

func migrationSamples() []Command {
	at := time.Unix(1700000000, 123456000).UTC()
	job, stub := migrationRef{"photos", testRequest(131)}, stubRef{"photos", "ü", "3/L4kq.+", 7, "abc-2", at}
	sum := Checksum{Algorithm: checksum.CRC32, Sum: []byte{1, 2, 3, 4}}
	d := Description{Headers{"content-type": "image/jpeg"}, Tags{"a": "1"}, Lock{Retention: Retention{Compliance, at}, Hold: HoldOn}, sum}
	part := testPart(0, 7, layout.NewAttemptID(3, 1000, 11))
	part.Checksum = sum
	return []Command{
		&startMigration{testRequest(131), MigrationRequest{"photos", "old", "no policy", VersioningEnabled, true, DefaultRetention{Mode: Governance, Days: 3}}},
		&changeMigration{testRequest(132), job, new(true), new("source is down"), true},
		&indexStubs{job, 300, []SourceVersion{{"a", "v2", true, 0, "", at}, {"a", NullVersion, false, 7, "abc", at}}, &ListPosition{"a", "null"}, true},
		&cancelMigration{job},
		&describeStub{stub, d},
		&fillStub{testRequest(136), stub, Fill{Content{ID: testUpload(1), Part: part, DataKey: []byte{7, 8}}, &d, true}},
		&failStub{stub, "access denied"},
		&dropStub{stub},
		&createHiddenUpload{Upload{UploadRef: HiddenUpload("photos", "ü", testUpload(1)), Created: at, Optional: Optional{DataKey: []byte{7, 8}}}},
	}
}

// migrating is a twice with a migration of the bucket "m".
type migrating struct {
	*twice
	job      Migration
	lastStep uint64 // if not 0, index commands fail from this step on
}

// migratingReplica lets the duplicate of a command without a request ID be refused, if it changes nothing.
type migratingReplica struct {
	twiceReplica
	w *migrating
}

func (r *migratingReplica) Propose(ctx context.Context, cmd Command) ([]byte, error) {
	w := r.w
	switch x := cmd.(type) {
	case *cancelMigration: // a duplicate is one more step
		defer w.consistent()
		return nil, w.b.apply(Clocked(cmd, w.clock))[0].Err()
	case *indexStubs:
		if w.lastStep != 0 && x.Step >= w.lastStep {
			return nil, ErrUnavailable
		}
	case *dropStub:
	default:
		return r.twiceReplica.Propose(ctx, cmd)
	}
	before := w.rows()
	first := w.b.apply(Clocked(cmd, w.clock))[0]
	after := w.rows()
	if w.b.apply(Clocked(cmd, w.clock)); !maps.Equal(after, w.rows()) || first.Code != codeOK && !maps.Equal(before, after) {
		w.t.Errorf("the refusal or the duplicate of %T changed rows", cmd)
	}
	return first.Payload, first.Err()
}

func newMigrating(t *testing.T, q MigrationRequest) *migrating {
	t.Helper()
	w := &migrating{twice: newTwice(t, Bucket{Name: "m"})}
	w.Catalog = New(&migratingReplica{twiceReplica{twice: w.twice}, w})
	q.Bucket, q.Target = "m", "old"
	var err error
	w.job, err = w.StartMigration(t.Context(), q)
	w.ok(err)
	t.Cleanup(w.consistent)
	return w
}

var (
	versionedSource = MigrationRequest{Versioning: VersioningEnabled}
	lockedSource    = MigrationRequest{Versioning: VersioningEnabled, ObjectLock: true, DefaultRetention: DefaultRetention{Mode: Compliance, Days: 1}}
)

// listedAtSource is an entry that is so many hours old.
func listedAtSource(key string, id VersionID, size int64, hours int) SourceVersion {
	return SourceVersion{Key: key, VersionID: id, Size: size, ETag: fmt.Sprint("etag", size), Modified: testClock.Add(-time.Duration(hours) * time.Hour)}
}

func (w *migrating) index(done bool, page ...SourceVersion) {
	w.t.Helper()
	var err error
	w.job, err = w.IndexStubs(w.t.Context(), w.job, page, ListPosition{Key: fmt.Sprint("after step ", w.job.step)}, done)
	w.ok(err)
}

func (w *migrating) reread() Migration {
	w.t.Helper()
	var err error
	w.job, err = w.Migration(w.t.Context(), "m")
	w.ok(err)
	return w.job
}

func (w *migrating) content(size int64) Content {
	part := w.part(size)
	return Content{ID: testUpload(w.ids), Part: part}
}

func (w *migrating) fill(stub Object) error {
	return w.FillStub(w.t.Context(), stub, Fill{Content: w.content(stub.Size), Description: &Description{}})
}

func (w *migrating) problems() []string {
	w.t.Helper()
	report, err := verify(backupOf(w.t, w.b))
	w.ok(err)
	return append(report.Problems, report.IndexProblems...)
}

func (w *migrating) consistent() {
	w.t.Helper()
	if problems := w.problems(); len(problems) > 0 {
		w.t.Fatal(problems)
	}
}

func TestBucketIsClosedUntilTheIndexIsComplete(t *testing.T) {
	w, ctx := newMigrating(t, MigrationRequest{}), t.Context()
	w.index(false, listedAtSource("a", NullVersion, 5, 1))
	for _, key := range []string{"a", "not-indexed-yet"} {
		_, err := w.Object(ctx, "m", key)
		w.is(err, ErrBucketIndexing)
		_, _, err = w.ObjectParts(ctx, "m", key)
		w.is(err, ErrBucketIndexing)
		_, err = w.tryPut("m", key, 1, Lock{})
		w.is(err, ErrBucketIndexing)
		w.is(w.DeleteObject(ctx, "m", key), ErrBucketIndexing)
	}
	_, err := w.Objects(ctx, "m", ListQuery{Limit: 1})
	w.is(err, ErrBucketIndexing)
	w.is(w.CreateUpload(ctx, Upload{UploadRef: UploadRef{"m", "a", testUpload(1)}}), ErrBucketIndexing)
	w.is(w.ConfigureBucket(ctx, BucketChange{Bucket: "m", Versioning: VersioningEnabled}), ErrBucketIndexing)
	w.is(w.DeleteBucket(ctx, "m"), ErrBucketIndexing)
	_, err = w.FinishMigration(ctx, w.job)
	w.is(err, ErrStubsLeft)
	_, err = w.StartMigration(ctx, MigrationRequest{Bucket: "m", Target: "other"})
	w.is(err, ErrMigrating)

	w.index(true)
	stub := w.version("m", "a", "")
	w.equal(stub, Object{Bucket: "m", Key: "a", Size: 5, ETag: "etag5", Modified: testClock.Add(-time.Hour), ObjectSync: ObjectSync{Stub: StubListed}})
	_, err = w.FinishMigration(ctx, w.job)
	w.is(err, ErrStubsLeft)
	w.is(w.CancelMigration(ctx, w.job), ErrMigrating)
	w.setVersioning("m", VersioningEnabled)
	newer := w.put("m", "a", 1)
	w.ok(w.fill(stub))
	w.history("m", "a", newer.VersionID, NullVersion)
	_, err = w.FinishMigration(ctx, w.job)
	w.ok(err)
	_, err = w.StartMigration(ctx, MigrationRequest{Bucket: "m", Target: "other"})
	w.is(err, ErrBucketNotEmpty)
}

func TestImportedVersionsKeepTheirIDsAndOrder(t *testing.T) {
	w, ctx := newMigrating(t, versionedSource), t.Context()
	// The second is from another Partstore, and the third contains the number that the fourth gets.
	ids := []VersionID{"3/L4kq.+ x", newVersionID(1<<60, testRequest(1)), newVersionID(firstSeq-4, testRequest(1)), NullVersion, newVersionID(1, testRequest(1)), "last"}
	for i, id := range ids {
		v := listedAtSource("k", id, 1, i+1)
		v.DeleteMarker = i == 0 || i == 4
		w.index(i == len(ids)-1, v, v) // each in a page of its own, and repeated
	}
	w.equal([]int64{w.job.Total.Versions, w.job.Markers}, []int64{4, 2})
	w.history("m", "k", ids...)
	ids = slices.Insert(ids, 0, w.put("m", "k", 1).VersionID)
	w.consistent()

	for len(ids) > 2 { // the listing must skip nothing, even after its marker was deleted
		q := VersionQuery{ListQuery{Marker: "k", Limit: 10}, ids[len(ids)-2]}
		for deleted := range 2 {
			page, err := w.ObjectVersions(ctx, "m", q)
			w.ok(err)
			if n := len(page.Versions); n == 0 || page.Versions[n-1].VersionID != "last" || deleted == 0 && n != 1 {
				t.Fatalf("after %s: %+v", q.VersionMarker, page.Versions)
			}
			w.ok(w.delete("m", VersionDelete{Key: "k", ID: q.VersionMarker}, false).Err)
		}
		ids = slices.Delete(ids, len(ids)-2, len(ids)-1)
		w.history("m", "k", ids...)
		w.consistent()
	}
	_, err := w.ObjectVersion(ctx, "m", "k", "unknown")
	w.is(err, ErrVersionNotFound)
	w.ok(w.CreateBucket(ctx, versionedBucket))
	_, err = w.ObjectVersion(ctx, "v", "k", "unknown")
	w.is(err, ErrInvalidVersionID)
	_, err = w.ObjectVersions(ctx, "v", VersionQuery{ListQuery{Marker: "k", Limit: 1}, "unknown"})
	w.is(err, ErrInvalidVersionID)
}

func longPage() (page []SourceVersion) {
	for i := range 3 * maxStubs {
		page = append(page, listedAtSource(fmt.Sprint("key", i/300), VersionID(fmt.Sprint("id", i)), 1, i))
	}
	return page
}

func TestIndexResumesWithinAPage(t *testing.T) {
	w, page := newMigrating(t, versionedSource), longPage()
	w.lastStep = 2
	stale := w.job
	_, err := w.IndexStubs(t.Context(), w.job, page, ListPosition{Key: "end"}, true)
	w.is(err, ErrUnavailable)
	w.lastStep = 0
	w.equal([]any{w.reread().Position, w.job.Total.Versions}, []any{ListPosition{}, int64(2 * maxStubs)})
	_, err = w.IndexStubs(t.Context(), stale, page, ListPosition{}, true)
	w.is(err, ErrMigrationChanged)
	w.index(true, page...)
	got, err := w.ObjectVersions(t.Context(), "m", VersionQuery{ListQuery: ListQuery{Limit: 1000}})
	w.ok(err)
	if !slices.EqualFunc(got.Versions, page, func(v ListedVersion, s SourceVersion) bool { return v.Key == s.Key && v.VersionID == s.VersionID }) {
		t.Errorf("%d versions of %d, or in another order", len(got.Versions), len(page))
	}
}

func TestIndexRefusesABadListing(t *testing.T) {
	w, ctx := newMigrating(t, versionedSource), t.Context()
	w.index(false, listedAtSource("b", "1", 1, 1))
	for says, spoil := range map[string]func(*SourceVersion){
		"byte order":        func(s *SourceVersion) { s.Key = "a" },
		"1 to 4096 bytes":   func(s *SourceVersion) { s.Key = strings.Repeat("c", maxKeySize+1) },
		"version ID":        func(s *SourceVersion) { s.VersionID = "a\r\nb" },
		"ETag":              func(s *SourceVersion) { s.ETag = "\n" },
		"size -1":           func(s *SourceVersion) { s.Size = -1 },
		"modification time": func(s *SourceVersion) { s.Modified = time.Time{} },
	} {
		s := listedAtSource("c", "1", 1, 1)
		spoil(&s)
		if _, err := w.IndexStubs(ctx, w.job, []SourceVersion{s}, ListPosition{}, true); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
	}
	w.ok(w.ConfigureBucket(ctx, BucketChange{Bucket: "m", Quota: &Quota{Bytes: 5}}))
	_, err := w.IndexStubs(ctx, w.job, []SourceVersion{listedAtSource("c", "1", 5, 1)}, ListPosition{}, true)
	w.is(err, ErrQuotaExceeded)

	w = newMigrating(t, MigrationRequest{})
	_, err = w.IndexStubs(ctx, w.job, []SourceVersion{listedAtSource("c", "1", 5, 1)}, ListPosition{}, true)
	w.is(err, ErrInvalid)
}

func TestCancelLeavesAnEmptyBucket(t *testing.T) {
	w, ctx := newMigrating(t, lockedSource), t.Context()
	page := longPage()
	page[300].DeleteMarker = true
	w.index(false, page...)
	w.ok(w.CancelMigration(ctx, w.job))
	w.equal(w.counters("m").Usage, Usage{})
	w.equal(w.b.rows(rowStub)+w.b.rows(rowMigration)+w.b.rows(rowVersionID), 0)
	w.ok(w.DeleteBucket(ctx, "m"))
}

func TestStubsAreDescribedBeforeTheyChange(t *testing.T) {
	w, ctx := newMigrating(t, lockedSource), t.Context()
	w.index(true, listedAtSource("k", "locked", 5, 1), listedAtSource("k", "expired", 6, 2), listedAtSource("k", "free", 7, 3))
	stub := w.version("m", "k", "locked")
	w.is(w.delete("m", VersionDelete{Key: "k", ID: "locked"}, true).Err, ErrStub)
	w.is(w.ChangeVersion(ctx, VersionChange{Seen: stub, Tags: &Tags{"a": "2"}}), ErrStub)
	w.is(w.FillStub(ctx, stub, Fill{Content: w.content(5)}), ErrStub)

	d := Description{Headers: Headers{"content-type": "a/b"}, Tags: Tags{"a": "1"}, Lock: Lock{Retention: Retention{Compliance, testClock.Add(time.Hour)}}}
	stub, err := w.DescribeStub(ctx, stub, d)
	w.ok(err)
	w.is(w.delete("m", VersionDelete{Key: "k", ID: "locked"}, true).Err, ErrObjectLocked)
	_, err = w.CopyObject(ctx, CopyObject{Source: stub, Bucket: "m", Key: "copy"})
	w.is(err, ErrStub)
	w.ok(w.ChangeVersion(ctx, VersionChange{Seen: stub, Tags: &Tags{"a": "2"}}))
	_, err = w.DescribeStub(ctx, stub, d) // a slow second reader
	w.ok(err)
	w.is(w.FillStub(ctx, stub, Fill{Content: w.content(4)}), ErrInvalid)
	content := w.content(5)
	w.ok(w.FillStub(ctx, stub, Fill{Content: content, Description: &d, SizeOnly: true}))
	stub.ID, stub.Parts, stub.Tags, stub.Stub = content.ID, 1, Tags{"a": "2"}, NoStub
	w.equal(w.version("m", "k", "locked"), stub)
	w.is(w.fill(stub), ErrStubGone)

	// Neither gets the bucket's default retention.
	_, err = w.DescribeStub(ctx, w.version("m", "k", "expired"), Description{Lock: Lock{Retention: Retention{Compliance, testClock.Add(-time.Hour)}}})
	w.ok(err)
	w.ok(w.fill(w.version("m", "k", "free")))
	w.destroy("m", "k", "expired")
	w.destroy("m", "k", "free")
	w.equal([]any{w.reread().Copied, w.job.Replaced, w.job.SizeOnly}, []any{Amount{2, 12}, Amount{1, 6}, int64(1)})
}

func TestHiddenUploadsBelongToNoBucket(t *testing.T) {
	w, ctx := newMigrating(t, MigrationRequest{}), t.Context()
	w.index(true, listedAtSource("a", "", 3, 1), listedAtSource("b", "", 3, 1))
	w.ok(w.ConfigureBucket(ctx, BucketChange{Bucket: "m", Quota: &Quota{Bytes: 6}}))
	upload := func(key string) UploadRef {
		w.ids++
		ref := HiddenUpload("m", key, testUpload(w.ids))
		w.ok(w.CreateHiddenUpload(ctx, Upload{UploadRef: ref, Created: testClock.Add(-time.Hour), Optional: Optional{DataKey: []byte(key)}}))
		for n := range layout.PartNumber(2) {
			part := w.part(int64(n) + 1)
			part.Number, part.Modified = n+1, testClock
			w.ok(w.CommitPart(ctx, ref, part))
		}
		return ref
	}
	a, b := upload("a"), upload("b")
	w.consistent()
	page, err := w.Uploads(ctx, "m", ListQuery{Limit: 10}, "")
	w.ok(err)
	w.equal([]any{len(page.Uploads), w.counters("m").Usage}, []any{0, Usage{Objects: 2, Bytes: 6}})
	_, err = w.CompleteUpload(ctx, CompleteUpload{UploadRef: UploadRef{"m", "a", a.ID}, Parts: []CompletePart{{Number: 1}}})
	w.is(err, ErrUploadNotFound)

	keys, _, _, err := w.DataKeys(ctx, nil, 10)
	w.ok(err)
	w.ok(w.ResealDataKeys(ctx, []ResealedKey{{keys[0], []byte("resealed")}}))
	stub := w.version("m", "a", "")
	w.is(w.FillStub(ctx, stub, Fill{Content{ID: b.ID, Parts: 2}, &Description{}, false}), ErrUploadNotFound)
	w.is(w.FillStub(ctx, stub, Fill{Content{ID: a.ID, Parts: 3}, &Description{}, false}), ErrPartNotFound)
	w.ok(w.FillStub(ctx, stub, Fill{Content{ID: a.ID, Parts: 2}, &Description{}, false}))
	w.ok(w.AbortUpload(ctx, a))
	filled := w.version("m", "a", "")
	w.equal([]any{filled.Parts, filled.ETag, string(filled.DataKey), len(w.b.garbage())}, []any{2, "etag3", "resealed", 0})

	idle, err := w.IdleHiddenUploads(ctx, testClock)
	w.ok(err)
	w.equal(len(idle), 0)
	w.ok(w.DeleteObject(ctx, "m", "a"))
	w.ok(w.DeleteObject(ctx, "m", "b"))
	w.ok(w.DeleteBucket(ctx, "m"))
	w.consistent()
	idle, err = w.IdleHiddenUploads(ctx, testClock.Add(time.Second))
	w.ok(err)
	w.equal(idle, []UploadRef{b})
	w.ok(w.AbortUpload(ctx, b))
	w.equal(w.b.garbage(), map[layout.UploadID]bool{a.ID: true, b.ID: true})
}

func TestRestoreOfAMigratedBucket(t *testing.T) {
	w, ctx := newMigrating(t, versionedSource), t.Context()
	w.pass(time.Minute)
	w.index(true, listedAtSource("ahead", "1", 1, -5), listedAtSource("k", "new", 2, 1), listedAtSource("k", "old", 3, 10))
	indexed := w.clock
	w.pass(time.Minute)
	w.is(w.CheckRestore(ctx, RestoreRequest{Bucket: "m", To: indexed}, w.clock), ErrMigrating)
	stubs, err := w.Stubs(ctx, "m", StubQuery{Limit: 10})
	w.ok(err)
	for _, s := range stubs {
		w.ok(w.fill(s.Object))
	}
	_, err = w.FinishMigration(ctx, w.job)
	w.ok(err)
	w.put("m", "k", 4)
	w.ok(w.CheckRestore(ctx, RestoreRequest{Bucket: "m", To: indexed}, w.clock))
	w.is(w.CheckRestore(ctx, RestoreRequest{Bucket: "m", To: indexed.Add(-time.Second)}, w.clock), ErrBeforeHorizon)
	for to, want := range map[time.Time]string{indexed: "k=new ", indexed.Add(-5 * time.Hour): "ahead= k=old "} {
		plan, err := w.PlanRestore(ctx, RestoreRequest{Bucket: "m", To: to, Inexact: true}, "")
		w.ok(err)
		got := ""
		for _, c := range plan.Changes {
			got += fmt.Sprintf("%s=%s ", c.Key, c.Version)
		}
		w.equal(got, want)
	}
}

func TestFinishMakesReplicationScan(t *testing.T) {
	w, ctx := newMigrating(t, MigrationRequest{}), t.Context()
	w.ok(w.Subscribe(ctx, "m", ConsumerReplication, []byte{SubscriptionForm}, []Subscription{{Target: "second"}}))
	rows, err := readConsumers(w.b.db, feedsPrefix(rowConsumer, "m"))
	w.ok(err)
	rows[0].Scan = Scan{} // as after the first scan, of the empty bucket
	w.b.Begin()
	w.ok(errors.Join(w.b.putConsumer(&rows[0]), w.b.Commit(w.b.meta.index, w.b.meta.term)))
	w.index(true, listedAtSource("a", "", 1, 1))
	w.ok(w.fill(w.version("m", "a", "")))
	w.equal(w.b.rows(rowEntry), 0)
	_, err = w.FinishMigration(ctx, w.job)
	w.ok(err)
	after, err := w.BucketConsumers("m")
	w.ok(err)
	w.equal(after[0].Scan, Scan{Running: true, CatchUp: true, Began: w.clock}) // Since is 0, like Changed of an import
}

func TestRowCheckFindsLostStubRows(t *testing.T) {
	w := newMigrating(t, MigrationRequest{})
	w.index(true, listedAtSource("a", "", 1, 1))
	rows := w.rows()
	for key, says := range map[string]string{
		string(stubKey(&Object{Bucket: "m", Key: "a"})): "is unknown to its migration",
		string(objectKey("m", "a")):                     "has no stub",
		string(migrationKey("m")):                       "disagree on its state",
	} {
		w.ok(w.b.db.Delete([]byte(key), pebble.NoSync))
		if problems := strings.Join(w.problems(), "\n"); !strings.Contains(problems, says) {
			t.Errorf("without row %q: %s", key, problems)
		}
		w.ok(w.b.db.Set([]byte(key), []byte(rows[key]), pebble.NoSync))
	}
}

func TestMigrationSurvivesARegistryRestore(t *testing.T) {
	w := newMigrating(t, lockedSource)
	w.index(false, listedAtSource("a", "2", 1, 1))
	_, err := BeginHistory(w.b.db, nil)
	w.ok(err)
	w.b.Machine, err = OpenMachine(w.b.db)
	w.ok(err)
	w.reread()
	w.index(true, listedAtSource("a", "1", 1, 2))
	_, err = w.DescribeStub(t.Context(), w.version("m", "a", "1"), Description{})
	w.ok(err)
	w.history("m", "a", "2", "1")
}

func TestMigrationRowEncodingIsStable(t *testing.T) {
	w := newMigrating(t, lockedSource)
	w.index(true, listedAtSource("a\x00", "new", 1, 1), listedAtSource("a\x00", "old", 2, 2))
	w.ok(w.FailStub(t.Context(), w.version("m", "a\x00", "old"), "down"))
	rows, got := w.rows(), ""
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		value := strings.Replace(rows[key], string(w.job.ID[:]), "random ID", 1)
		if slices.Contains([]byte{rowMigration, rowStub, rowBucket, rowVersionID, rowObject, rowVersion}, key[0]) {
			got += fmt.Sprintf("%q\n  %x\n", key, value)
		}
	}
	path := filepath.Join("testdata", "rows-migration.golden")
	if *update {
		w.ok(os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	w.ok(err)
	w.equal(got, string(want))
}
