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

	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// subscribe sets a bucket's consumers of one kind. Each consumer gets its target's name as its rules.
func (w *twice) subscribe(bucket string, kind objects.ConsumerKind, targets ...string) {
	w.t.Helper()
	var document []byte
	var subs []objects.Subscription
	for _, target := range targets {
		document, subs = []byte{feeds.SubscriptionForm}, append(subs, objects.Subscription{Target: target, Rules: []byte(target)})
	}
	w.ok(w.Subscribe(w.t.Context(), bucket, kind, document, subs))
}

// consumer returns the status of the only consumer with this target, and audits the rows.
func (w *twice) consumer(target string) feeds.ConsumerStatus {
	w.t.Helper()
	all, err := w.FeedStatus()
	w.ok(err)
	all = slices.DeleteFunc(all, func(s feeds.ConsumerStatus) bool { return s.Target != target })
	w.equal(len(all), 1)
	w.equal(w.b.audit().Problems, []string(nil))
	return all[0]
}

func (w *twice) backlog(target string) []objects.FeedEntry {
	w.t.Helper()
	c := w.consumer(target)
	entries, err := w.FeedEntries(w.t.Context(), c.ConsumerID, c.Cursor, math.MaxInt)
	w.ok(err)
	return entries
}

// progress returns an Advance that moves the cursor of c to a change number.
func progress(c feeds.ConsumerStatus, to uint64) feeds.Advance {
	return feeds.Advance{ID: c.ConsumerID, Epoch: c.Epoch, From: c.Cursor, To: to}
}

func (w *twice) drain(target string) {
	w.t.Helper()
	c := w.consumer(target)
	a := progress(c, c.Head)
	a.Scan = &objects.Scan{}
	w.ok(w.Advance(w.t.Context(), a))
}

func (w *twice) trim(c feeds.ConsumerStatus, keep int64) {
	w.t.Helper()
	w.ok(w.TrimFeed(w.t.Context(), c.Bucket, c.Feed, keep, math.MaxUint64))
}

func (w *twice) feedRows() int {
	return w.b.rows(txn.RowEntry) + w.b.rows(txn.RowConsumer) + w.b.rows(txn.RowRules) + w.b.rows(txn.RowRetry)
}

func (w *twice) overflows() (n int) {
	w.t.Helper()
	events, _, err := w.Events(topology.MaxEvents)
	w.ok(err)
	return len(slices.DeleteFunc(events, func(e topology.Event) bool { return e.Kind != feeds.EventFeedOverflow }))
}

func TestFeedRowsExistOnlyWithConsumers(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.put("b", "before", 1)
	w.equal(w.feedRows()+w.b.rows(txn.RowFeed), 0)

	w.subscribe("b", objects.ConsumerNotification, "hook")
	w.subscribe("b", objects.ConsumerReplication, "site")
	o := w.put("b", "k", 7)
	w.equal(w.backlog("hook"), []objects.FeedEntry{{Seq: o.Changed, Type: objects.ChangePut, Bucket: "b", Key: "k", Size: 7, ETag: o.ETag, Time: w.clock}})
	consumers, err := w.BucketConsumers("b")
	w.ok(err)
	w.equal(len(consumers), 2)
	for i, target := range []string{"hook", "site"} {
		w.equal(len(w.consumer(target).Rules), 0)
		whole, err := w.WithRules(w.consumer(target).Consumer)
		w.ok(err)
		w.equal(consumers[i], whole)
		rules, err := w.EpochRules(whole)
		w.ok(err)
		w.equal(rules, whole.Rules)
		whole.Epoch--
		_, err = w.EpochRules(whole)
		w.is(err, txn.ErrConsumerChanged)
	}
	w.equal(consumers[0].Owner, "me")

	w.ok(w.ChangeSetting(t.Context(), "b", objects.SettingReplication, []byte("{}"))) // as a node of an earlier release does
	w.equal(w.put("b", "k", 7).Changed, uint64(0))
	inactive, err := w.InactiveSettings()
	w.ok(err)
	w.equal(inactive, []feeds.InactiveSetting{{Bucket: "b", Setting: objects.SettingReplication}})
	w.equal(len(w.backlog("hook")), 2)

	w.subscribe("b", objects.ConsumerNotification)
	w.put("b", "after", 1)
	w.equal(w.feedRows(), 0)
	b, err := w.Bucket(t.Context(), "b")
	w.ok(err)
	w.equal(b.BucketSync, objects.BucketSync{})
}

