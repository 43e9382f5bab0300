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
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func migrationSamples() []txn.Command {
	at := time.Unix(1700000000, 123456000).UTC()
	job, stub := transfer.MigrationRef{Bucket: "photos", ID: testRequest(131)}, transfer.StubRef{Bucket: "photos", Key: "ü", ID: "3/L4kq.+", Size: 7, ETag: "abc-2", Modified: at}
	sum := objects.Checksum{Algorithm: checksum.CRC32, Sum: []byte{1, 2, 3, 4}}
	d := transfer.Description{Headers: objects.Headers{"content-type": "image/jpeg"}, Tags: objects.Tags{"a": "1"}, Lock: objects.Lock{Retention: txn.Retention{Mode: txn.Compliance, Until: at}, Hold: objects.HoldOn}, Checksum: sum}
	part := testPart(0, 7, layout.NewAttemptID(3, 1000, 11))
	part.Checksum = sum
	return []txn.Command{
		&transfer.StartMigration{Request: testRequest(131), MigrationRequest: objects.MigrationRequest{Bucket: "photos", Target: "old", Notes: "no policy", Versioning: objects.VersioningEnabled, ObjectLock: true, DefaultRetention: objects.DefaultRetention{Mode: txn.Governance, Days: 3}}},
		&transfer.ChangeMigration{Request: testRequest(132), Job: job, Paused: new(true), Error: new("source is down"), Finish: true},
		&transfer.IndexStubs{Job: job, Step: 300, Versions: []objects.SourceVersion{{Key: "a", VersionID: "v2", DeleteMarker: true, Size: 0, ETag: "", Modified: at}, {Key: "a", VersionID: objects.NullVersion, DeleteMarker: false, Size: 7, ETag: "abc", Modified: at}}, Next: &objects.ListPosition{Key: "a", Version: "null"}, Done: true},
		&transfer.CancelMigration{Job: job},
		&transfer.DescribeStub{Stub: stub, Description: d},
		&transfer.FillStub{Request: testRequest(136), Stub: stub, Fill: transfer.Fill{Content: objects.Content{ID: testUpload(1), Part: part, DataKey: []byte{7, 8}}, Description: &d, SizeOnly: true}},
		&transfer.FailStub{Stub: stub, StubFailure: objects.StubFailure{Failure: "access denied"}},
		&transfer.DropStub{Stub: stub},
		&objects.CreateHiddenUpload{Upload: objects.Upload{UploadRef: objects.HiddenUpload("photos", "ü", testUpload(1)), Created: at, Optional: objects.Optional{DataKey: []byte{7, 8}}}},
	}
}

// migrating is a twice (a Catalog that applies each command twice) with a running migration into the bucket "m".
type migrating struct {
	*twice
	job      objects.Migration
	lastStep uint64 // if not 0, index commands fail from this step on
}

// migratingReplica is like twiceReplica, but allows the duplicate of a command without a request ID to be refused,
// provided that it changes nothing.
type migratingReplica struct {
	twiceReplica
	w *migrating
}

func (r *migratingReplica) Propose(ctx context.Context, cmd txn.Command) ([]byte, error) {
	w := r.w
	switch x := cmd.(type) {
	case *transfer.CancelMigration: // a duplicate performs one more step
		defer w.consistent()
		return nil, w.b.apply(txn.Clocked(cmd, w.clock))[0].Err()
	case *transfer.IndexStubs:
		if w.lastStep != 0 && x.Step >= w.lastStep {
			return nil, txn.ErrUnavailable
		}
	case *transfer.DropStub:
	default:
		return r.twiceReplica.Propose(ctx, cmd)
	}
	before := w.rows()
	first := w.b.apply(txn.Clocked(cmd, w.clock))[0]
	after := w.rows()
	if w.b.apply(txn.Clocked(cmd, w.clock)); !maps.Equal(after, w.rows()) || first.Code != txn.CodeOK && !maps.Equal(before, after) {
		w.t.Errorf("the refusal or the duplicate of %T changed rows", cmd)
	}
	return first.Payload, first.Err()
}

