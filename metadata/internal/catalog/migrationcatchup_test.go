package catalog

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func catchUpSamples() []txn.Command {
	job := transfer.MigrationRef{Bucket: "photos", ID: testRequest(131)}
	return []txn.Command{
		&transfer.CatchUp{Job: job, State: objects.MigrationCopying, Version: objects.SourceVersion{Key: "ü", VersionID: "v2", DeleteMarker: false, Size: 7, ETag: "abc", Modified: time.Unix(1700000000, 0).UTC()}, Verdict: transfer.VerdictNewer, Above: "v3"},
		&transfer.ConcludeMigration{Request: testRequest(151), Job: job, State: objects.MigrationCopying, Conclusion: transfer.ConcludeUnchecked, Differences: 300},
		&transfer.ReopenMigration{Request: testRequest(175), Job: job, Differences: 300},
		&transfer.BeginMerge{Request: testRequest(176), MigrationRequest: objects.MigrationRequest{Bucket: "photos", Target: "old", Versioning: objects.VersioningEnabled}},
		&transfer.MergeVersion{Request: testRequest(177), Job: job, Version: listedAtSource("ü", "v2", 7, 1), Replaces: new(listedAtSource("ü", "v2", 6, 2)), Above: "v3"},
		&transfer.RefillVersion{
			Request: testRequest(178), Upload: testUpload(1), Content: objects.Content{ID: testUpload(2), Parts: 2},
			Version: transfer.StubRef{Bucket: "photos", Key: "ü", ID: "v2", Size: 7, ETag: "abc", Modified: testClock},
		},
	}
}

// newTracked returns a migration at cluster version 8 that has finished indexing, so clients can use its bucket.
func newTracked(t *testing.T, q objects.MigrationRequest, page ...objects.SourceVersion) *migrating {
	w := newMigrating(t, q)
	w.b.must(&RaiseVersion{To: txn.Version8})
	w.index(false, page...)
	w.conclude(transfer.ConcludeCompared)
	return w
}

func (w *migrating) conclude(c transfer.Conclusion) {
	w.t.Helper()
	var err error
	w.job, err = w.ConcludeMigration(w.t.Context(), w.job, c, 0)
	w.ok(err)
}

func (w *migrating) wantVerdict(s objects.SourceVersion, want transfer.Verdict) {
	w.t.Helper()
	got, err := w.ClassifyVersions(w.t.Context(), w.job, []objects.SourceVersion{s})
	w.ok(err)
	w.equal(got, []transfer.Verdict{want})
}

func (w *migrating) imports() (names []string) {
	w.t.Helper()
	for at := (transfer.ImportCursor{}); !at.Done; {
		page, next, err := w.Imports(w.t.Context(), w.job, at, 2)
		w.ok(err)
		for _, s := range page {
			names = append(names, s.Key+" "+string(s.Version()))
		}
		at = next
	}
	return names
}

func TestCatchUpNeverUndoesAClient(t *testing.T) {
	old := func(key string) objects.SourceVersion { return listedAtSource(key, "", 5, 3) }
	w, ctx := newTracked(t, objects.MigrationRequest{}, old("deleted"), old("dropped"), old("kept"), old("written")), t.Context()
	w.ok(w.fill(w.version("m", "kept", "")))
	w.ok(w.DeleteObject(ctx, "m", "deleted"))
	w.ok(w.DeleteObject(ctx, "m", "never indexed"))
	w.ok(w.DropStub(ctx, w.version("m", "dropped", "")))
	w.put("m", "written", 1)
	w.equal(w.imports(), []string{"kept null"})

	for _, key := range []string{"deleted", "never indexed", "written"} {
		w.wantVerdict(old(key), transfer.VerdictSettled)
		w.wantVerdict(listedAtSource(key, "", 6, 1), transfer.VerdictSettled)
		w.wantVerdict(listedAtSource(key, "", 6, -1), transfer.VerdictConflict)
		w.is(w.ImportVersion(ctx, w.job, old(key), transfer.VerdictMissing, ""), txn.ErrObjectChanged)
	}
	w.is(w.RemoveImport(ctx, w.job, *objects.SourceVersionOf(new(w.version("m", "written", "")))), txn.ErrObjectChanged)
	w.wantVerdict(old("dropped"), transfer.VerdictSettled)
	w.wantVerdict(listedAtSource("dropped", "", 6, 1), transfer.VerdictMissing)
	w.wantVerdict(old("kept"), transfer.VerdictSame)
	w.wantVerdict(listedAtSource("kept", "", 6, 4), transfer.VerdictOlder)

	newer := listedAtSource("kept", "", 6, -1)
	w.ok(w.ImportVersion(ctx, w.job, newer, transfer.VerdictNewer, ""))
	w.equal([]any{w.reread().Total, w.job.Left, w.job.Copied, len(w.b.garbage())}, []any{objects.Amount{Versions: 4, Bytes: 21}, objects.Amount{Versions: 1, Bytes: 6}, objects.Amount{}, 1})
	w.ok(w.RemoveImport(ctx, w.job, newer))
	w.equal(w.imports(), []string(nil))
	w.consistent()
	w.conclude(transfer.ConcludeFinished)
	w.equal(w.b.rows(txn.RowTrace), 0)
}