func TestInvalidSubscriptionsChangeNothing(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.subscribe("b", objects.ConsumerReplication, "site")
	document := []byte{feeds.SubscriptionForm}
	for _, subs := range [][]objects.Subscription{
		{{Target: ""}}, {{Target: "a\x00b"}}, {{Target: "a"}, {Target: "a"}}, {{Target: "site"}}, make([]objects.Subscription, feeds.MaxSubscriptions+1),
	} {
		w.is(w.Subscribe(t.Context(), "b", objects.ConsumerNotification, document, subs), txn.ErrInvalid)
	}
	subs := []objects.Subscription{{Target: "a"}}
	w.is(w.Subscribe(t.Context(), "b", objects.ConsumerNotification, nil, subs), txn.ErrInvalid)
	w.is(w.Subscribe(t.Context(), "b", 0, document, subs), txn.ErrInvalid)
	w.is(w.Subscribe(t.Context(), "absent", objects.ConsumerNotification, document, subs), txn.ErrBucketNotFound)

	old, _ := newCatalog(t, txn.Version6)
	w.ok(old.CreateBucket(t.Context(), objects.Bucket{Name: "b"}))
	w.is(old.Subscribe(t.Context(), "b", objects.ConsumerNotification, document, subs), txn.ErrNotYet)
	w.ok(old.Subscribe(t.Context(), "b", objects.ConsumerNotification, nil, nil))
}