func newMigrating(t *testing.T, q objects.MigrationRequest) *migrating {
	t.Helper()
	w := &migrating{twice: newTwice(t, objects.Bucket{Name: "m"})}
	w.Catalog = New(&migratingReplica{twiceReplica{twice: w.twice}, w})
	q.Bucket, q.Target = "m", "old"
	var err error
	w.job, err = w.StartMigration(t.Context(), q)
	w.ok(err)
	t.Cleanup(w.consistent)
	return w
}

var (
	versionedSource = objects.MigrationRequest{Versioning: objects.VersioningEnabled}
	lockedSource    = objects.MigrationRequest{Versioning: objects.VersioningEnabled, ObjectLock: true, DefaultRetention: objects.DefaultRetention{Mode: txn.Compliance, Days: 1}}
)

// listedAtSource returns an entry of the source's listing that is the given number of hours old.
func listedAtSource(key string, id objects.VersionID, size int64, hours int) objects.SourceVersion {
	return objects.SourceVersion{Key: key, VersionID: id, Size: size, ETag: fmt.Sprint("etag", size), Modified: testClock.Add(-time.Duration(hours) * time.Hour)}
}

func (w *migrating) index(done bool, page ...objects.SourceVersion) {
	w.t.Helper()
	var err error
	w.job, err = w.IndexStubs(w.t.Context(), w.job, page, objects.ListPosition{Key: fmt.Sprint("after step ", w.job.Step)}, done)
	w.ok(err)
}

func (w *migrating) reread() objects.Migration {
	w.t.Helper()
	var err error
	w.job, err = w.Migration(w.t.Context(), "m")
	w.ok(err)
	return w.job
}

func (w *migrating) content(size int64) objects.Content {
	part := w.part(size)
	return objects.Content{ID: testUpload(w.ids), Part: part}
}

func (w *migrating) fill(stub objects.Object) error {
	return w.FillStub(w.t.Context(), stub, transfer.Fill{Content: w.content(stub.Size), Description: &transfer.Description{}})
}

func (w *migrating) problems() []string {
	w.t.Helper()
	report, err := verifyBytes(backupOf(w.t, w.b))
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
	w, ctx := newMigrating(t, objects.MigrationRequest{}), t.Context()
	w.index(false, listedAtSource("a", objects.NullVersion, 5, 1))
	for _, key := range []string{"a", "not-indexed-yet"} {
		_, err := w.Object(ctx, "m", key)
		w.is(err, txn.ErrBucketIndexing)
		_, _, err = w.ObjectParts(ctx, "m", key)
		w.is(err, txn.ErrBucketIndexing)
		_, err = w.tryPut("m", key, 1, objects.Lock{})
		w.is(err, txn.ErrBucketIndexing)
		w.is(w.DeleteObject(ctx, "m", key), txn.ErrBucketIndexing)
	}
	_, err := w.Objects(ctx, "m", objects.ListQuery{Limit: 1})
	w.is(err, txn.ErrBucketIndexing)
	w.is(w.CreateUpload(ctx, objects.Upload{UploadRef: objects.UploadRef{Bucket: "m", Key: "a", ID: testUpload(1)}}), txn.ErrBucketIndexing)
	w.is(w.ConfigureBucket(ctx, objects.BucketChange{Bucket: "m", Versioning: objects.VersioningEnabled}), txn.ErrBucketIndexing)
	w.is(w.DeleteBucket(ctx, "m"), txn.ErrBucketIndexing)
	_, err = w.FinishMigration(ctx, w.job)
	w.is(err, txn.ErrStubsLeft)
	_, err = w.StartMigration(ctx, objects.MigrationRequest{Bucket: "m", Target: "other"})
	w.is(err, txn.ErrMigrating)

	w.index(true)
	stub := w.version("m", "a", "")
	w.equal(stub, objects.Object{Bucket: "m", Key: "a", Size: 5, ETag: "etag5", Modified: testClock.Add(-time.Hour), ObjectSync: objects.ObjectSync{Stub: objects.StubListed}})
	_, err = w.FinishMigration(ctx, w.job)
	w.is(err, txn.ErrStubsLeft)
	w.is(w.CancelMigration(ctx, w.job), txn.ErrMigrating)
	w.setVersioning("m", objects.VersioningEnabled)
	newer := w.put("m", "a", 1)
	w.ok(w.fill(stub))
	w.history("m", "a", newer.VersionID, objects.NullVersion)
	_, err = w.FinishMigration(ctx, w.job)
	w.ok(err)
	_, err = w.StartMigration(ctx, objects.MigrationRequest{Bucket: "m", Target: "other"})
	w.is(err, txn.ErrBucketNotEmpty)
}

