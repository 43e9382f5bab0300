package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// restoreBench tests point-in-time restores of the bucket "b", with a Catalog whose wall clock the test controls.
type restoreBench struct {
	*cachingReplica
	t      testing.TB
	c      *Catalog
	clock  time.Time
	serial uint64
}

func newRestoreBench(t testing.TB) *restoreBench {
	x := &restoreBench{cachingReplica: &cachingReplica{b: newStockedBench(t)}, t: t, clock: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	x.b.must(&RaiseVersion{To: txn.Version7})
	x.c = New(x)
	return x
}

func (x *restoreBench) Propose(ctx context.Context, cmd txn.Command) ([]byte, error) {
	return x.cachingReplica.Propose(ctx, txn.Clocked(cmd, x.clock))
}

func (x *restoreBench) want(got, want error) {
	x.t.Helper()
	if !errors.Is(got, want) {
		x.t.Fatalf("got error %v, want %v", got, want)
	}
}

// mark returns the current time, and then advances the clock by a second.
func (x *restoreBench) mark() time.Time {
	x.clock = x.clock.Add(time.Second)
	return x.clock.Add(-time.Second)
}

func (x *restoreBench) versioning(state objects.VersioningState) {
	x.t.Helper()
	x.want(x.c.ConfigureBucket(x.t.Context(), objects.BucketChange{Bucket: "b", Versioning: state}), nil)
}

func (x *restoreBench) request(key string) objects.PutObject {
	x.serial++
	return objects.PutObject{Bucket: "b", Key: key, ID: testUpload(1000 + x.serial), Part: testPart(0, 1, x.b.attempt(x.serial))}
}

func (x *restoreBench) put(key string) objects.Object {
	x.t.Helper()
	o, err := x.c.PutObject(x.t.Context(), x.request(key))
	x.want(err, nil)
	return o
}

func (x *restoreBench) destroy(o objects.Object) {
	x.t.Helper()
	outcomes, err := x.c.DeleteVersions(x.t.Context(), "b", []objects.VersionDelete{{Key: o.Key, ID: o.Version()}}, false)
	x.want(err, nil)
	x.want(outcomes[0].Err, nil)
}

// state maps each key to the upload that holds its data.
func (x *restoreBench) state() map[string]layout.UploadID {
	x.t.Helper()
	page, err := x.c.Objects(x.t.Context(), "b", objects.ListQuery{Limit: 1 << 20})
	x.want(err, nil)
	state := map[string]layout.UploadID{}
	for _, o := range page.Objects {
		state[o.Key] = o.ID
	}
	return state
}

func (x *restoreBench) wantState(want map[string]layout.UploadID) {
	x.t.Helper()
	if got := x.state(); !maps.Equal(got, want) {
		x.t.Fatalf("the bucket has\n%.2000v, want\n%.2000v", got, want)
	}
}

func (x *restoreBench) begin(req transfer.RestoreRequest) transfer.BucketRestore {
	x.t.Helper()
	req.Bucket = "b"
	r, err := x.c.BeginRestore(x.t.Context(), req)
	x.want(err, nil)
	return r
}

// step applies the next step of a restore, and then a duplicate of it.
func (x *restoreBench) step(r transfer.BucketRestore) transfer.BucketRestore {
	x.t.Helper()
	ctx := x.t.Context()
	plan, err := x.c.PlanRestore(ctx, r.RestoreRequest, r.Cursor)
	x.want(err, nil)
	x.want(x.c.StepRestore(ctx, r, plan), nil)
	x.want(x.c.StepRestore(ctx, r, plan), txn.ErrRestoreChanged)
	r, err = x.c.BucketRestore(ctx, "b")
	x.want(err, nil)
	return r
}

func (x *restoreBench) finish(r transfer.BucketRestore) transfer.BucketRestore {
	x.t.Helper()
	for r.State == transfer.RestoreRunning {
		r = x.step(r)
	}
	return r
}

func (x *restoreBench) restore(req transfer.RestoreRequest) transfer.BucketRestore {
	x.t.Helper()
	parts, garbage := x.b.rows(txn.RowPart), x.b.rows(txn.RowGarbage)
	r := x.finish(x.begin(req))
	if x.b.rows(txn.RowPart) != parts || x.b.rows(txn.RowGarbage) != garbage {
		x.t.Fatal("the restore created or discarded parts")
	}
	return r
}

func (x *restoreBench) problems() []string {
	x.t.Helper()
	report, err := verifyBytes(backupOf(x.t, x.b))
	x.want(err, nil)
	return report.Problems
}

func (x *restoreBench) wantConsistent() {
	x.t.Helper()
	if problems := x.problems(); len(problems) > 0 {
		x.t.Fatal(problems)
	}
}

// A restore to any time that is accepted must produce the state after the last change whose timestamp is not later
// than that time.
func TestRestoreGivesARecordedState(t *testing.T) {
	rnd, ctx := testrand.New(t), t.Context()
	keys := []string{"a", "a\x00", "a\x00\x01", "a/", "a/b", "b", "\xff"}
	for range 20 {
		x := newRestoreBench(t)
		versions := []objects.Object{x.put("a"), x.put("b")}
		x.versioning(objects.VersioningEnabled)
		type snapshot struct {
			stamp time.Time
			state map[string]layout.UploadID
		}
		var history []snapshot
		record := func() {
			_, u, err := transfer.BucketHistory(ctx, x.c.db, "b")
			x.want(err, nil)
			history = append(history, snapshot{u.Stamp, x.state()})
		}
		for record(); len(history) < 120; record() {
			x.clock = x.clock.Add(time.Duration(rnd.IntN(9)-3) * time.Millisecond) // simulates nodes whose clocks differ
			switch key, n := keys[rnd.IntN(1+rnd.IntN(len(keys)))], rnd.IntN(100); {
			case n < 55:
				versions = append(versions, x.put(key))
			case n < 75:
				deleted, err := x.c.DeleteCurrent(ctx, "b", key, nil)
				x.want(err, nil)
				versions = append(versions, objects.Object{Key: key, VersionID: deleted.VersionID})
			case n < 80:
				x.destroy(versions[rnd.IntN(len(versions))])
			case n < 82:
				x.versioning(objects.VersioningSuspended)
			default:
				x.versioning(objects.VersioningEnabled)
				req := transfer.RestoreRequest{Bucket: "b", To: history[rnd.IntN(len(history))].stamp, Prefix: []string{"", "", "a/", "a\x00"}[rnd.IntN(4)]}
				if err := x.c.CheckRestore(ctx, req, x.clock); errors.Is(err, txn.ErrBeforeHorizon) {
					req.To, _ = x.c.RestoreHorizon(ctx, "b")
				}
				then := history[slices.IndexFunc(append(history, snapshot{stamp: req.To.Add(1)}), func(s snapshot) bool { return s.stamp.After(req.To) })-1]
				before, want := x.state(), x.state()
				maps.DeleteFunc(want, func(key string, _ layout.UploadID) bool { return strings.HasPrefix(key, req.Prefix) })
				for key, id := range then.state {
					if strings.HasPrefix(key, req.Prefix) {
						want[key] = id
					}
				}
				r := x.restore(req)
				if x.wantState(want); r.Skipped != 0 {
					t.Fatalf("an exact restore skipped %d keys", r.Skipped)
				}
				if n%2 == 0 {
					record()
					x.restore(transfer.RestoreRequest{To: r.UndoTo()})
					x.wantState(before)
				}
			}
		}
		x.wantConsistent()
	}
}

func TestRestoreRefusals(t *testing.T) {
	x, ctx := newRestoreBench(t), t.Context()
	refuses := func(req transfer.RestoreRequest, want error) {
		t.Helper()
		_, err := x.c.BeginRestore(ctx, req)
		x.want(err, want)
		x.want(x.c.CheckRestore(ctx, req, x.clock), want)
	}
	early := x.mark()
	refuses(transfer.RestoreRequest{Bucket: "absent", To: early}, txn.ErrBucketNotFound)
	refuses(transfer.RestoreRequest{Bucket: "b", To: early, Inexact: true}, txn.ErrBucketState)
	x.versioning(objects.VersioningEnabled)
	old := x.put("k")
	to := x.mark()
	x.put("k")
	x.versioning(objects.VersioningSuspended)
	refuses(transfer.RestoreRequest{Bucket: "b", To: to}, txn.ErrBucketState)
	x.versioning(objects.VersioningEnabled)
	refuses(transfer.RestoreRequest{Bucket: "b", To: early}, txn.ErrBeforeHorizon)
	refuses(transfer.RestoreRequest{Bucket: "b", To: x.clock.Add(time.Millisecond), Inexact: true}, txn.ErrFutureRestore)
	_, err := x.c.AbortRestore(ctx, "b")
	x.want(err, txn.ErrNoRestore)

	r := x.begin(transfer.RestoreRequest{To: to})
	refuses(r.RestoreRequest, txn.ErrBucketRestoring)
	_, err = x.c.Object(ctx, "b", "k")
	x.want(err, txn.ErrBucketRestoring)
	_, err = x.c.Objects(ctx, "b", objects.ListQuery{Limit: 1})
	x.want(err, txn.ErrBucketRestoring)
	_, err = x.c.PutObject(ctx, x.request("other"))
	x.want(err, txn.ErrBucketRestoring)
	x.want(x.c.DeleteObject(ctx, "b", "k"), txn.ErrBucketRestoring)
	x.want(x.c.DeleteBucket(ctx, "b"), txn.ErrBucketRestoring)
	x.want(x.c.ConfigureBucket(ctx, objects.BucketChange{Bucket: "b", Versioning: objects.VersioningSuspended}), txn.ErrBucketRestoring)

	good := transfer.RestoreChange{Key: "k", Seq: old.Seq}
	for _, changes := range [][]transfer.RestoreChange{{good, good}, {good, {Key: "l", Seq: 1}}, {{Key: "k", Seq: old.Seq, DataKey: []byte("x")}}} {
		x.want(x.c.StepRestore(ctx, r, transfer.RestorePlan{Changes: changes}), txn.ErrInvalid)
	}
	x.wantConsistent() // a backup that is taken during the restore must be consistent too
	x.finish(r)
	if u, _ := x.c.Usage(ctx, "b"); u.NoncurrentObjects != 2 {
		t.Errorf("the refused steps left versions: %+v", u)
	}
}

func TestRestoreSplitsStepsAndCanBeAborted(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	x, ctx := newRestoreBench(t), t.Context()
	x.versioning(objects.VersioningEnabled)
	key := func(i int) string { return fmt.Sprintf("%0*d", txn.MaxKeySize, i) }
	for i := range 130 { // these keys total more than UsualCommandSize
		x.put(key(i))
	}
	then, to := x.state(), x.mark()
	for i := range 130 {
		x.put(key(i))
	}
	first := x.step(x.begin(transfer.RestoreRequest{To: to}))
	x.want(x.c.StallRestore(ctx, first, strings.Repeat("é", 1000)), nil)
	if running, _ := x.c.RunningRestores(); len(running) != 1 || running[0].Problem == "" {
		t.Fatalf("%d running restores, or no problem", len(running))
	}
	if first = x.step(first); first.Problem != "" {
		t.Error("a step did not clear the problem")
	}
	late, err := x.c.PlanRestore(ctx, first.RestoreRequest, first.Cursor)
	x.want(err, nil)
	aborted, err := x.c.AbortRestore(ctx, "b")
	if x.want(err, nil); aborted.State != transfer.RestoreAborted || maps.Equal(x.state(), then) {
		t.Fatalf("state %d after %d keys", aborted.State, aborted.Restored)
	}
	x.want(x.c.StepRestore(ctx, first, late), txn.ErrRestoreChanged)

	second := x.step(x.begin(transfer.RestoreRequest{To: to}))
	first.Cursor = second.Cursor // a delayed command of the first restore must not affect the second
	x.want(x.c.StepRestore(ctx, first, transfer.RestorePlan{}), txn.ErrRestoreChanged)
	x.want(x.c.db.Do(ctx, &transfer.HaltRestore{At: first.Position()}), txn.ErrRestoreChanged)
	if second = x.finish(second); aborted.Restored+second.Restored != 130 || second.Checked != 130 {
		t.Errorf("restored %d and then %d of %d keys, want each of 130 once", aborted.Restored, second.Restored, second.Checked)
	}
	x.wantState(then)
	x.wantConsistent()
	if !kinds[txn.KindHaltRestore].allowOneCopy || kinds[txn.KindHaltRestore].grows {
		t.Error("an abort must be accepted in a full registry, and with one of two nodes offline")
	}
}

func TestInexactRestoreSkipsKnownGaps(t *testing.T) {
	x := newRestoreBench(t)
	x.versioning(objects.VersioningEnabled)
	x.put("gap")
	x.mark()
	lost, kept := x.put("gap"), x.put("whole")
	to := x.mark()
	latest := x.put("gap")
	x.put("whole")
	x.destroy(lost)
	x.want(x.c.CheckRestore(t.Context(), transfer.RestoreRequest{Bucket: "b", To: to}, x.clock), txn.ErrBeforeHorizon)
	if r := x.restore(transfer.RestoreRequest{To: to, Inexact: true}); r.Skipped != 1 || r.Restored != 1 {
		t.Errorf("%+v", r)
	}
	x.wantState(map[string]layout.UploadID{"gap": latest.ID, "whole": kept.ID})
}

func TestRestoreKeepsLocksAndIgnoresTheQuota(t *testing.T) {
	x, ctx := newRestoreBench(t), t.Context()
	x.want(x.c.ConfigureBucket(ctx, objects.BucketChange{Bucket: "b", Versioning: objects.VersioningEnabled, EnableLock: true}), nil)
	held := x.request("k")
	held.Lock.Hold = objects.HoldOn
	old, err := x.c.PutObject(ctx, held)
	x.want(err, nil)
	to := x.mark()
	x.want(x.c.ConfigureBucket(ctx, objects.BucketChange{Bucket: "b", DefaultRetention: &objects.DefaultRetention{Mode: txn.Compliance, Days: 1}, Quota: &objects.Quota{Objects: 3}}), nil)
	locked := []objects.Object{old, x.put("k"), x.put("new")}
	x.mark()
	r := x.restore(transfer.RestoreRequest{To: to})
	x.wantState(map[string]layout.UploadID{"k": old.ID})
	now, err := x.c.Object(ctx, "b", "k")
	if x.want(err, nil); now.Lock.Hold != 0 || now.Lock.Mode != txn.Compliance || !now.Lock.Until.Equal(r.Stamp.AddDate(0, 0, 1)) {
		t.Errorf("the restored version has the lock %+v, want only the default retention", now.Lock)
	}
	for _, o := range append(locked, now) {
		outcomes, err := x.c.DeleteVersions(ctx, "b", []objects.VersionDelete{{Key: o.Key, ID: o.Version()}}, true)
		x.want(err, nil)
		x.want(outcomes[0].Err, txn.ErrObjectLocked)
	}
}

func TestRestoredAppendableObjectSharesItsParts(t *testing.T) {
	x, ctx := newRestoreBench(t), t.Context()
	p := x.request("log")
	old, err := x.c.AppendObject(ctx, objects.AppendObject{Bucket: "b", Key: "log", Create: true, ID: p.ID, Part: p.Part})
	x.want(err, nil)
	x.versioning(objects.VersioningEnabled)
	to := x.mark()
	x.want(x.c.DeleteObject(ctx, "b", "log"), nil)
	x.restore(transfer.RestoreRequest{To: to})
	x.destroy(old)
	now, parts, err := x.c.ObjectParts(ctx, "b", "log")
	if x.want(err, nil); now.Appendable || now.ETag != old.ETag || len(parts) != 1 || x.b.rows(txn.RowGarbage) != 0 {
		t.Errorf("%+v with %d parts, and %d garbage entries", now, len(parts), x.b.rows(txn.RowGarbage))
	}
	x.wantConsistent()
}

func TestRestoreBisectsTheVersionsOfAKey(t *testing.T) {
	x := newRestoreBench(t)
	versions := []objects.Object{x.put("k")}
	x.versioning(objects.VersioningEnabled)
	times := []time.Time{x.mark()}
	for range 500 {
		versions, times = append(versions, x.put("k")), append(times, x.mark())
	}
	for i := range 500 {
		cursor, err := objects.NewVersionCursor(x.b.DB, "b", "")
		x.want(err, nil)
		cursor.Seek("k")
		past := transfer.PastState{To: times[i], Base: versions[1].Seq - 1}
		v, _, err := past.Noncurrent(cursor, versions[500].Seq)
		stats := cursor.Older.Stats()
		x.want(errors.Join(err, cursor.Close()), nil)
		if moves := stats.ForwardSeekCount[0] + stats.ForwardStepCount[0]; v == nil || v.ID != versions[i].ID || moves > 72 {
			t.Fatalf("version %d: found %+v in %d moves", i, v, moves)
		}
	}
}

func TestRestoreRowEndsWithItsBucket(t *testing.T) {
	x := newRestoreBench(t)
	x.versioning(objects.VersioningEnabled)
	x.restore(transfer.RestoreRequest{To: x.mark()})
	x.want(x.c.DeleteBucket(t.Context(), "b"), nil)
	x.wantConsistent()

	x.b.Begin()
	x.want(x.b.Put(transfer.RestoreKey("b"), (&transfer.BucketRestore{RestoreRequest: transfer.RestoreRequest{Bucket: "b"}}).Code), nil)
	x.want(x.b.Commit(x.b.index, 1), nil)
	if len(x.problems()) != 1 {
		t.Errorf("a restore without a bucket: %q", x.problems())
	}
	x.want(x.c.CreateBucket(t.Context(), objects.Bucket{Name: "b"}), nil)
	if len(x.problems()) != 1 {
		t.Errorf("a running restore of an open bucket: %q", x.problems())
	}
}

// BenchmarkRestore restores a bucket with b.N keys, all of which were deleted, without Raft.
func BenchmarkRestore(b *testing.B) {
	x := newRestoreBench(b)
	x.versioning(objects.VersioningEnabled)
	deletes := make([]objects.VersionDelete, b.N)
	for i := range deletes {
		deletes[i].Key = x.put(fmt.Sprint("photos/", i)).Key
		x.proposed = nil
	}
	to := x.mark()
	_, err := x.c.DeleteVersions(b.Context(), "b", deletes, false)
	x.want(err, nil)
	b.ResetTimer()
	if r := x.finish(x.begin(transfer.RestoreRequest{To: to})); r.Restored != int64(b.N) {
		b.Fatalf("%+v", r)
	}
}