// Receivers deduplicate by change number, so a number must never be reused under the same bucket name.
func TestChangeNumbersRiseWhileTheClockFalls(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	var last uint64
	var feeds []objects.FeedID
	step := func() {
		t.Helper()
		w.clock = w.clock.Add(-time.Hour)
		w.subscribe("b", objects.ConsumerNotification, "hook")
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
	w.subscribe("b", objects.ConsumerNotification)
	step()
	w.ok(w.ConfigureBucket(t.Context(), objects.BucketChange{Bucket: "b", Versioning: objects.VersioningEnabled}))
	step()
	w.ok(w.DeleteBucket(t.Context(), "b"))
	w.ok(w.CreateBucket(t.Context(), objects.Bucket{Name: "b", Created: w.clock}))
	step()
	if feeds[0] != feeds[1] || feeds[0] != feeds[2] || feeds[0] == feeds[3] {
		t.Errorf("feed IDs %v: only the new bucket must have another one", feeds)
	}
}

func TestChangedIsTheLastEntryOfAVersion(t *testing.T) {
	t.Parallel()
	for _, state := range []objects.VersioningState{objects.Unversioned, objects.VersioningEnabled} {
		w := newTwice(t, objects.Bucket{Name: "r", Versioning: state})
		w.equal(w.put("r", "k", 1).Changed, uint64(0))
		w.subscribe("r", objects.ConsumerReplication, "site")
		for i, tags := range []objects.Tags{{"a": "1"}, {"a": "1"}, nil} { // the second changes nothing
			w.ok(w.ChangeVersion(t.Context(), objects.VersionChange{Seen: w.version("r", "k", ""), Tags: &tags}))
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
	w.subscribe("b", objects.ConsumerReplication, "site")
	w.put("b", "k", 1)
	c := w.consumer("site")
	w.is(w.Advance(t.Context(), progress(c, c.Head+1)), txn.ErrInvalid)

	// A delayed duplicate must not remove a Retry that was added after it.
	done := &feeds.AdvanceCommand{Request: testRequest(900), Advance: progress(c, c.Cursor)}
	done.Done = []string{"k"}
	w.b.must(done)
	put := progress(c, c.Cursor)
	put.Put = []objects.Retry{{Key: "k", Error: strings.Repeat("€", 300)}}
	w.ok(w.Advance(t.Context(), put))
	w.b.want(done, txn.ErrConsumerChanged)
	retry, found, err := w.RetryOf(c.ConsumerID, "k")
	w.ok(err)
	w.equal([]any{retry, found}, []any{objects.Retry{Key: "k", Since: w.clock, Error: strings.Repeat("€", 170)}, true})

	// A scan that began with the old rules must not finish the one for the new rules.
	w.ok(w.Subscribe(t.Context(), "b", objects.ConsumerReplication, []byte{feeds.SubscriptionForm}, []objects.Subscription{{Target: "site", Rules: []byte("new")}}))
	finish := progress(c, c.Head)
	finish.Scan = &objects.Scan{}
	w.is(w.Advance(t.Context(), finish), txn.ErrConsumerChanged)
	c = w.consumer("site")
	w.equal([]any{c.Scan.CatchUp, c.BacklogEntries, c.Retries, c.Failed}, []any{true, int64(1), int64(1), int64(1)})
}

func TestOverflowIsBoundedAndCounted(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.subscribe("b", objects.ConsumerNotification, "dead", "live")
	w.subscribe("b", objects.ConsumerReplication, "site")
	w.drain("site")
	const n = 2 * feeds.FewRows // enough for a range tombstone
	for i := range n {
		part := w.part(1)
		w.b.must(txn.Clocked(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: fmt.Sprint(i), ID: testUpload(w.ids), Part: part}}, testClock.Add(time.Duration(i)*time.Second)))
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
	w.equal([]any{dead.Oldest, dead.BacklogBytes, int64(w.b.rows(txn.RowEntry))}, []any{all[dead.Lost].Time, dead.FeedBytes, dead.BacklogEntries})
	w.equal([]any{site.Lost, site.Oldest, site.Scan}, []any{uint64(0), testClock, objects.Scan{Running: true, CatchUp: true, Since: c.Cursor, Began: testClock}})
	w.equal(w.consumer("live").Lost, uint64(0))
	w.equal(w.overflows(), 2)
	w.is(w.Advance(t.Context(), progress(c, c.Head)), txn.ErrConsumerChanged)
	counts, _, err := w.RowCounts(t.Context())
	w.ok(err)
	w.equal(counts.Feed, w.b.rows(txn.RowEntry))

	w.ok(w.ClearLost(t.Context(), "b"))
	w.equal(w.consumer("dead").LostSeen, dead.Lost)
	w.trim(c, 0)
	w.equal([]any{w.consumer("dead").Lost, w.b.rows(txn.RowEntry), w.overflows()}, []any{uint64(n), 0, 3})
}

func TestAFullFeedRefusesWrites(t *testing.T) {
	t.Parallel()
	w, ctx := newTwice(t, objects.Bucket{Name: "other"}), t.Context()
	w.ok(w.SetFeedFull(ctx, "b", true)) // has no effect without a feed, because nothing would clear the flag again
	o, upload := w.put("b", "k", 1), w.upload("b", "parts", objects.Lock{})
	w.subscribe("b", objects.ConsumerNotification, "hook")
	w.ok(w.SetFeedFull(ctx, "b", true))

	_, put := w.tryPut("b", "k", 1, objects.Lock{})
	_, complete := w.CompleteUpload(ctx, upload)
	_, appended := w.AppendObject(ctx, objects.AppendObject{Bucket: "b", Key: "log", Create: true, ID: testUpload(1), Part: w.part(1)})
	_, moved := w.CopyObject(ctx, objects.CopyObject{Source: o, Bucket: "other", Key: "k", Move: true})
	_, deleted := w.DeleteVersions(ctx, "b", []objects.VersionDelete{{Key: "k"}}, false)
	_, restored := w.BeginRestore(ctx, transfer.RestoreRequest{Bucket: "b"})
	for _, err := range []error{
		put, complete, appended, moved, deleted, restored, w.DeleteObject(ctx, "b", "k"),
		w.ChangeVersion(ctx, objects.VersionChange{Seen: o, Tags: &objects.Tags{"a": "1"}}),
		w.CreateUpload(ctx, objects.Upload{UploadRef: objects.UploadRef{Bucket: "b", Key: "k", ID: testUpload(2)}}),
	} {
		w.is(err, txn.ErrFeedFull)
	}
	_, err := w.CopyObject(ctx, objects.CopyObject{Source: w.version("b", "k", ""), Bucket: "other", Key: "k"})
	w.ok(err)
	w.ok(w.AbortUpload(ctx, upload.UploadRef))
	w.equal([]any{w.consumer("hook").FeedFull, len(w.backlog("hook"))}, []any{true, 1})

	w.ok(w.SetFeedFull(ctx, "b", false))
	w.put("b", "k", 1)
	w.ok(w.SetFeedFull(ctx, "b", true))
	w.subscribe("b", objects.ConsumerNotification)
	w.put("b", "k", 1)
}

func TestAFeedOutlivesItsBucket(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"drained", "expired"} {
		w := newTwice(t)
		w.subscribe("b", objects.ConsumerNotification, "old")
		w.destroy("b", "k", w.put("b", "k", 1).Version())
		w.ok(w.DeleteBucket(t.Context(), "b"))
		w.ok(w.CreateBucket(t.Context(), objects.Bucket{Name: "b", Owner: "me"})) // with the same owner and time
		w.subscribe("b", objects.ConsumerNotification, "new")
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
		w.is(err, txn.ErrConsumerChanged)
		w.equal([]any{w.feedRows(), len(w.backlog("new")), w.overflows() == 1}, []any{3, 1, end == "expired"})
	}
}

func TestARegistryRestorePausesConsumers(t *testing.T) {
	t.Parallel()
	w := newTwice(t, objects.Bucket{Name: "bb"})
	w.subscribe("b", objects.ConsumerReplication, "site")
	w.subscribe("bb", objects.ConsumerNotification, "hook")
	w.drain("site")
	before := w.put("b", "k", 1).Changed

	_, err := BeginHistory(w.b.DB, nil)
	w.ok(err)
	w.b.Machine, err = OpenMachine(w.b.DB)
	w.ok(err)
	w.ok(w.Subscribe(t.Context(), "bb", objects.ConsumerNotification, []byte{feeds.SubscriptionForm}, []objects.Subscription{{Target: "hook", Rules: []byte("new")}}))
	c := w.consumer("site")
	w.equal([]bool{c.Paused, w.consumer("hook").Paused}, []bool{true, true})
	w.is(w.Advance(t.Context(), progress(c, c.Head)), txn.ErrConsumerChanged)
	w.ok(w.DeleteObject(t.Context(), "b", "k"))
	w.equal(w.consumer("site").Head, before+objects.SeqGap+1) // the numbers of lost entries are not used again

	w.is(w.ResumeFeed(t.Context(), "absent"), txn.ErrBucketNotFound)
	w.ok(w.ResumeFeed(t.Context(), "b"))
	c = w.consumer("site")
	w.equal([]any{c.Paused, c.Scan.CatchUp, c.BacklogEntries, w.consumer("hook").Paused}, []any{false, true, int64(2), true})
	w.ok(w.ResumeFeed(t.Context(), ""))
	w.equal(w.consumer("hook").Paused, false)
	w.ok(w.PauseFeeds(t.Context()))
	w.equal(w.consumer("site").Paused, true)
}

// Migrated objects have no feed entries, so replication must scan for them.
func TestAFinishedMigrationStartsAScan(t *testing.T) {
	t.Parallel()
	w := newTwice(t)
	w.subscribe("b", objects.ConsumerReplication, "site")
	w.drain("site")
	j, err := w.StartMigration(t.Context(), objects.MigrationRequest{Bucket: "b", Target: "old"})
	w.ok(err)
	j, err = w.b.reader().IndexStubs(t.Context(), j, nil, objects.ListPosition{}, true)
	w.ok(err)
	w.equal([]bool{w.consumer("site").Waiting, w.consumer("site").Scan.CatchUp}, []bool{true, false})
	_, err = w.FinishMigration(t.Context(), j)
	w.ok(err)
	w.equal([]bool{w.consumer("site").Waiting, w.consumer("site").Scan.CatchUp}, []bool{false, true})
}

func TestListenersSeeOnlyCommittedChanges(t *testing.T) {
	t.Parallel()
	w := newTwice(t, objects.Bucket{Name: "other", Versioning: objects.VersioningEnabled})
	HubOf(w.Catalog).Attach(w.b.Machine.Machine)
	publish := func() { w.b.Publish(new(txn.Generations)) }
	publish()
	<-w.FeedSignal()
	one, all := w.Listen("b"), w.Listen("")

	w.b.Begin()
	hide := mustEncode(t, &objects.DeleteObject{Request: testRequest(900), Bucket: "other", Key: "k"})
	_, err := w.b.ApplyBatch(txn.EncodeBatch(txn.CommandBatch{Commands: [][]byte{hide}}))
	w.ok(err)
	w.ok(w.b.Abandon())
	w.put("b", "k", 1)
	w.hide("other", "k")
	publish()
	w.equal([]int{len(one.C), len(all.C), len(w.FeedSignal()), w.feedRows()}, []int{1, 2, 0, 0})
	if first, second := <-all.C, <-all.C; first != <-one.C || first.Seq >= second.Seq || second.Type != objects.ChangeMarker {
		t.Errorf("entries %+v and %+v", first, second)
	}

	// A listener that falls behind is closed, and does not affect the others.
	HubOf(w.Catalog).Deliver(&objects.Changes{Identity: txn.BucketIdentity{Name: "other"}, Entries: slices.Repeat([]objects.FeedEntry{{Bucket: "other"}}, objects.ListenerBuffer+1)})
	n := 0
	for range all.C {
		n++
	}
	w.equal(n, objects.ListenerBuffer)
	all.Close()
	w.subscribe("b", objects.ConsumerNotification, "hook")
	publish()
	<-w.FeedSignal()
	w.equal(w.TakeChangedFeeds(), []string{txn.AllBuckets}) // because of Attach
	w.put("b", "k", 1)
	publish()
	w.equal([]any{<-one.C, len(w.FeedSignal())}, []any{w.backlog("hook")[0], 1})
	w.equal([][]string{w.TakeChangedFeeds(), w.TakeChangedFeeds()}, [][]string{{"b"}, nil})

	var many txn.BucketSet
	for i := range 5000 {
		many.Add(fmt.Sprint("bucket", i))
	}
	w.equal(many, txn.BucketSet{txn.AllBuckets: {}})
}

// newFeedBench returns a bench with one row of each kind that feeds use.
func newFeedBench(t *testing.T) *bench {
	t.Helper()
	b, ctx := newStockedBench(t), txn.WithOrigin(t.Context(), txn.Origin{Cause: txn.CauseForm, User: "usr-1", Address: "192.0.2.1", RequestID: "request", UserAgent: strings.Repeat("ü", 100)})
	b.must(&RaiseVersion{To: txn.Version7})
	b.must(txn.Clocked(&feeds.Subscribe{Request: testRequest(900), Bucket: "b", Kind: objects.ConsumerReplication, Document: []byte{feeds.SubscriptionForm}, Subscriptions: []objects.Subscription{{Target: "site", Rules: []byte{1}}}}, testClock))
	for i := range uint64(3) {
		b.must(txn.Envelope(ctx, &objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "k", ID: testUpload(i), Part: testPart(0, 7, b.attempt(i))}}, testClock))
	}
	status, err := feeds.FeedStatus(b.DB)
	noErrors(t, err)
	a := progress(status[0], status[0].Cursor+1)
	a.Error, a.Put = "refused", []objects.Retry{{Key: "k", Seq: a.To, Since: testClock, Error: "403"}}
	b.must(&feeds.AdvanceCommand{Request: testRequest(901), Advance: a})
	return b
}