func TestImportedVersionsKeepTheirIDsAndOrder(t *testing.T) {
	w, ctx := newMigrating(t, versionedSource), t.Context()
	// The second ID comes from another Partstore cluster. The third contains the change number that the fourth
	// version will get.
	ids := []objects.VersionID{"3/L4kq.+ x", objects.NewVersionID(1<<60, testRequest(1)), objects.NewVersionID(objects.FirstSeq-4, testRequest(1)), objects.NullVersion, objects.NewVersionID(1, testRequest(1)), "last"}
	for i, id := range ids {
		v := listedAtSource("k", id, 1, i+1)
		v.DeleteMarker = i == 0 || i == 4
		w.index(i == len(ids)-1, v, v) // each version has its own page, and appears twice in it
	}
	w.equal([]int64{w.job.Total.Versions, w.job.Markers}, []int64{4, 2})
	w.history("m", "k", ids...)
	ids = slices.Insert(ids, 0, w.put("m", "k", 1).VersionID)
	w.consistent()

	for len(ids) > 2 { // the listing must skip nothing, even after its marker was deleted
		q := objects.VersionQuery{Marker: "k", Limit: 10, VersionMarker: ids[len(ids)-2]}
		for deleted := range 2 {
			page, err := w.ObjectVersions(ctx, "m", q)
			w.ok(err)
			if n := len(page.Versions); n == 0 || page.Versions[n-1].VersionID != "last" || deleted == 0 && n != 1 {
				t.Fatalf("after %s: %+v", q.VersionMarker, page.Versions)
			}
			w.ok(w.delete("m", objects.VersionDelete{Key: "k", ID: q.VersionMarker}, false).Err)
		}
		ids = slices.Delete(ids, len(ids)-2, len(ids)-1)
		w.history("m", "k", ids...)
		w.consistent()
	}
	_, err := w.ObjectVersion(ctx, "m", "k", "unknown")
	w.is(err, txn.ErrVersionNotFound)
	w.ok(w.CreateBucket(ctx, versionedBucket))
	_, err = w.ObjectVersion(ctx, "v", "k", "unknown")
	w.is(err, txn.ErrInvalidVersionID)
	_, err = w.ObjectVersions(ctx, "v", objects.VersionQuery{Marker: "k", Limit: 1, VersionMarker: "unknown"})
	w.is(err, txn.ErrInvalidVersionID)
}

func longPage() (page []objects.SourceVersion) {
	for i := range 3 * transfer.MaxStubs {
		page = append(page, listedAtSource(fmt.Sprint("key", i/300), objects.VersionID(fmt.Sprint("id", i)), 1, i))
	}
	return page
}

func TestIndexResumesWithinAPage(t *testing.T) {
	w, page := newMigrating(t, versionedSource), longPage()
	w.lastStep = 2
	stale := w.job
	_, err := w.IndexStubs(t.Context(), w.job, page, objects.ListPosition{Key: "end"}, true)
	w.is(err, txn.ErrUnavailable)
	w.lastStep = 0
	w.equal([]any{w.reread().Position, w.job.Total.Versions}, []any{objects.ListPosition{}, int64(2 * transfer.MaxStubs)})
	_, err = w.IndexStubs(t.Context(), stale, page, objects.ListPosition{}, true)
	w.is(err, txn.ErrMigrationChanged)
	w.index(true, page...)
	got, err := w.ObjectVersions(t.Context(), "m", objects.VersionQuery{Limit: 1000})
	w.ok(err)
	if !slices.EqualFunc(got.Versions, page, func(v objects.ListedVersion, s objects.SourceVersion) bool {
		return v.Key == s.Key && v.VersionID == s.VersionID
	}) {
		t.Errorf("%d versions of %d, or in another order", len(got.Versions), len(page))
	}
}

