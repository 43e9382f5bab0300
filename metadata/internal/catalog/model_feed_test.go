package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// feedModel extends the model with feeds. It derives the expected entries from how each command
// has changed the model, so a change that the state machine forgets to report is noticed.
type feedModel struct {
	*model
	rand     *rand.Rand
	feeds    map[feedRef]*modelFeed
	current  map[string]*modelFeed // by bucket
	lastSeq  map[string]uint64     // by bucket name, across all its feeds
	expected []*modelChange        // of the pack
	listener *Listener

	requests uint64
	past     []Command
	advances map[*advance]modelAdvance
}

type modelChange struct {
	change      ChangeType
	bucket, key string
	row         modelRow
	request     string // of the origin
	stored      bool   // the bucket has a feed
	got         FeedEntry
}

// modelFeed never forgets an entry. Positions are numbers of entries.
type modelFeed struct {
	ref       feedRef
	entries   []*modelChange
	trimmed   int
	consumers map[string]*modelConsumer
	deleted   bool
}

type modelConsumer struct {
	kind     ConsumerKind
	rules    string
	cursor   int
	revision int // rises with every change
	advanced *advance
	lost     uint64
	catchUp  bool
	retries  map[string]Retry
}

// modelAdvance is what an advance was made from.
type modelAdvance struct {
	consumer     *modelConsumer
	revision, to int
}

func newFeedModel(m *model, r *rand.Rand) *feedModel {
	return &feedModel{
		model: m, rand: r, feeds: map[feedRef]*modelFeed{}, current: map[string]*modelFeed{},
		lastSeq: map[string]uint64{}, advances: map[*advance]modelAdvance{},
	}
}

// listen must be called for every new machine.
func (f *feedModel) listen(b *bench) {
	c := b.reader()
	HubOf(c).Attach(b.Machine)
	f.listener = c.Listen("")
}

// envelope gives a command its time as the request ID.
func (f *feedModel) envelope(cmd Command, now time.Time) Command {
	return Envelope(WithOrigin(context.Background(), Origin{RequestID: now.String()}), cmd, now)
}

func (f *feedModel) request() layout.RequestID {
	f.requests++
	return testRequest(1<<61 + f.requests)
}

// mix inserts feed commands, and repeats of earlier ones, into a pack.
func (f *feedModel) mix(t *testing.T, b *bench, g *generator, commands []Command) []Command {
	t.Helper()
	if f.version < Version7 {
		return commands
	}
	consumers, err := readConsumers(b.db, []byte{rowConsumer})
	noErrors(t, err)
	for range f.rand.IntN(3) {
		var cmd Command
		switch n := f.rand.IntN(10); {
		case n == 0 && len(f.past) > 0:
			cmd = f.past[len(f.past)-1-f.rand.IntN(min(len(f.past), 10))]
		case n < 3 || len(consumers) == 0:
			cmd = f.newSubscribe(g.bucket())
		case n < 8:
			cmd = f.newAdvance(consumers[f.rand.IntN(len(consumers))], g)
		default:
			feed := f.feeds[consumers[f.rand.IntN(len(consumers))].feedRef()]
			x := &trimFeed{Feed: feed.ref}
			if len(feed.entries) > 0 && f.rand.IntN(3) == 0 {
				x.Through = feed.entries[len(feed.entries)-1-f.rand.IntN(min(len(feed.entries), 20))].got.Seq
			}
			cmd = x
		}
		f.past = append(f.past, cmd)
		commands = slices.Insert(commands, f.rand.IntN(len(commands)+1), cmd)
	}
	return commands
}

func (f *feedModel) newSubscribe(bucket string) Command {
	x := &subscribe{Request: f.request(), Bucket: bucket, Kind: ConsumerKind(1 + f.rand.IntN(2))}
	for _, name := range []string{"t", "t2"} { // one is a prefix of the other
		if f.rand.IntN(2) == 0 {
			x.Subscriptions = append(x.Subscriptions, Subscription{fmt.Sprint(x.Kind, name), []byte{byte(f.rand.IntN(4) / 3)}})
			x.Document = []byte{SubscriptionForm}
		}
	}
	return x
}

