package catalog

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/testrand"
)

func catchUpSamples() []Command {
	job := migrationRef{"photos", testRequest(131)}
	return []Command{
		&catchUp{job, MigrationCopying, SourceVersion{"ü", "v2", false, 7, "abc", time.Unix(1700000000, 0).UTC()}, VerdictNewer, "v3"},
		&concludeMigration{testRequest(151), job, MigrationCopying, ConcludeUnchecked, 300},
	}
}

// newTracked returns a migration at Version8 whose bucket is open.
func newTracked(t *testing.T, q MigrationRequest, page ...SourceVersion) *migrating {
	w := newMigrating(t, q)
	w.b.must(&RaiseVersion{To: Version8})
	w.index(false, page...)
	w.conclude(ConcludeCompared)
	return w
}

func (w *migrating) conclude(c Conclusion) {
	w.t.Helper()
	var err error
	w.job, err = w.ConcludeMigration(w.t.Context(), w.job, c, 0)
	w.ok(err)
}

func (w *migrating) wantVerdict(s SourceVersion, want Verdict) {
	w.t.Helper()
	got, err := w.ClassifyVersions(w.t.Context(), w.job, []SourceVersion{s})
	w.ok(err)
	w.equal(got, []Verdict{want})
}

func (w *migrating) imports() (names []string) {
	w.t.Helper()
	for at := (ImportCursor{}); !at.Done; {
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
	old := func(key string) SourceVersion { return listedAtSource(key, "", 5, 3) }
	w, ctx := newTracked(t, MigrationRequest{}, old("deleted"), old("dropped"), old("kept"), old("written")), t.Context()
	w.ok(w.fill(w.version("m", "kept", "")))
	w.ok(w.DeleteObject(ctx, "m", "deleted"))
	w.ok(w.DeleteObject(ctx, "m", "never indexed"))
	w.ok(w.DropStub(ctx, w.version("m", "dropped", "")))
	w.put("m", "written", 1)
	w.equal(w.imports(), []string{"kept null"})

	for _, key := range []string{"deleted", "never indexed", "written"} {
		w.wantVerdict(old(key), VerdictSettled)
		w.wantVerdict(listedAtSource(key, "", 6, 1), VerdictSettled)
		w.wantVerdict(listedAtSource(key, "", 6, -1), VerdictConflict)
		w.is(w.ImportVersion(ctx, w.job, old(key), VerdictMissing, ""), ErrObjectChanged)
	}
	w.is(w.RemoveImport(ctx, w.job, *sourceVersionOf(new(w.version("m", "written", "")))), ErrObjectChanged)
	w.wantVerdict(old("dropped"), VerdictSettled)
	w.wantVerdict(listedAtSource("dropped", "", 6, 1), VerdictMissing)
	w.wantVerdict(old("kept"), VerdictSame)
	w.wantVerdict(listedAtSource("kept", "", 6, 4), VerdictOlder)

	newer := listedAtSource("kept", "", 6, -1)
	w.ok(w.ImportVersion(ctx, w.job, newer, VerdictNewer, ""))
	w.equal([]any{w.reread().Total, w.job.Left, w.job.Copied, len(w.b.garbage())}, []any{Amount{4, 21}, Amount{1, 6}, Amount{}, 1})
	w.ok(w.RemoveImport(ctx, w.job, newer))
	w.equal(w.imports(), []string(nil))
	w.consistent()
	w.conclude(ConcludeFinished)
	w.equal(w.b.rows(rowTrace), 0)
}

func TestLateVersionsTakeTheirPlaces(t *testing.T) {
	rng := testrand.New(t)
	var source, indexed, late []SourceVersion
	for i := range maxStubs + 40 { // renumbering takes two steps
		s := listedAtSource("k", VersionID(fmt.Sprint("id", i)), 1, i+1)
		s.DeleteMarker = rng.IntN(5) == 0
		if source = append(source, s); i < 2 || i > maxStubs+35 || rng.IntN(30) == 0 {
			late = append(late, s)
		} else {
			indexed = append(indexed, s)
		}
	}
	w, ctx := newTracked(t, versionedSource, indexed...), t.Context()
	w.Catalog = New(&onceReplica{twiceReplica{twice: w.twice}})
	stubs, err := w.Stubs(ctx, "m", StubQuery{Limit: 2})
	w.ok(err)
	w.ok(w.fill(stubs[0].Object))
	w.ok(w.FailStub(ctx, stubs[1].Object, "down"))
	var want []VersionID
	var above VersionID
	for i, s := range source {
		if slices.Contains(late, s) {
			w.ok(w.ImportVersion(ctx, w.job, s, VerdictMissing, above))
		}
		if want, above = append(want, s.VersionID), s.VersionID; i == 0 {
			want = slices.Insert(want, 0, w.put("m", "k", 1).VersionID)
		}
	}
	page, err := w.ObjectVersions(ctx, "m", VersionQuery{ListQuery: ListQuery{Limit: 1000}})
	w.ok(err)
	if !slices.EqualFunc(page.Versions, want, func(v ListedVersion, id VersionID) bool { return v.VersionID == id }) {
		t.Errorf("%d versions of %d, or in another order", len(page.Versions), len(want))
	}
	w.equal([]any{len(w.imports()), w.reread().Failed}, []any{len(source), int64(1)})
	w.destroy("m", "k", source[5].VersionID)
	w.wantVerdict(source[5], VerdictSettled)
}

// onceReplica applies each command once.
type onceReplica struct{ twiceReplica }

func (r *onceReplica) Propose(_ context.Context, cmd Command) ([]byte, error) {
	result := r.twice.b.apply(Clocked(cmd, r.twice.clock))[0]
	return result.Payload, result.Err()
}

func TestLocksSurviveDropsAndCatchUps(t *testing.T) {
	here, there, copied := listedAtSource("a", "1", 1, 1), listedAtSource("b", "1", 1, 1), listedAtSource("c", "1", 1, 1)
	w, ctx := newTracked(t, lockedSource, here, there, copied), t.Context()
	held := Description{Lock: Lock{Hold: HoldOn}}
	w.ok(w.FillStub(ctx, w.version("m", "c", ""), Fill{Content: w.content(1), Description: &held, SizeOnly: true}))
	w.is(w.RemoveImport(ctx, w.job, copied), ErrObjectLocked)
	stub, err := w.DescribeStub(ctx, w.version("m", "b", ""), held)
	w.ok(err)
	w.ok(w.DropStub(ctx, stub))

	stub, err = w.DescribeStub(ctx, w.version("m", "a", ""), Description{})
	w.ok(err)
	w.ok(w.ChangeVersion(ctx, VersionChange{Seen: stub, Hold: HoldOn}))
	w.is(w.DropStub(ctx, stub), ErrObjectLocked)
	w.is(w.RemoveImport(ctx, w.job, here), ErrObjectLocked)
	w.ok(w.ChangeVersion(ctx, VersionChange{Seen: w.version("m", "a", ""), Hold: HoldOff}))
	w.ok(w.DropStub(ctx, stub))

	w.conclude(ConcludeCanceled)
	unverified, err := w.UnverifiedCopies(ctx, "m", 10)
	w.ok(err)
	w.equal([]any{w.reread().Canceled, unverified}, []any{true, []SourceVersion{copied}})
}

func TestComparisonOfAnIndexFromVersion7(t *testing.T) {
	old := func(key string) SourceVersion { return listedAtSource(key, "", 5, 3) }
	w, ctx := newMigrating(t, MigrationRequest{}), t.Context()
	w.index(true, old("a"), old("b"), old("c"))
	w.ok(w.DeleteObject(ctx, "m", "a"))
	w.equal(w.b.rows(rowTrace), 0)
	w.b.must(&RaiseVersion{To: Version8})
	w.ok(w.DeleteObject(ctx, "m", "b"))
	for key, want := range map[string]Verdict{"a": VerdictUnknown, "b": VerdictSettled, "c": VerdictSame, "d": VerdictMissing} {
		w.wantVerdict(old(key), want)
	}
	w.ok(w.ImportVersion(ctx, w.job, listedAtSource("d", "", 5, -1), VerdictMissing, ""))
	w.ok(w.fill(w.version("m", "d", "")))
	w.equal(w.imports(), []string{"c null", "d null"})
}

// A former leader may still be correcting the index when the bucket is open.
func TestALateCorrectionOfTheIndexIsRefused(t *testing.T) {
	s := listedAtSource("a", "", 1, 1)
	w := newTracked(t, MigrationRequest{}, s)
	stale := w.job
	stale.State = MigrationIndexing
	w.is(w.RemoveImport(t.Context(), stale, s), ErrMigrationChanged)
}
