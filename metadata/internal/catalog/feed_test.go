package catalog

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// subscribe sets the consumers of one kind. The rules of each are its name.
func (w *twice) subscribe(bucket string, kind ConsumerKind, targets ...string) {
	w.t.Helper()
	var document []byte
	var subs []Subscription
	for _, target := range targets {
		document, subs = []byte{SubscriptionForm}, append(subs, Subscription{target, []byte(target)})
	}
	w.ok(w.Subscribe(w.t.Context(), bucket, kind, document, subs))
}

// consumer returns the status of the only consumer with this target, and audits the rows.
func (w *twice) consumer(target string) ConsumerStatus {
	w.t.Helper()
	all, err := w.FeedStatus()
	w.ok(err)
	all = slices.DeleteFunc(all, func(s ConsumerStatus) bool { return s.Target != target })
	w.equal(len(all), 1)
	w.equal(w.b.audit().Problems, []string(nil))
	return all[0]
}

func (w *twice) backlog(target string) []FeedEntry {
	w.t.Helper()
	c := w.consumer(target)
	entries, err := w.FeedEntries(w.t.Context(), c.ConsumerID, c.Cursor, math.MaxInt)
	w.ok(err)
	return entries
}

// progress returns an Advance of c to a change number.
func progress(c ConsumerStatus, to uint64) Advance {
	return Advance{ID: c.ConsumerID, Epoch: c.Epoch, From: c.Cursor, To: to}
}

func (w *twice) drain(target string) {
	w.t.Helper()
	c := w.consumer(target)
	a := progress(c, c.Head)
	a.Scan = &Scan{}
	w.ok(w.Advance(w.t.Context(), a))
}

func (w *twice) trim(c ConsumerStatus, keep int64) {
	w.t.Helper()
	w.ok(w.TrimFeed(w.t.Context(), c.Bucket, c.Feed, keep, math.MaxUint64))
}

func (w *twice) feedRows() int {
	return w.b.rows(rowEntry) + w.b.rows(rowConsumer) + w.b.rows(rowRules) + w.b.rows(rowRetry)
}

func (w *twice) overflows() (n int) {
	w.t.Helper()
	events, _, err := w.Events(MaxEvents)
	w.ok(err)
	return len(slices.DeleteFunc(events, func(e Event) bool { return e.Kind != EventFeedOverflow }))
}

func TestFeedRowsExistOnlyWithConsumers(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.put("b", "before", 1)
	w.equal(w.feedRows()+w.b.rows(rowFeed), 0)

	w.subscribe("b", ConsumerNotification, "hook")
	w.subscribe("b", ConsumerReplication, "site")
	o := w.put("b", "k", 7)
	w.equal(w.backlog("hook"), []FeedEntry{{Seq: o.Changed, Type: ChangePut, Bucket: "b", Key: "k", Size: 7, ETag: o.ETag, Time: w.clock}})
	consumers, err := w.BucketConsumers("b")
	w.ok(err)
	w.equal(consumers, []Consumer{w.consumer("hook").Consumer, w.consumer("site").Consumer})
	w.equal(consumers[0].Owner, "me")

	w.ok(w.ChangeSetting(t.Context(), "b", SettingReplication, []byte("{}"))) // as a node of an earlier release does
	w.equal(w.put("b", "k", 7).Changed, uint64(0))
	inactive, err := w.InactiveSettings()
	w.ok(err)
	w.equal(inactive, []InactiveSetting{{"b", SettingReplication}})
	w.equal(len(w.backlog("hook")), 2)

	w.subscribe("b", ConsumerNotification)
	w.put("b", "after", 1)
	w.equal(w.feedRows(), 0)
	b, err := w.Bucket(t.Context(), "b")
	w.ok(err)
	w.equal(b.BucketSync, BucketSync{})
}

func TestInvalidSubscriptionsChangeNothing(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.subscribe("b", ConsumerReplication, "site")
	document := []byte{SubscriptionForm}
	for _, subs := range [][]Subscription{
		{{Target: ""}}, {{Target: "a\x00b"}}, {{Target: "a"}, {Target: "a"}}, {{Target: "site"}}, make([]Subscription, MaxSubscriptions+1),
	} {
		w.is(w.Subscribe(t.Context(), "b", ConsumerNotification, document, subs), ErrInvalid)
	}
	subs := []Subscription{{Target: "a"}}
	w.is(w.Subscribe(t.Context(), "b", ConsumerNotification, nil, subs), ErrInvalid)
	w.is(w.Subscribe(t.Context(), "b", 0, document, subs), ErrInvalid)
	w.is(w.Subscribe(t.Context(), "absent", ConsumerNotification, document, subs), ErrBucketNotFound)

	old, _ := newCatalog(t, Version6)
	w.ok(old.CreateBucket(t.Context(), Bucket{Name: "b"}))
	w.is(old.Subscribe(t.Context(), "b", ConsumerNotification, document, subs), ErrNotYet)
	w.ok(old.Subscribe(t.Context(), "b", ConsumerNotification, nil, nil))
}