func (f *feedModel) newAdvance(row consumerRow, g *generator) Command {
	feed := f.feeds[row.feedRef()]
	c := feed.consumers[row.Target]
	to := min(len(feed.entries), c.cursor+f.rand.IntN(40))
	x := &advance{f.request(), row.advanced, Advance{ID: row.ConsumerID, Epoch: row.Epoch, From: row.Cursor, To: row.Cursor}}
	if to > c.cursor {
		x.To = feed.entries[to-1].got.Seq
	}
	if c.kind == ConsumerReplication {
		for range f.rand.IntN(4) {
			since := time.Unix(1+f.rand.Int64N(6), 0).UTC()
			x.Put = append(x.Put, Retry{Key: g.key(), Since: since, Error: []string{"", "refused"}[f.rand.IntN(2)]})
		}
		for range f.rand.IntN(12) {
			x.Done = append(x.Done, g.key())
		}
		if f.rand.IntN(3) == 0 {
			x.Scan = &Scan{}
		}
	}
	f.advances[x] = modelAdvance{c, c.revision, to}
	return x
}

// follow is model.follow for all commands.
func (f *feedModel) follow(cmd Command, got Result, answers map[Command]Result) error {
	var want error
	switch x := cmd.(type) {
	case *subscribe:
		want = f.once(x.Request, func() error { return f.subscribe(x) })
	case *advance:
		want = f.advance(x)
	case *trimFeed:
		f.trim(f.feeds[x.Feed], x.Through)
	default:
		return f.followOther(cmd, got, answers)
	}
	if !errors.Is(got.Err(), want) {
		return fmt.Errorf("got %v, want %v", got.Err(), want) //nolint:errorlint // either may be nil
	}
	return nil
}

func (f *feedModel) subscribe(x *subscribe) error {
	if f.buckets[x.Bucket] == nil {
		return ErrBucketNotFound
	}
	setting := [2]string{x.Bucket, string(subscribedSettings[x.Kind])}
	if f.access.settings[setting] = string(x.Document); len(x.Document) == 0 {
		delete(f.access.settings, setting)
	}
	feed := f.current[x.Bucket]
	if feed == nil {
		id, _ := digest16((&Bucket{Name: x.Bucket, Owner: f.access.owners[x.Bucket]}).codeBare)
		feed = &modelFeed{ref: feedRef{x.Bucket, FeedID(binary.BigEndian.Uint64(id[:]))}, consumers: map[string]*modelConsumer{}}
		for f.feeds[feed.ref] != nil {
			feed.ref.ID++
		}
		f.feeds[feed.ref], f.current[x.Bucket] = feed, feed
	}
	maps.DeleteFunc(feed.consumers, func(target string, c *modelConsumer) bool {
		return c.kind == x.Kind && !subscribes(x.Subscriptions, target)
	})
	for _, s := range x.Subscriptions {
		c := cmp.Or(feed.consumers[s.Target], &modelConsumer{kind: x.Kind, cursor: len(feed.entries), retries: map[string]Retry{}})
		if feed.consumers[s.Target] = c; c.rules != string(s.Rules) {
			c.rules, c.revision, c.catchUp = string(s.Rules), c.revision+1, x.Kind == ConsumerReplication
		}
	}
	if len(feed.consumers) == 0 {
		delete(f.feeds, feed.ref)
		delete(f.current, x.Bucket)
	}
	return nil
}

func (f *feedModel) advance(x *advance) error {
	feed, made := f.feeds[x.ID.feedRef()], f.advances[x]
	switch c := made.consumer; {
	case feed == nil || feed.consumers[x.ID.Target] != c:
		return ErrConsumerChanged
	case c.advanced == x:
		return nil
	case c.revision != made.revision:
		f.reached["an obsolete advance is refused"]++
		return ErrConsumerChanged
	}
	c := made.consumer
	c.advanced, c.revision, c.cursor, c.catchUp = x, c.revision+1, made.to, c.catchUp && x.Scan == nil
	for _, key := range x.Done {
		delete(c.retries, key)
	}
	for _, r := range x.Put {
		c.retries[r.Key] = r
	}
	return nil
}

