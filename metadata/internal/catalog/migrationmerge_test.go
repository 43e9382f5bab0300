package catalog

import (
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func (w *migrating) beginMerge(q objects.MigrationRequest) {
	w.t.Helper()
	q.Bucket, q.Target = "m", "old"
	var err error
	w.job, err = w.BeginMerge(w.t.Context(), q)
	w.ok(err)
}

func TestAMergeReplacesOnlyTheVersionThatWasSeen(t *testing.T) {
	w, ctx := newTracked(t, objects.MigrationRequest{}, unversionedAtSource("a")), t.Context()
	w.ok(w.fill(w.version("m", "a", "")))
	w.conclude(transfer.ConcludeFinished)
	_, err := w.BeginMerge(ctx, w.job.MigrationRequest)
	w.is(err, txn.ErrNotYet)
	w.b.must(&RaiseVersion{To: txn.Version10})
	_, err = w.BeginMerge(ctx, objects.MigrationRequest{Bucket: "m", Target: "another"})
	w.is(err, txn.ErrInvalid)
	w.beginMerge(objects.MigrationRequest{})

	seen, newer := w.version("m", "a", ""), listedAtSource("a", "", 6, 1)
	w.put("m", "a", 9)
	w.is(w.MergeVersion(ctx, w.job, newer, &seen, ""), txn.ErrObjectChanged)
	w.is(w.MergeVersion(ctx, w.job, newer, nil, ""), txn.ErrObjectChanged)
	w.ok(w.MergeVersion(ctx, w.job, newer, new(w.version("m", "a", "")), ""))
	w.equal(w.reread().Left, objects.Amount{Versions: 1, Bytes: 6})
	w.consistent()

	w.ok(w.DeleteObject(ctx, "m", "a"))
	for s, ended := range map[objects.SourceVersion]bool{newer: true, listedAtSource("a", "", 7, 2): false} {
		history, err := w.ImportHistory(ctx, "m", s)
		w.ok(err)
		w.equal(history, transfer.ImportHistory{Ended: ended, ByClient: true})
	}
}

func TestAMergeFollowsASourceThatEnabledVersioning(t *testing.T) {
	w, ctx := newTracked(t, objects.MigrationRequest{}, unversionedAtSource("a")), t.Context()
	w.b.must(&RaiseVersion{To: txn.Version10})
	w.beginMerge(versionedSource)
	w.ok(w.MergeVersion(ctx, w.job, listedAtSource("a", "v2", 6, 1), nil, ""))
	w.ok(w.MergeVersion(ctx, w.job, listedAtSource("a", "v1", 7, 2), nil, "v2"))
	w.history("m", "a", "v2", "v1", objects.NullVersion)
}

func TestALockedVersionIsRefilledButNotReplaced(t *testing.T) {
	w, ctx := newTracked(t, lockedSource, listedAtSource("a", "v1", 5, 3)), t.Context()
	w.b.must(&RaiseVersion{To: txn.Version10})
	stub := w.version("m", "a", "")
	w.is(w.RefillVersion(ctx, stub, w.content(5)), txn.ErrObjectChanged)
	w.ok(w.FillStub(ctx, stub, transfer.Fill{Content: w.content(5), Description: &transfer.Description{Lock: objects.Lock{Hold: objects.HoldOn}}}))
	old := w.version("m", "a", "")
	w.is(w.MergeVersion(ctx, w.job, listedAtSource("a", "v1", 6, 1), &old, ""), txn.ErrObjectLocked)

	w.is(w.RefillVersion(ctx, old, w.content(4)), txn.ErrInvalid)
	content := w.content(5)
	w.ok(w.RefillVersion(ctx, old, content))
	w.is(w.RefillVersion(ctx, old, w.content(5)), txn.ErrObjectChanged)
	old.ID = content.ID
	w.equal(w.version("m", "a", ""), old)
}