func TestIndexRefusesABadListing(t *testing.T) {
	w, ctx := newMigrating(t, versionedSource), t.Context()
	w.index(false, listedAtSource("b", "1", 1, 1))
	for says, spoil := range map[string]func(*objects.SourceVersion){
		"byte order":        func(s *objects.SourceVersion) { s.Key = "a" },
		"1 to 4096 bytes":   func(s *objects.SourceVersion) { s.Key = strings.Repeat("c", txn.MaxKeySize+1) },
		"version ID":        func(s *objects.SourceVersion) { s.VersionID = "a\r\nb" },
		"ETag":              func(s *objects.SourceVersion) { s.ETag = "\n" },
		"size -1":           func(s *objects.SourceVersion) { s.Size = -1 },
		"modification time": func(s *objects.SourceVersion) { s.Modified = time.Time{} },
	} {
		s := listedAtSource("c", "1", 1, 1)
		spoil(&s)
		if _, err := w.IndexStubs(ctx, w.job, []objects.SourceVersion{s}, objects.ListPosition{}, true); !errors.Is(err, txn.ErrInvalid) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
	}
	w.ok(w.ConfigureBucket(ctx, objects.BucketChange{Bucket: "m", Quota: &objects.Quota{Bytes: 5}}))
	_, err := w.IndexStubs(ctx, w.job, []objects.SourceVersion{listedAtSource("c", "1", 5, 1)}, objects.ListPosition{}, true)
	w.is(err, txn.ErrQuotaExceeded)

	w = newMigrating(t, objects.MigrationRequest{})
	_, err = w.IndexStubs(ctx, w.job, []objects.SourceVersion{listedAtSource("c", "1", 5, 1)}, objects.ListPosition{}, true)
	w.is(err, txn.ErrInvalid)
}

func TestCancelLeavesAnEmptyBucket(t *testing.T) {
	w, ctx := newMigrating(t, lockedSource), t.Context()
	page := longPage()
	page[300].DeleteMarker = true
	w.index(false, page...)
	w.ok(w.CancelMigration(ctx, w.job))
	w.equal(w.counters("m").Usage, objects.Usage{})
	w.equal(w.b.rows(txn.RowStub)+w.b.rows(txn.RowMigration)+w.b.rows(txn.RowVersionID), 0)
	w.ok(w.DeleteBucket(ctx, "m"))
}

func TestStubsAreDescribedBeforeTheyChange(t *testing.T) {
	w, ctx := newMigrating(t, lockedSource), t.Context()
	w.index(true, listedAtSource("k", "locked", 5, 1), listedAtSource("k", "expired", 6, 2), listedAtSource("k", "free", 7, 3))
	stub := w.version("m", "k", "locked")
	w.is(w.delete("m", objects.VersionDelete{Key: "k", ID: "locked"}, true).Err, txn.ErrStub)
	w.is(w.ChangeVersion(ctx, objects.VersionChange{Seen: stub, Tags: &objects.Tags{"a": "2"}}), txn.ErrStub)
	w.is(w.FillStub(ctx, stub, transfer.Fill{Content: w.content(5)}), txn.ErrStub)

	d := transfer.Description{Headers: objects.Headers{"content-type": "a/b"}, Tags: objects.Tags{"a": "1"}, Lock: objects.Lock{Retention: txn.Retention{Mode: txn.Compliance, Until: testClock.Add(time.Hour)}}}
	stub, err := w.DescribeStub(ctx, stub, d)
	w.ok(err)
	w.is(w.delete("m", objects.VersionDelete{Key: "k", ID: "locked"}, true).Err, txn.ErrObjectLocked)
	_, err = w.CopyObject(ctx, objects.CopyObject{Source: stub, Bucket: "m", Key: "copy"})
	w.is(err, txn.ErrStub)
	w.ok(w.ChangeVersion(ctx, objects.VersionChange{Seen: stub, Tags: &objects.Tags{"a": "2"}}))
	_, err = w.DescribeStub(ctx, stub, d) // a slow second reader
	w.ok(err)
	w.is(w.FillStub(ctx, stub, transfer.Fill{Content: w.content(4)}), txn.ErrInvalid)
	content := w.content(5)
	w.ok(w.FillStub(ctx, stub, transfer.Fill{Content: content, Description: &d, SizeOnly: true}))
	stub.ID, stub.Parts, stub.Tags, stub.Stub = content.ID, 1, objects.Tags{"a": "2"}, objects.NoStub
	w.equal(w.version("m", "k", "locked"), stub)
	w.is(w.fill(stub), txn.ErrStubGone)

	// Neither version gets the bucket's default retention.
	_, err = w.DescribeStub(ctx, w.version("m", "k", "expired"), transfer.Description{Lock: objects.Lock{Retention: txn.Retention{Mode: txn.Compliance, Until: testClock.Add(-time.Hour)}}})
	w.ok(err)
	w.ok(w.fill(w.version("m", "k", "free")))
	w.destroy("m", "k", "expired")
	w.destroy("m", "k", "free")
	w.equal([]any{w.reread().Copied, w.job.Replaced, w.job.SizeOnly}, []any{objects.Amount{Versions: 2, Bytes: 12}, objects.Amount{Versions: 1, Bytes: 6}, int64(1)})
}