func (f *feedModel) trim(feed *modelFeed, through uint64) {
	if feed == nil {
		return
	}
	end := 1 + slices.IndexFunc(feed.entries, func(e *modelChange) bool { return through != 0 && e.got.Seq == through })
	lowest, retries := len(feed.entries), 0
	for _, c := range feed.consumers {
		if c.cursor < end {
			if c.kind == ConsumerNotification && c.lost == 0 || c.kind == ConsumerReplication && !c.catchUp {
				f.slots.note(Event{Kind: EventFeedOverflow})
			}
			if c.catchUp = c.kind == ConsumerReplication; !c.catchUp {
				c.lost += uint64(end - c.cursor)
			}
			c.cursor, c.revision = end, c.revision+1
			f.reached["a feed overflows"]++
		}
		lowest, retries = min(lowest, c.cursor), retries+len(c.retries)
	}
	if feed.trimmed = lowest; feed.deleted && lowest == len(feed.entries) && retries == 0 {
		delete(f.feeds, feed.ref)
	}
}

// followOther applies a command to the model, and expects an entry for each difference.
func (f *feedModel) followOther(cmd Command, got Result, answers map[Command]Result) error {
	before := map[string]map[string][]modelVersion{}
	for name, b := range f.buckets {
		before[name] = maps.Clone(b.keys)
	}
	uploads := len(f.uploads)
	if err := f.model.follow(cmd, got, answers); err != nil {
		return err
	}
	switch x := cmd.(type) {
	case *abortUpload:
		if len(f.uploads) < uploads {
			f.expect(ChangeAbort, x.Ref.Bucket, x.Ref.Key, modelRow{null: true})
		}
		return nil
	case *deleteVersions: // it may change a key several times
		f.expectDeletes(x, before[x.Bucket])
		return nil
	case *copyObject: // a move reports its destination first
		if before[x.Bucket] != nil {
			f.expectDifference(cmd, x.Bucket, x.Key, before[x.Bucket][x.Key])
			before[x.Bucket][x.Key] = f.buckets[x.Bucket].keys[x.Key]
		}
	}
	for name, keys := range before {
		if f.buckets[name] != nil {
			for _, key := range slices.Sorted(slices.Values(modelKeys)) {
				f.expectDifference(cmd, name, key, keys[key])
			}
		} else if feed := f.current[name]; feed != nil {
			delete(f.current, name)
			feed.deleted = true
			f.trim(feed, 0)
		}
	}
	return nil
}

func (f *feedModel) expectDeletes(x *deleteVersions, before map[string][]modelVersion) {
	for i, outcome := range f.outcomes {
		switch key := x.List[i].Key; {
		case outcome.created != nil:
			f.expect(ChangeMarker, x.Bucket, key, *outcome.created)
		case outcome.destroyed != nil:
			f.expect(ChangeDelete, x.Bucket, key, *outcome.destroyed)
			delete(before, key)
		case outcome.err == nil && f.buckets[x.Bucket].versioning == Unversioned && len(before[key]) > 0:
			f.expect(ChangeDelete, x.Bucket, key, before[key][0].modelRow)
			delete(before, key)
		}
	}
}

func (f *feedModel) expectDifference(cmd Command, bucket, key string, before []modelVersion) {
	after := f.buckets[bucket].keys[key]
	x, copies := cmd.(*copyObject)
	switch {
	case len(after) == 0:
		if len(before) > 0 {
			f.expect(ChangeDelete, bucket, key, before[0].modelRow)
		}
	case len(before) > 0 && after[0].serial == before[0].serial,
		copies && x.Move && x.From.Bucket == bucket && x.From.Key == key && len(before) > 0 && x.Bucket == bucket && x.Key == key && x.Modified.Equal(before[0].modified):
		for i := range after {
			if change := modelChangeInPlace(before[i].modelRow, after[i].modelRow); change != 0 {
				f.expect(change, bucket, key, after[i].modelRow)
			}
		}
	case after[0].payload == nil:
		f.expect(ChangeMarker, bucket, key, after[0].modelRow)
	case cmd.kind() == kindPutObject || cmd.kind() == kindAppendObject:
		f.expect(ChangePut, bucket, key, after[0].modelRow)
	case copies || cmd.kind() == kindStepRestore:
		f.expect(ChangeCopy, bucket, key, after[0].modelRow)
	default:
		f.expect(ChangeComplete, bucket, key, after[0].modelRow)
	}
}