func feedRowsOf(t *testing.T, b *bench) map[string][]byte {
	t.Helper()
	rows := map[string][]byte{}
	for _, kind := range []byte{txn.RowFeed, txn.RowConsumer, txn.RowRules, txn.RowEntry, txn.RowRetry} {
		noErrors(t, txn.Scan(b.DB, []byte{kind}, func(key, value []byte) error {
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
	ctx := txn.WithOrigin(t.Context(), txn.Origin{Cause: txn.CauseLifecycle, User: "u", Address: "a", RequestID: "r", UserAgent: "g"})
	fmt.Fprintf(&got, "envelope\n  %s\n", hex.EncodeToString(mustEncode(t, txn.Envelope(ctx, &TakeDigest{}, testClock))))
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
	if report, err := verifyBytes(backupOf(t, b)); err != nil || len(report.Problems) > 0 || report.Rows.Feed != 4 {
		t.Fatalf("the backup has %d feed rows and the problems %q, %v", report.Rows.Feed, report.Problems, err)
	}
	rows := feedRowsOf(t, b)
	bucket, err := codec.Encode((&objects.Bucket{Name: "b", Owner: "me"}).Code)
	noErrors(t, err)
	for key, value := range rows {
		b.plant([]byte(key), nil)
		if found := b.audit(); len(found.Problems) == 0 || found.Unsafe {
			t.Errorf("without row %q, the audit finds %+v", key, found)
		}
		_, err := verifyBytes(backupOf(t, b))
		noErrors(t, err)
		b.plant([]byte(key), value)
	}
	if b.plant(txn.BucketKey("b"), bucket); len(b.audit().Problems) == 0 {
		t.Error("the audit accepts a bucket that has lost its feed")
	}
}
