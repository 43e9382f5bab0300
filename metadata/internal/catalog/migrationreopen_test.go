package catalog

import (
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func unversionedAtSource(key string) objects.SourceVersion { return listedAtSource(key, "", 5, 3) }

func (w *migrating) reopen() {
	w.t.Helper()
	var err error
	w.job, err = w.ReopenMigration(w.t.Context(), w.job, 1)
	w.ok(err)
}

func TestAMigrationOfVersion7IsReopened(t *testing.T) {
	w, ctx, old := newMigrating(t, objects.MigrationRequest{}), t.Context(), unversionedAtSource
	w.index(true, old("deleted"), old("kept"))
	w.ok(w.fill(w.version("m", "deleted", "")))
	w.ok(w.fill(w.version("m", "kept", "")))
	_, err := w.FinishMigration(ctx, w.job)
	w.ok(err)
	ended := w.reread()
	w.ok(w.DeleteObject(ctx, "m", "deleted"))
	w.b.must(&RaiseVersion{To: txn.Version8})
	_, err = w.ReopenMigration(ctx, ended, 1)
	w.is(err, txn.ErrNotYet)
	w.b.must(&RaiseVersion{To: txn.Version9})

	wantVerdicts := func() {
		w.wantVerdict(old("deleted"), transfer.VerdictUnknown)
		w.wantVerdict(old("kept"), transfer.VerdictSame)
		w.wantVerdict(listedAtSource("kept", "", 6, 1), transfer.VerdictConflict)
		w.wantVerdict(old("tail"), transfer.VerdictMissing)
	}
	wantVerdicts()
	w.is(w.ImportVersion(ctx, ended, old("tail"), transfer.VerdictMissing, ""), txn.ErrMigrationChanged)
	w.reopen()
	wantVerdicts()
	_, err = w.ReopenMigration(ctx, ended, 1)
	w.is(err, txn.ErrMigrationChanged)
	_, err = w.FinishMigration(ctx, ended)
	w.is(err, txn.ErrMigrationChanged)

	w.is(w.RemoveImport(ctx, w.job, old("kept")), txn.ErrObjectChanged)
	w.ok(w.DeleteObject(ctx, "m", "deleted"))
	w.wantVerdict(old("deleted"), transfer.VerdictSettled)
	w.ok(w.ImportVersion(ctx, w.job, old("tail"), transfer.VerdictMissing, ""))
	w.consistent()
	w.ok(w.fill(w.version("m", "tail", "")))
	w.conclude(transfer.ConcludeFinished)

	// A client may delete a version that a catch-up has added, like any other version.
	w.ok(w.DeleteObject(ctx, "m", "tail"))
	w.reopen()
	w.wantVerdict(old("tail"), transfer.VerdictUnknown)
}

func TestReopeningForgetsDroppedVersions(t *testing.T) {
	w, ctx := newTracked(t, objects.MigrationRequest{}, unversionedAtSource("dropped")), t.Context()
	w.ok(w.DropStub(ctx, w.version("m", "dropped", "")))
	w.conclude(transfer.ConcludeCanceled)
	w.b.must(&RaiseVersion{To: txn.Version9})
	w.ok(w.MakeReplica(ctx, "m"))
	_, err := w.ReopenMigration(ctx, w.job, 1)
	w.is(err, txn.ErrReplicaBucket)
	w.ok(w.PromoteReplica(ctx, "m"))
	w.reopen()
	w.equal([]any{w.job.Total, w.job.Dropped, w.job.Canceled}, []any{objects.Amount{}, objects.Amount{}, false})
	w.wantVerdict(unversionedAtSource("dropped"), transfer.VerdictUnknown)
}