func TestHiddenUploadsBelongToNoBucket(t *testing.T) {
	w, ctx := newMigrating(t, objects.MigrationRequest{}), t.Context()
	w.index(true, listedAtSource("a", "", 3, 1), listedAtSource("b", "", 3, 1))
	w.ok(w.ConfigureBucket(ctx, objects.BucketChange{Bucket: "m", Quota: &objects.Quota{Bytes: 6}}))
	upload := func(key string) objects.UploadRef {
		w.ids++
		ref := objects.HiddenUpload("m", key, testUpload(w.ids))
		w.ok(w.CreateHiddenUpload(ctx, objects.Upload{UploadRef: ref, Created: testClock.Add(-time.Hour), Optional: objects.Optional{DataKey: []byte(key)}}))
		for n := range layout.PartNumber(2) {
			part := w.part(int64(n) + 1)
			part.Number, part.Modified = n+1, testClock
			w.ok(w.CommitPart(ctx, ref, part))
		}
		return ref
	}
	a, b := upload("a"), upload("b")
	w.consistent()
	page, err := w.Uploads(ctx, "m", objects.ListQuery{Limit: 10}, "")
	w.ok(err)
	w.equal([]any{len(page.Uploads), w.counters("m").Usage}, []any{0, objects.Usage{Objects: 2, Bytes: 6}})
	_, err = w.CompleteUpload(ctx, objects.CompleteUpload{UploadRef: objects.UploadRef{Bucket: "m", Key: "a", ID: a.ID}, Parts: []objects.CompletePart{{Number: 1}}})
	w.is(err, txn.ErrUploadNotFound)

	keys, _, _, err := w.DataKeys(ctx, nil, 10)
	w.ok(err)
	w.ok(w.ResealDataKeys(ctx, []objects.ResealedKey{{HeldKey: keys[0], Sealed: []byte("resealed")}}))
	stub := w.version("m", "a", "")
	w.is(w.FillStub(ctx, stub, transfer.Fill{Content: objects.Content{ID: b.ID, Parts: 2}, Description: &transfer.Description{}, SizeOnly: false}), txn.ErrUploadNotFound)
	w.is(w.FillStub(ctx, stub, transfer.Fill{Content: objects.Content{ID: a.ID, Parts: 3}, Description: &transfer.Description{}, SizeOnly: false}), txn.ErrPartNotFound)
	w.ok(w.FillStub(ctx, stub, transfer.Fill{Content: objects.Content{ID: a.ID, Parts: 2}, Description: &transfer.Description{}, SizeOnly: false}))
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
	w.equal(idle, []objects.UploadRef{b})
	w.ok(w.AbortUpload(ctx, b))
	w.equal(w.b.garbage(), map[layout.UploadID]bool{a.ID: true, b.ID: true})
}

func TestRestoreOfAMigratedBucket(t *testing.T) {
	w, ctx := newMigrating(t, versionedSource), t.Context()
	w.pass(time.Minute)
	w.index(true, listedAtSource("ahead", "1", 1, -5), listedAtSource("k", "new", 2, 1), listedAtSource("k", "old", 3, 10))
	indexed := w.clock
	w.pass(time.Minute)
	w.is(w.CheckRestore(ctx, transfer.RestoreRequest{Bucket: "m", To: indexed}, w.clock), txn.ErrMigrating)
	stubs, err := w.Stubs(ctx, "m", transfer.StubQuery{Limit: 10})
	w.ok(err)
	for _, s := range stubs {
		w.ok(w.fill(s.Object))
	}
	_, err = w.FinishMigration(ctx, w.job)
	w.ok(err)
	w.put("m", "k", 4)
	w.ok(w.CheckRestore(ctx, transfer.RestoreRequest{Bucket: "m", To: indexed}, w.clock))
	w.is(w.CheckRestore(ctx, transfer.RestoreRequest{Bucket: "m", To: indexed.Add(-time.Second)}, w.clock), txn.ErrBeforeHorizon)
	for to, want := range map[time.Time]string{indexed: "k=new ", indexed.Add(-5 * time.Hour): "ahead= k=old "} {
		plan, err := w.PlanRestore(ctx, transfer.RestoreRequest{Bucket: "m", To: to, Inexact: true}, "")
		w.ok(err)
		got := ""
		for _, c := range plan.Changes {
			got += fmt.Sprintf("%s=%s ", c.Key, c.Version)
		}
		w.equal(got, want)
	}
}