// Receivers deduplicate by change number, so a bucket name must never repeat one.
func TestChangeNumbersRiseWhileTheClockFalls(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	var last uint64
	var feeds []FeedID
	step := func() {
		t.Helper()
		w.clock = w.clock.Add(-time.Hour)
		w.subscribe("b", ConsumerNotification, "hook")
		w.destroy("b", "k", w.put("b", "k", 1).Version())
		for _, e := range w.backlog("hook") {
			if e.Seq <= last {
				t.Fatalf("change number %d follows %d", e.Seq, last)
			}
			last = e.Seq
		}
		w.drain("hook")
		feeds = append(feeds, w.consumer("hook").Feed)
		w.clock = w.clock.Add(-time.Hour)
	}
	step()
	w.subscribe("b", ConsumerNotification)
	step()
	w.ok(w.ConfigureBucket(t.Context(), BucketChange{Bucket: "b", Versioning: VersioningEnabled}))
	step()
	w.ok(w.DeleteBucket(t.Context(), "b"))
	w.ok(w.CreateBucket(t.Context(), Bucket{Name: "b", Created: w.clock}))
	step()
	if feeds[0] != feeds[1] || feeds[0] != feeds[2] || feeds[0] == feeds[3] {
		t.Errorf("feed IDs %v: only the new bucket must have another one", feeds)
	}
}

func TestChangedIsTheLastEntryOfAVersion(t *testing.T) {
	t.Parallel()
	for _, state := range []VersioningState{Unversioned, VersioningEnabled} {
		w := newTwice(t, Bucket{Name: "r", Versioning: state})
		w.equal(w.put("r", "k", 1).Changed, uint64(0))
		w.subscribe("r", ConsumerReplication, "site")
		for i, tags := range []Tags{{"a": "1"}, {"a": "1"}, nil} { // the second changes nothing
			w.ok(w.ChangeVersion(t.Context(), VersionChange{Seen: w.version("r", "k", ""), Tags: &tags}))
			entries := w.backlog("site")
			w.equal(len(entries), 1+i/2)
			w.equal(w.version("r", "k", "").Changed, entries[len(entries)-1].Seq)
		}
		w.equal(w.put("r", "k", 1).Changed, w.consumer("site").Head)
	}
}

func TestAdvanceIsCompareAndSet(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.subscribe("b", ConsumerReplication, "site")
	w.put("b", "k", 1)
	c := w.consumer("site")
	w.is(w.Advance(t.Context(), progress(c, c.Head+1)), ErrInvalid)

	// A delayed duplicate must not remove a Retry that was added after it.
	done := &advance{Request: testRequest(900), Advance: progress(c, c.Cursor)}
	done.Done = []string{"k"}
	w.b.must(done)
	put := progress(c, c.Cursor)
	put.Put = []Retry{{Key: "k", Error: strings.Repeat("€", 300)}}
	w.ok(w.Advance(t.Context(), put))
	w.b.want(done, ErrConsumerChanged)
	retry, found, err := w.RetryOf(c.ConsumerID, "k")
	w.ok(err)
	w.equal([]any{retry, found}, []any{Retry{Key: "k", Since: w.clock, Error: strings.Repeat("€", 170)}, true})

	// A scan that began with the old rules must not finish the one for the new rules.
	w.ok(w.Subscribe(t.Context(), "b", ConsumerReplication, []byte{SubscriptionForm}, []Subscription{{"site", []byte("new")}}))
	finish := progress(c, c.Head)
	finish.Scan = &Scan{}
	w.is(w.Advance(t.Context(), finish), ErrConsumerChanged)
	c = w.consumer("site")
	w.equal([]any{c.Scan.CatchUp, c.BacklogEntries, c.Retries, c.Failed}, []any{true, int64(1), int64(1), int64(1)})
}

