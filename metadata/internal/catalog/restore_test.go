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
	"github.com/partstore/partstore/internal/testrand"
)

// restoreBench is bucket "b" behind a Catalog whose clock the test sets.
type restoreBench struct {
	*cachingReplica
	t      testing.TB
	c      *Catalog
	clock  time.Time
	serial uint64
}

func newRestoreBench(t testing.TB) *restoreBench {
	x := &restoreBench{cachingReplica: &cachingReplica{b: newStockedBench(t)}, t: t, clock: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	x.b.must(&RaiseVersion{To: Version7})
	x.c = New(x)
	return x
}

func (x *restoreBench) Propose(ctx context.Context, cmd Command) ([]byte, error) {
	return x.cachingReplica.Propose(ctx, Clocked(cmd, x.clock))
}

func (x *restoreBench) want(got, want error) {
	x.t.Helper()
	if !errors.Is(got, want) {
		x.t.Fatalf("got error %v, want %v", got, want)
	}
}

// mark returns the present, and lets a second pass.
func (x *restoreBench) mark() time.Time {
	x.clock = x.clock.Add(time.Second)
	return x.clock.Add(-time.Second)
}

func (x *restoreBench) versioning(state VersioningState) {
	x.t.Helper()
	x.want(x.c.ConfigureBucket(x.t.Context(), BucketChange{Bucket: "b", Versioning: state}), nil)
}

func (x *restoreBench) request(key string) PutObject {
	x.serial++
	return PutObject{Bucket: "b", Key: key, ID: testUpload(1000 + x.serial), Part: testPart(0, 1, x.b.attempt(x.serial))}
}

func (x *restoreBench) put(key string) Object {
	x.t.Helper()
	o, err := x.c.PutObject(x.t.Context(), x.request(key))
	x.want(err, nil)
	return o
}

func (x *restoreBench) destroy(o Object) {
	x.t.Helper()
	outcomes, err := x.c.DeleteVersions(x.t.Context(), "b", []VersionDelete{{Key: o.Key, ID: o.Version()}}, false)
	x.want(err, nil)
	x.want(outcomes[0].Err, nil)
}

// state maps each key to the upload that holds its data.
func (x *restoreBench) state() map[string]layout.UploadID {
	x.t.Helper()
	page, err := x.c.Objects(x.t.Context(), "b", ListQuery{Limit: 1 << 20})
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

func (x *restoreBench) begin(req RestoreRequest) BucketRestore {
	x.t.Helper()
	req.Bucket = "b"
	r, err := x.c.BeginRestore(x.t.Context(), req)
	x.want(err, nil)
	return r
}

// step also delivers the step a second time.
func (x *restoreBench) step(r BucketRestore) BucketRestore {
	x.t.Helper()
	ctx := x.t.Context()
	plan, err := x.c.PlanRestore(ctx, r.RestoreRequest, r.Cursor)
	x.want(err, nil)
	x.want(x.c.StepRestore(ctx, r, plan), nil)
	x.want(x.c.StepRestore(ctx, r, plan), ErrRestoreChanged)
	r, err = x.c.BucketRestore(ctx, "b")
	x.want(err, nil)
	return r
}

func (x *restoreBench) finish(r BucketRestore) BucketRestore {
	x.t.Helper()
	for r.State == RestoreRunning {
		r = x.step(r)
	}
	return r
}

func (x *restoreBench) restore(req RestoreRequest) BucketRestore {
	x.t.Helper()
	parts, garbage := x.b.rows(rowPart), x.b.rows(rowGarbage)
	r := x.finish(x.begin(req))
	if x.b.rows(rowPart) != parts || x.b.rows(rowGarbage) != garbage {
		x.t.Fatal("the restore created or discarded parts")
	}
	return r
}

func (x *restoreBench) problems() []string {
	x.t.Helper()
	report, err := verify(backupOf(x.t, x.b))
	x.want(err, nil)
	return report.Problems
}

func (x *restoreBench) wantConsistent() {
	x.t.Helper()
	if problems := x.problems(); len(problems) > 0 {
		x.t.Fatal(problems)
	}
}

// Every time that is not refused must give the state after the last change with a stamp up to it.
func TestRestoreGivesARecordedState(t *testing.T) {
	rnd, ctx := testrand.New(t), t.Context()
	keys := []string{"a", "a\x00", "a\x00\x01", "a/", "a/b", "b", "\xff"}
	for range 20 {
		x := newRestoreBench(t)
		versions := []Object{x.put("a"), x.put("b")}
		x.versioning(VersioningEnabled)
		type snapshot struct {
			stamp time.Time
			state map[string]layout.UploadID
		}
		var history []snapshot
		record := func() {
			_, u, err := x.c.bucketHistory(ctx, "b")
			x.want(err, nil)
			history = append(history, snapshot{u.Stamp, x.state()})
		}
		for record(); len(history) < 120; record() {
			x.clock = x.clock.Add(time.Duration(rnd.IntN(9)-3) * time.Millisecond) // as if nodes disagreed
			switch key, n := keys[rnd.IntN(1+rnd.IntN(len(keys)))], rnd.IntN(100); {
			case n < 55:
				versions = append(versions, x.put(key))
			case n < 75:
				deleted, err := x.c.DeleteCurrent(ctx, "b", key, nil)
				x.want(err, nil)
				versions = append(versions, Object{Key: key, VersionID: deleted.VersionID})
			case n < 80:
				x.destroy(versions[rnd.IntN(len(versions))])
			case n < 82:
				x.versioning(VersioningSuspended)
			default:
				x.versioning(VersioningEnabled)
				req := RestoreRequest{Bucket: "b", To: history[rnd.IntN(len(history))].stamp, Prefix: []string{"", "", "a/", "a\x00"}[rnd.IntN(4)]}
				if err := x.c.CheckRestore(ctx, req, x.clock); errors.Is(err, ErrBeforeHorizon) {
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
					x.restore(RestoreRequest{To: r.UndoTo()})
					x.wantState(before)
				}
			}
		}
		x.wantConsistent()
	}
}

func TestRestoreRefusals(t *testing.T) {
	x, ctx := newRestoreBench(t), t.Context()
	refuses := func(req RestoreRequest, want error) {
		t.Helper()
		_, err := x.c.BeginRestore(ctx, req)
		x.want(err, want)
		x.want(x.c.CheckRestore(ctx, req, x.clock), want)
	}
	early := x.mark()
	refuses(RestoreRequest{Bucket: "absent", To: early}, ErrBucketNotFound)
	refuses(RestoreRequest{Bucket: "b", To: early, Inexact: true}, ErrBucketState)
	x.versioning(VersioningEnabled)
	old := x.put("k")
	to := x.mark()
	x.put("k")
	x.versioning(VersioningSuspended)
	refuses(RestoreRequest{Bucket: "b", To: to}, ErrBucketState)
	x.versioning(VersioningEnabled)
	refuses(RestoreRequest{Bucket: "b", To: early}, ErrBeforeHorizon)
	refuses(RestoreRequest{Bucket: "b", To: x.clock.Add(time.Millisecond), Inexact: true}, ErrFutureRestore)
	_, err := x.c.AbortRestore(ctx, "b")
	x.want(err, ErrNoRestore)

	r := x.begin(RestoreRequest{To: to})
	refuses(r.RestoreRequest, ErrBucketRestoring)
	_, err = x.c.Object(ctx, "b", "k")
	x.want(err, ErrBucketRestoring)
	_, err = x.c.Objects(ctx, "b", ListQuery{Limit: 1})
	x.want(err, ErrBucketRestoring)
	_, err = x.c.PutObject(ctx, x.request("other"))
	x.want(err, ErrBucketRestoring)
	x.want(x.c.DeleteObject(ctx, "b", "k"), ErrBucketRestoring)
	x.want(x.c.DeleteBucket(ctx, "b"), ErrBucketRestoring)
	x.want(x.c.ConfigureBucket(ctx, BucketChange{Bucket: "b", Versioning: VersioningSuspended}), ErrBucketRestoring)

	good := RestoreChange{Key: "k", Seq: old.Seq}
	for _, changes := range [][]RestoreChange{{good, good}, {good, {Key: "l", Seq: 1}}, {{Key: "k", Seq: old.Seq, DataKey: []byte("x")}}} {
		x.want(x.c.StepRestore(ctx, r, RestorePlan{Changes: changes}), ErrInvalid)
	}
	x.wantConsistent() // as in a backup taken now
	x.finish(r)
	if u, _ := x.c.Usage(ctx, "b"); u.NoncurrentObjects != 2 {
		t.Errorf("the refused steps left versions: %+v", u)
	}
}

func TestRestoreSplitsStepsAndCanBeAborted(t *testing.T) {
	if testing.Short() {
		t.Skip("shares no memory")
	}
	x, ctx := newRestoreBench(t), t.Context()
	x.versioning(VersioningEnabled)
	key := func(i int) string { return fmt.Sprintf("%0*d", maxKeySize, i) }
	for i := range 130 { // more than MaxCommandSize together
		x.put(key(i))
	}
	then, to := x.state(), x.mark()
	for i := range 130 {
		x.put(key(i))
	}
	first := x.step(x.begin(RestoreRequest{To: to}))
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
	if x.want(err, nil); aborted.State != RestoreAborted || maps.Equal(x.state(), then) {
		t.Fatalf("state %d after %d keys", aborted.State, aborted.Restored)
	}
	x.want(x.c.StepRestore(ctx, first, late), ErrRestoreChanged)

	second := x.step(x.begin(RestoreRequest{To: to}))
	first.Cursor = second.Cursor // a delayed command of the first must not affect the second
	x.want(x.c.StepRestore(ctx, first, RestorePlan{}), ErrRestoreChanged)
	x.want(x.c.do(ctx, &haltRestore{At: first.position()}), ErrRestoreChanged)
	if second = x.finish(second); aborted.Restored+second.Restored != 130 || second.Checked != 130 {
		t.Errorf("restored %d and then %d of %d keys, want each of 130 once", aborted.Restored, second.Restored, second.Checked)
	}
	x.wantState(then)
	x.wantConsistent()
	if !kinds[kindHaltRestore].mends || kinds[kindHaltRestore].grows {
		t.Error("an abort must be accepted in a full registry, and with one of two nodes offline")
	}
}

func TestInexactRestoreSkipsKnownGaps(t *testing.T) {
	x := newRestoreBench(t)
	x.versioning(VersioningEnabled)
	x.put("gap")
	x.mark()
	lost, kept := x.put("gap"), x.put("whole")
	to := x.mark()
	latest := x.put("gap")
	x.put("whole")
	x.destroy(lost)
	x.want(x.c.CheckRestore(t.Context(), RestoreRequest{Bucket: "b", To: to}, x.clock), ErrBeforeHorizon)
	if r := x.restore(RestoreRequest{To: to, Inexact: true}); r.Skipped != 1 || r.Restored != 1 {
		t.Errorf("%+v", r)
	}
	x.wantState(map[string]layout.UploadID{"gap": latest.ID, "whole": kept.ID})
}

func TestRestoreKeepsLocksAndIgnoresTheQuota(t *testing.T) {
	x, ctx := newRestoreBench(t), t.Context()
	x.want(x.c.ConfigureBucket(ctx, BucketChange{Bucket: "b", Versioning: VersioningEnabled, EnableLock: true}), nil)
	held := x.request("k")
	held.Lock.Hold = HoldOn
	old, err := x.c.PutObject(ctx, held)
	x.want(err, nil)
	to := x.mark()
	x.want(x.c.ConfigureBucket(ctx, BucketChange{Bucket: "b", DefaultRetention: &DefaultRetention{Mode: Compliance, Days: 1}, Quota: &Quota{Objects: 3}}), nil)
	locked := []Object{old, x.put("k"), x.put("new")}
	x.mark()
	r := x.restore(RestoreRequest{To: to})
	x.wantState(map[string]layout.UploadID{"k": old.ID})
	now, err := x.c.Object(ctx, "b", "k")
	if x.want(err, nil); now.Lock.Hold != 0 || now.Lock.Mode != Compliance || !now.Lock.Until.Equal(r.Stamp.AddDate(0, 0, 1)) {
		t.Errorf("the restored version has the lock %+v, want only the default retention", now.Lock)
	}
	for _, o := range append(locked, now) {
		outcomes, err := x.c.DeleteVersions(ctx, "b", []VersionDelete{{Key: o.Key, ID: o.Version()}}, true)
		x.want(err, nil)
		x.want(outcomes[0].Err, ErrObjectLocked)
	}
}

func TestRestoredAppendableObjectSharesItsParts(t *testing.T) {
	x, ctx := newRestoreBench(t), t.Context()
	p := x.request("log")
	old, err := x.c.AppendObject(ctx, AppendObject{Bucket: "b", Key: "log", Create: true, ID: p.ID, Part: p.Part})
	x.want(err, nil)
	x.versioning(VersioningEnabled)
	to := x.mark()
	x.want(x.c.DeleteObject(ctx, "b", "log"), nil)
	x.restore(RestoreRequest{To: to})
	x.destroy(old)
	now, parts, err := x.c.ObjectParts(ctx, "b", "log")
	if x.want(err, nil); now.Appendable || now.ETag != old.ETag || len(parts) != 1 || x.b.rows(rowGarbage) != 0 {
		t.Errorf("%+v with %d parts, and %d garbage entries", now, len(parts), x.b.rows(rowGarbage))
	}
	x.wantConsistent()
}

func TestRestoreBisectsTheVersionsOfAKey(t *testing.T) {
	x := newRestoreBench(t)
	versions := []Object{x.put("k")}
	x.versioning(VersioningEnabled)
	times := []time.Time{x.mark()}
	for range 500 {
		versions, times = append(versions, x.put("k")), append(times, x.mark())
	}
	for i := range 500 {
		cursor, err := newVersionCursor(x.b.db, "b", "")
		x.want(err, nil)
		cursor.seek("k")
		past := pastState{to: times[i], base: versions[1].Seq - 1}
		v, _, err := past.noncurrent(cursor, versions[500].Seq)
		stats := cursor.older.Stats()
		x.want(errors.Join(err, cursor.close()), nil)
		if moves := stats.ForwardSeekCount[0] + stats.ForwardStepCount[0]; v == nil || v.ID != versions[i].ID || moves > 72 {
			t.Fatalf("version %d: found %+v in %d moves", i, v, moves)
		}
	}
}

func TestRestoreRowEndsWithItsBucket(t *testing.T) {
	x := newRestoreBench(t)
	x.versioning(VersioningEnabled)
	x.restore(RestoreRequest{To: x.mark()})
	x.want(x.c.DeleteBucket(t.Context(), "b"), nil)
	x.wantConsistent()

	x.b.Begin()
	x.want(x.b.put(restoreKey("b"), (&BucketRestore{RestoreRequest: RestoreRequest{Bucket: "b"}}).code), nil)
	x.want(x.b.Commit(x.b.index, 1), nil)
	if len(x.problems()) != 1 {
		t.Errorf("a restore without a bucket: %q", x.problems())
	}
	x.want(x.c.CreateBucket(t.Context(), Bucket{Name: "b"}), nil)
	if len(x.problems()) != 1 {
		t.Errorf("a running restore of an open bucket: %q", x.problems())
	}
}

// BenchmarkRestore restores a bucket of b.N keys, all of which were deleted, without Raft.
func BenchmarkRestore(b *testing.B) {
	x := newRestoreBench(b)
	x.versioning(VersioningEnabled)
	deletes := make([]VersionDelete, b.N)
	for i := range deletes {
		deletes[i].Key = x.put(fmt.Sprint("photos/", i)).Key
		x.proposed = nil
	}
	to := x.mark()
	_, err := x.c.DeleteVersions(b.Context(), "b", deletes, false)
	x.want(err, nil)
	b.ResetTimer()
	if r := x.finish(x.begin(RestoreRequest{To: to})); r.Restored != int64(b.N) {
		b.Fatalf("%+v", r)
	}
}