func TestLateVersionsTakeTheirPlaces(t *testing.T) {
	rng := testrand.New(t)
	var source, indexed, late []objects.SourceVersion
	for i := range transfer.MaxStubs + 40 { // renumbering takes two steps
		s := listedAtSource("k", objects.VersionID(fmt.Sprint("id", i)), 1, i+1)
		s.DeleteMarker = rng.IntN(5) == 0
		if source = append(source, s); i < 2 || i > transfer.MaxStubs+35 || rng.IntN(30) == 0 {
			late = append(late, s)
		} else {
			indexed = append(indexed, s)
		}
	}
	w, ctx := newTracked(t, versionedSource, indexed...), t.Context()
	w.Catalog = New(&onceReplica{twiceReplica{twice: w.twice}})
	stubs, err := w.Stubs(ctx, "m", transfer.StubQuery{Limit: 2})
	w.ok(err)
	w.ok(w.fill(stubs[0].Object))
	w.ok(w.FailStub(ctx, stubs[1].Object, objects.StubFailure{Failure: "down"}))
	var want []objects.VersionID
	var above objects.VersionID
	for i, s := range source {
		if slices.Contains(late, s) {
			w.ok(w.ImportVersion(ctx, w.job, s, transfer.VerdictMissing, above))
		}
		if want, above = append(want, s.VersionID), s.VersionID; i == 0 {
			want = slices.Insert(want, 0, w.put("m", "k", 1).VersionID)
		}
	}
	page, err := w.ObjectVersions(ctx, "m", objects.VersionQuery{Limit: 1000})
	w.ok(err)
	if !slices.EqualFunc(page.Versions, want, func(v objects.ListedVersion, id objects.VersionID) bool { return v.VersionID == id }) {
		t.Errorf("%d versions of %d, or in another order", len(page.Versions), len(want))
	}
	w.equal([]any{len(w.imports()), w.reread().Failed}, []any{len(source), int64(1)})
	w.destroy("m", "k", source[5].VersionID)
	w.wantVerdict(source[5], transfer.VerdictSettled)
}

// onceReplica applies each command once.
type onceReplica struct{ twiceReplica }

func (r *onceReplica) Propose(_ context.Context, cmd txn.Command) ([]byte, error) {
	result := r.twice.b.apply(txn.Clocked(cmd, r.twice.clock))[0]
	return result.Payload, result.Err()
}

func TestLocksSurviveDropsAndCatchUps(t *testing.T) {
	here, there, copied := listedAtSource("a", "1", 1, 1), listedAtSource("b", "1", 1, 1), listedAtSource("c", "1", 1, 1)
	w, ctx := newTracked(t, lockedSource, here, there, copied), t.Context()
	held := transfer.Description{Lock: objects.Lock{Hold: objects.HoldOn}}
	w.ok(w.FillStub(ctx, w.version("m", "c", ""), transfer.Fill{Content: w.content(1), Description: &held, SizeOnly: true}))
	w.is(w.RemoveImport(ctx, w.job, copied), txn.ErrObjectLocked)
	stub, err := w.DescribeStub(ctx, w.version("m", "b", ""), held)
	w.ok(err)
	w.ok(w.DropStub(ctx, stub))

	stub, err = w.DescribeStub(ctx, w.version("m", "a", ""), transfer.Description{})
	w.ok(err)
	w.ok(w.ChangeVersion(ctx, objects.VersionChange{Seen: stub, Hold: objects.HoldOn}))
	w.is(w.DropStub(ctx, stub), txn.ErrObjectLocked)
	w.is(w.RemoveImport(ctx, w.job, here), txn.ErrObjectLocked)
	w.ok(w.ChangeVersion(ctx, objects.VersionChange{Seen: w.version("m", "a", ""), Hold: objects.HoldOff}))
	w.ok(w.DropStub(ctx, stub))

	w.conclude(transfer.ConcludeCanceled)
	unverified, err := w.UnverifiedCopies(ctx, "m", 10)
	w.ok(err)
	w.equal([]any{w.reread().Canceled, unverified}, []any{true, []objects.SourceVersion{copied}})
}

func TestComparisonOfAnIndexFromVersion7(t *testing.T) {
	old := func(key string) objects.SourceVersion { return listedAtSource(key, "", 5, 3) }
	w, ctx := newMigrating(t, objects.MigrationRequest{}), t.Context()
	w.index(true, old("a"), old("b"), old("c"))
	w.ok(w.DeleteObject(ctx, "m", "a"))
	w.equal(w.b.rows(txn.RowTrace), 0)
	w.b.must(&RaiseVersion{To: txn.Version8})
	w.ok(w.DeleteObject(ctx, "m", "b"))
	for key, want := range map[string]transfer.Verdict{"a": transfer.VerdictUnknown, "b": transfer.VerdictSettled, "c": transfer.VerdictSame, "d": transfer.VerdictMissing} {
		w.wantVerdict(old(key), want)
	}
	w.ok(w.ImportVersion(ctx, w.job, listedAtSource("d", "", 5, -1), transfer.VerdictMissing, ""))
	w.ok(w.fill(w.version("m", "d", "")))
	w.equal(w.imports(), []string{"c null", "d null"})
}

// A former leader may still propose corrections to the migration's index after the bucket has opened to clients.
// They must be refused.
func TestALateCorrectionOfTheIndexIsRefused(t *testing.T) {
	s := listedAtSource("a", "", 1, 1)
	w := newTracked(t, objects.MigrationRequest{}, s)
	stale := w.job
	stale.State = objects.MigrationIndexing
	w.is(w.RemoveImport(t.Context(), stale, s), txn.ErrMigrationChanged)
}