func TestOverflowIsBoundedAndCounted(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.subscribe("b", ConsumerNotification, "dead", "live")
	w.subscribe("b", ConsumerReplication, "site")
	w.drain("site")
	const n = 2 * fewRows // enough for a range tombstone
	for i := range n {
		part := w.part(1)
		w.b.must(Clocked(&putObject{PutObject{Bucket: "b", Key: fmt.Sprint(i), ID: testUpload(w.ids), Part: part}}, testClock.Add(time.Duration(i)*time.Second)))
	}
	w.drain("live")
	c, all := w.consumer("dead"), w.backlog("dead")
	w.trim(c, -1)
	w.equal(w.consumer("dead"), c)

	keep := c.FeedBytes / 4
	w.ok(w.TrimFeed(t.Context(), "b", c.Feed, keep, all[9].Seq))
	w.equal(w.consumer("dead").Lost, uint64(10))
	w.trim(c, keep)
	dead, site := w.consumer("dead"), w.consumer("site")
	if perEntry := c.FeedBytes / n; dead.FeedBytes > keep || dead.FeedBytes < keep-2*perEntry {
		t.Errorf("%d bytes are left, want just under %d", dead.FeedBytes, keep)
	}
	w.equal(w.backlog("dead"), all[dead.Lost:])
	w.equal([]any{dead.Oldest, dead.BacklogBytes, int64(w.b.rows(rowEntry))}, []any{all[dead.Lost].Time, dead.FeedBytes, dead.BacklogEntries})
	w.equal([]any{site.Lost, site.Oldest, site.Scan}, []any{uint64(0), testClock, Scan{Running: true, CatchUp: true, Since: c.Cursor, Began: testClock}})
	w.equal(w.consumer("live").Lost, uint64(0))
	w.equal(w.overflows(), 2)
	w.is(w.Advance(t.Context(), progress(c, c.Head)), ErrConsumerChanged)
	counts, _, err := w.RowCounts(t.Context())
	w.ok(err)
	w.equal(counts.Feed, w.b.rows(rowEntry))

	w.ok(w.ClearLost(t.Context(), "b"))
	w.equal(w.consumer("dead").LostSeen, dead.Lost)
	w.trim(c, 0)
	w.equal([]any{w.consumer("dead").Lost, w.b.rows(rowEntry), w.overflows()}, []any{uint64(n), 0, 3})
}

func TestAFullFeedRefusesWrites(t *testing.T) {
	t.Parallel()
	w, ctx := newTwice(t, Bucket{Name: "other"}), t.Context()
	w.ok(w.SetFeedFull(ctx, "b", true)) // without a feed, nothing would reopen the bucket
	o, upload := w.put("b", "k", 1), w.upload("b", "parts", Lock{})
	w.subscribe("b", ConsumerNotification, "hook")
	w.ok(w.SetFeedFull(ctx, "b", true))

	_, put := w.tryPut("b", "k", 1, Lock{})
	_, complete := w.CompleteUpload(ctx, upload)
	_, appended := w.AppendObject(ctx, AppendObject{Bucket: "b", Key: "log", Create: true, ID: testUpload(1), Part: w.part(1)})
	_, moved := w.CopyObject(ctx, CopyObject{Source: o, Bucket: "other", Key: "k", Move: true})
	_, deleted := w.DeleteVersions(ctx, "b", []VersionDelete{{Key: "k"}}, false)
	_, restored := w.BeginRestore(ctx, RestoreRequest{Bucket: "b"})
	for _, err := range []error{
		put, complete, appended, moved, deleted, restored, w.DeleteObject(ctx, "b", "k"),
		w.ChangeVersion(ctx, VersionChange{Seen: o, Tags: &Tags{"a": "1"}}),
		w.CreateUpload(ctx, Upload{UploadRef: UploadRef{"b", "k", testUpload(2)}}),
	} {
		w.is(err, ErrFeedFull)
	}
	_, err := w.CopyObject(ctx, CopyObject{Source: w.version("b", "k", ""), Bucket: "other", Key: "k"})
	w.ok(err)
	w.ok(w.AbortUpload(ctx, upload.UploadRef))
	w.equal([]any{w.consumer("hook").FeedFull, len(w.backlog("hook"))}, []any{true, 1})

	w.ok(w.SetFeedFull(ctx, "b", false))
	w.put("b", "k", 1)
	w.ok(w.SetFeedFull(ctx, "b", true))
	w.subscribe("b", ConsumerNotification)
	w.put("b", "k", 1)
}