func modelChangeInPlace(before, after modelRow) ChangeType {
	switch was, is := strings.TrimSuffix(before.mark, modelPublic), strings.TrimSuffix(after.mark, modelPublic); {
	case was != is && is == "":
		return ChangeTagsDelete
	case was != is:
		return ChangeTagsPut
	case before.mark != after.mark || before.lock != after.lock:
		return ChangeAccess
	}
	return 0
}

func (f *feedModel) expect(change ChangeType, bucket, key string, row modelRow) {
	e := &modelChange{change: change, bucket: bucket, key: key, row: row}
	if !f.now.IsZero() {
		e.request = f.now.String()
	}
	if feed := f.current[bucket]; feed != nil {
		feed.entries, e.stored = append(feed.entries, e), true
		f.reached[fmt.Sprint("a feed gets an entry of type ", change)]++
	}
	f.expected = append(f.expected, e)
}

// compare checks what the listener got from the last pack, and then all rows of all feeds.
func (f *feedModel) compare(t *testing.T, b *bench) {
	t.Helper()
	b.Publish(new(Generations))
	for _, want := range f.expected {
		if len(f.listener.C) == 0 {
			t.Fatalf("no entry for %+v", want)
		}
		got := <-f.listener.C
		if got.Type != want.change || got.Bucket != want.bucket || got.Key != want.key || got.Size != want.row.size || got.Origin.RequestID != want.request {
			t.Fatalf("entry %+v, want %+v", got, want)
		}
		noErrors(t, f.sameID(cmp.Or(got.VersionID, NullVersion), want.row))
		if want.got = got; want.stored {
			if got.Seq <= f.lastSeq[got.Bucket] {
				t.Fatalf("entry %+v follows change number %d", got, f.lastSeq[got.Bucket])
			}
			f.lastSeq[got.Bucket] = got.Seq
		}
	}
	if f.expected = nil; len(f.listener.C) > 0 {
		t.Fatalf("unexpected entry %+v", <-f.listener.C)
	}
	status, err := feedStatus(b.db)
	noErrors(t, err)
	consumers, entries := 0, 0
	for _, feed := range f.feeds {
		consumers, entries = consumers+len(feed.consumers), entries+len(feed.entries)-feed.trimmed
	}
	if len(status) != consumers || b.rows(rowEntry) != entries {
		t.Fatalf("%d consumers and %d entries, want %d and %d", len(status), b.rows(rowEntry), consumers, entries)
	}
	for _, s := range status {
		f.compareConsumer(t, b, s)
	}
}

func (f *feedModel) compareConsumer(t *testing.T, b *bench, s ConsumerStatus) {
	t.Helper()
	feed := f.feeds[s.feedRef()]
	c := feed.consumers[s.Target]
	entries, err := b.reader().FeedEntries(t.Context(), s.ConsumerID, s.Cursor, 1<<20)
	retries, err2 := b.reader().Retries(s.ConsumerID, "", 1<<20)
	noErrors(t, err, err2)
	if !slices.EqualFunc(entries, feed.entries[c.cursor:], func(got FeedEntry, want *modelChange) bool { return got == want.got }) {
		t.Fatalf("the backlog of %+v is %+v, want %d entries", s.ConsumerID, entries, len(feed.entries)-c.cursor)
	}
	var want ConsumerStatus
	if len(entries) > 0 {
		want.Oldest = entries[0].Time
	}
	if c.catchUp {
		want.include(s.Scan.Began)
	}
	for _, r := range retries {
		if want.include(r.Since); r != c.retries[r.Key] {
			t.Fatalf("retry %+v, want %+v", r, c.retries[r.Key])
		}
		if r.Error != "" {
			want.Failed++
		}
	}
	if s.BacklogEntries != int64(len(entries)) || s.Lost != c.lost || s.Scan.CatchUp != c.catchUp || string(s.Rules) != c.rules ||
		len(retries) != len(c.retries) || s.Retries != int64(len(retries)) || s.Failed != want.Failed || !s.Oldest.Equal(want.Oldest) {
		t.Fatalf("status %+v, want %+v and the oldest change at %s", s, c, want.Oldest)
	}
}