func TestFinishMakesReplicationScan(t *testing.T) {
	w, ctx := newMigrating(t, objects.MigrationRequest{}), t.Context()
	w.ok(w.Subscribe(ctx, "m", objects.ConsumerReplication, []byte{feeds.SubscriptionForm}, []objects.Subscription{{Target: "second"}}))
	rows, err := feeds.ReadConsumers(w.b.DB, objects.FeedsPrefix(txn.RowConsumer, "m"))
	w.ok(err)
	rows[0].Scan = objects.Scan{} // the state after a first scan, of the still empty bucket
	w.b.Begin()
	w.ok(errors.Join(feeds.PutConsumer(w.b.Machine.Machine, &rows[0]), w.b.Commit(w.b.Meta.Index, w.b.Meta.Term)))
	w.index(true, listedAtSource("a", "", 1, 1))
	w.ok(w.fill(w.version("m", "a", "")))
	w.equal(w.b.rows(txn.RowEntry), 0)
	_, err = w.FinishMigration(ctx, w.job)
	w.ok(err)
	after, err := w.BucketConsumers("m")
	w.ok(err)
	w.equal(after[0].Scan, objects.Scan{Running: true, CatchUp: true, Began: w.clock}) // Since is 0, because imported versions have Changed 0
}

func TestRowCheckFindsLostStubRows(t *testing.T) {
	w := newMigrating(t, objects.MigrationRequest{})
	w.index(true, listedAtSource("a", "", 1, 1))
	rows := w.rows()
	for key, says := range map[string]string{
		string(objects.StubKey(&objects.Object{Bucket: "m", Key: "a"})): "is unknown to its migration",
		string(objects.ObjectKey("m", "a")):                             "has no stub",
		string(objects.MigrationKey("m")):                               "disagree on its state",
	} {
		w.ok(w.b.DB.Delete([]byte(key), pebble.NoSync))
		if problems := strings.Join(w.problems(), "\n"); !strings.Contains(problems, says) {
			t.Errorf("without row %q: %s", key, problems)
		}
		w.ok(w.b.DB.Set([]byte(key), []byte(rows[key]), pebble.NoSync))
	}
}

func TestMigrationSurvivesARegistryRestore(t *testing.T) {
	w := newMigrating(t, lockedSource)
	w.index(false, listedAtSource("a", "2", 1, 1))
	_, err := BeginHistory(w.b.DB, nil)
	w.ok(err)
	w.b.Machine, err = OpenMachine(w.b.DB)
	w.ok(err)
	w.reread()
	w.index(true, listedAtSource("a", "1", 1, 2))
	_, err = w.DescribeStub(t.Context(), w.version("m", "a", "1"), transfer.Description{})
	w.ok(err)
	w.history("m", "a", "2", "1")
}

func TestMigrationRowEncodingIsStable(t *testing.T) {
	w := newMigrating(t, lockedSource)
	w.index(true, listedAtSource("a\x00", "new", 1, 1), listedAtSource("a\x00", "old", 2, 2))
	w.ok(w.FailStub(t.Context(), w.version("m", "a\x00", "old"), objects.StubFailure{Failure: "down"}))
	rows, got := w.rows(), ""
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		value := strings.Replace(rows[key], string(w.job.ID[:]), "random ID", 1)
		if slices.Contains([]byte{txn.RowMigration, txn.RowStub, txn.RowBucket, txn.RowVersionID, txn.RowObject, txn.RowVersion}, key[0]) {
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