func TestAFeedOutlivesItsBucket(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"drained", "expired"} {
		w := newTwice(t)
		w.subscribe("b", ConsumerNotification, "old")
		w.destroy("b", "k", w.put("b", "k", 1).Version())
		w.ok(w.DeleteBucket(t.Context(), "b"))
		w.ok(w.CreateBucket(t.Context(), Bucket{Name: "b", Owner: "me"})) // with the same owner and time
		w.subscribe("b", ConsumerNotification, "new")
		w.put("b", "secret", 1)
		old := w.consumer("old")
		w.equal([]any{old.Deleted, old.BacklogEntries, len(w.backlog("new"))}, []any{w.clock, int64(2), 1})

		w.pass(24*time.Hour - time.Second)
		w.trim(old, -1)
		w.equal(len(w.backlog("old")), 2)
		if end == "drained" {
			w.drain("old")
		} else {
			w.pass(time.Second)
		}
		w.trim(old, -1)
		_, err := w.FeedEntries(t.Context(), old.ConsumerID, 0, 1)
		w.is(err, ErrConsumerChanged)
		w.equal([]any{w.feedRows(), len(w.backlog("new")), w.overflows() == 1}, []any{3, 1, end == "expired"})
	}
}

func TestARegistryRestorePausesConsumers(t *testing.T) {
	t.Parallel()
	w := newTwice(t, Bucket{Name: "bb"})
	w.subscribe("b", ConsumerReplication, "site")
	w.subscribe("bb", ConsumerNotification, "hook")
	w.drain("site")
	before := w.put("b", "k", 1).Changed

	_, err := BeginHistory(w.b.db, nil)
	w.ok(err)
	w.b.Machine, err = OpenMachine(w.b.db)
	w.ok(err)
	w.ok(w.Subscribe(t.Context(), "bb", ConsumerNotification, []byte{SubscriptionForm}, []Subscription{{"hook", []byte("new")}}))
	c := w.consumer("site")
	w.equal([]bool{c.Paused, w.consumer("hook").Paused}, []bool{true, true})
	w.is(w.Advance(t.Context(), progress(c, c.Head)), ErrConsumerChanged)
	w.ok(w.DeleteObject(t.Context(), "b", "k"))
	w.equal(w.consumer("site").Head, before+seqGap+1) // the numbers of lost entries are not used again

	w.is(w.ResumeFeed(t.Context(), "absent"), ErrBucketNotFound)
	w.ok(w.ResumeFeed(t.Context(), "b"))
	c = w.consumer("site")
	w.equal([]any{c.Paused, c.Scan.CatchUp, c.BacklogEntries, w.consumer("hook").Paused}, []any{false, true, int64(2), true})
	w.ok(w.ResumeFeed(t.Context(), ""))
	w.equal(w.consumer("hook").Paused, false)
	w.ok(w.PauseFeeds(t.Context()))
	w.equal(w.consumer("site").Paused, true)
}

// Migrated objects have no entries, so replication must scan for them.
func TestAFinishedMigrationStartsAScan(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.subscribe("b", ConsumerReplication, "site")
	w.drain("site")
	j, err := w.StartMigration(t.Context(), MigrationRequest{Bucket: "b", Target: "old"})
	w.ok(err)
	j, err = w.b.reader().IndexStubs(t.Context(), j, nil, ListPosition{}, true)
	w.ok(err)
	w.equal([]bool{w.consumer("site").Waiting, w.consumer("site").Scan.CatchUp}, []bool{true, false})
	_, err = w.FinishMigration(t.Context(), j)
	w.ok(err)
	w.equal([]bool{w.consumer("site").Waiting, w.consumer("site").Scan.CatchUp}, []bool{false, true})
}

func TestListenersSeeOnlyCommittedChanges(t *testing.T) {
	t.Parallel()
	w := newTwice(t, Bucket{Name: "other", Versioning: VersioningEnabled})
	HubOf(w.Catalog).Attach(w.b.Machine)
	publish := func() { w.b.Publish(new(Generations)) }
	publish()
	<-w.FeedSignal()
	one, all := w.Listen("b"), w.Listen("")

	w.b.Begin()
	hide := mustEncode(t, &deleteObject{testRequest(900), "other", "k"})
	_, err := w.b.ApplyPack(EncodePack(Pack{Commands: [][]byte{hide}}))
	w.ok(err)
	w.ok(w.b.Abandon())
	w.put("b", "k", 1)
	w.hide("other", "k")
	publish()
	w.equal([]int{len(one.C), len(all.C), len(w.FeedSignal()), w.feedRows()}, []int{1, 2, 0, 0})
	if first, second := <-all.C, <-all.C; first != <-one.C || first.Seq >= second.Seq || second.Type != ChangeMarker {
		t.Errorf("entries %+v and %+v", first, second)
	}

	// A listener that falls behind is closed, and does not affect the others.
	HubOf(w.Catalog).deliver(&Changes{bucket: bucketIdentity{name: "other"}, Entries: slices.Repeat([]FeedEntry{{Bucket: "other"}}, listenerBuffer+1)})
	n := 0
	for range all.C {
		n++
	}
	w.equal(n, listenerBuffer)
	all.Close()
	w.subscribe("b", ConsumerNotification, "hook")
	publish()
	<-w.FeedSignal()
	w.put("b", "k", 1)
	publish()
	w.equal([]any{<-one.C, len(w.FeedSignal())}, []any{w.backlog("hook")[0], 1})
}

// newFeedBench has a row of each kind that feeds have.
func newFeedBench(t *testing.T) *bench {
	t.Helper()
	b, ctx := newStockedBench(t), WithOrigin(t.Context(), Origin{CauseForm, "usr-1", "192.0.2.1", "request", strings.Repeat("ü", 100)})
	b.must(&RaiseVersion{To: Version7})
	b.must(Clocked(&subscribe{Request: testRequest(900), Bucket: "b", Kind: ConsumerReplication, Document: []byte{SubscriptionForm}, Subscriptions: []Subscription{{"site", []byte{1}}}}, testClock))
	for i := range uint64(3) {
		b.must(Envelope(ctx, &putObject{PutObject{Bucket: "b", Key: "k", ID: testUpload(i), Part: testPart(0, 7, b.attempt(i))}}, testClock))
	}
	status, err := feedStatus(b.db)
	noErrors(t, err)
	a := progress(status[0], status[0].Cursor+1)
	a.Error, a.Put = "refused", []Retry{{Key: "k", Seq: a.To, Since: testClock, Error: "403"}}
	b.must(&advance{Request: testRequest(901), Advance: a})
	return b
}

func feedRowsOf(t *testing.T, b *bench) map[string][]byte {
	t.Helper()
	rows := map[string][]byte{}
	for _, kind := range []byte{rowFeed, rowConsumer, rowRules, rowEntry, rowRetry} {
		noErrors(t, scan(b.db, []byte{kind}, func(key, value []byte) error {
			rows[string(key)] = bytes.Clone(value)
			return nil
		}))
	}
	return rows
}

func TestFeedEncodingIsStable(t *testing.T) {
	t.Parallel()
	rows := feedRowsOf(t, newFeedBench(t))
	var got strings.Builder
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(&got, "%+q\n  %x\n", key, rows[key])
	}
	ctx := WithOrigin(t.Context(), Origin{CauseLifecycle, "u", "a", "r", "g"})
	fmt.Fprintf(&got, "envelope\n  %s\n", hex.EncodeToString(mustEncode(t, Envelope(ctx, &TakeDigest{}, testClock))))
	path := filepath.Join("testdata", "feed-rows.golden")
	if *update {
		noErrors(t, os.WriteFile(path, []byte(got.String()), 0o644))
	}
	if want, err := os.ReadFile(path); err != nil || got.String() != string(want) {
		t.Errorf("got\n%s\nwant\n%s%v", got.String(), want, err)
	}
}

func TestTheRowCheckMissesNoFeedRow(t *testing.T) {
	t.Parallel()
	b := newFeedBench(t)
	if report, err := verify(backupOf(t, b)); err != nil || len(report.Problems) > 0 || report.Rows.Feed != 4 {
		t.Fatalf("the backup has %d feed rows and the problems %q, %v", report.Rows.Feed, report.Problems, err)
	}
	rows := feedRowsOf(t, b)
	bucket, err := codec.Encode((&Bucket{Name: "b", Owner: "me"}).code)
	noErrors(t, err)
	for key, value := range rows {
		b.plant([]byte(key), nil)
		if found := b.audit(); len(found.Problems) == 0 || found.Unsafe {
			t.Errorf("without row %q, the audit finds %+v", key, found)
		}
		b.plant([]byte(key), value)
	}
	if b.plant(bucketKey("b"), bucket); len(b.audit().Problems) == 0 {
		t.Error("the audit accepts a bucket that has lost its feed")
	}
}
