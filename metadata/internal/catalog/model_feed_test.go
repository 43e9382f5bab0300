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
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// feedModel adds change feeds to the reference model in model_test.go. It derives the expected entries from how
// each command has changed the model, so it detects a change that the state machine fails to report.
type feedModel struct {
	*model
	rand     *rand.Rand
	feeds    map[objects.FeedRef]*modelFeed
	current  map[string]*modelFeed // by bucket
	lastSeq  map[string]uint64     // by bucket name, across all feeds that the name has had
	expected []*modelChange        // the changes of the current log entry
	listener *objects.Listener

	requests uint64
	past     []txn.Command
	advances map[*feeds.AdvanceCommand]modelAdvance
}

type modelChange struct {
	change      objects.ChangeType
	bucket, key string
	row         modelRow
	request     string // the request ID in the command's Origin
	stored      bool   // the bucket has a feed
	hasTime     bool   // the stored entry must have a time
	got         objects.FeedEntry
}

// modelFeed keeps every entry, even after trimming. Its positions count entries.
type modelFeed struct {
	ref       objects.FeedRef
	entries   []*modelChange
	trimmed   int
	consumers map[string]*modelConsumer
	deleted   bool
	hasTime   bool // which entries of commands without a clock inherit
}

type modelConsumer struct {
	kind     objects.ConsumerKind
	rules    string
	cursor   int
	revision int // increases with every change
	advanced *feeds.AdvanceCommand
	lost     uint64
	catchUp  bool
	retries  map[string]objects.Retry
}

// modelAdvance records the state from which an AdvanceCommand was generated.
type modelAdvance struct {
	consumer     *modelConsumer
	revision, to int
}

func newFeedModel(m *model, r *rand.Rand) *feedModel {
	return &feedModel{
		model: m, rand: r, feeds: map[objects.FeedRef]*modelFeed{}, current: map[string]*modelFeed{},
		lastSeq: map[string]uint64{}, advances: map[*feeds.AdvanceCommand]modelAdvance{},
	}
}

// listen must be called for every new machine.
func (f *feedModel) listen(b *bench) {
	c := b.reader()
	HubOf(c).Attach(b.Machine.Machine)
	f.listener = c.Listen("")
}

// envelope wraps a command with a clock and an Origin. It uses the time as the origin's request ID.
func (f *feedModel) envelope(cmd txn.Command, now time.Time) txn.Command {
	return txn.Envelope(txn.WithOrigin(context.Background(), txn.Origin{RequestID: now.String()}), cmd, now)
}

func (f *feedModel) request() layout.RequestID {
	f.requests++
	return testRequest(1<<61 + f.requests)
}

// mix inserts feed commands, and duplicates of earlier ones, into a batch of commands.
func (f *feedModel) mix(t *testing.T, b *bench, g *generator, commands []txn.Command) []txn.Command {
	t.Helper()
	if f.version < txn.Version7 {
		return commands
	}
	consumers, err := feeds.ReadConsumers(b.DB, []byte{txn.RowConsumer})
	noErrors(t, err)
	for range f.rand.IntN(3) {
		var cmd txn.Command
		switch n := f.rand.IntN(10); {
		case n == 0 && len(f.past) > 0:
			cmd = f.past[len(f.past)-1-f.rand.IntN(min(len(f.past), 10))]
		case n < 3 || len(consumers) == 0:
			cmd = f.newSubscribe(g.bucket())
		case n < 8:
			cmd = f.newAdvance(consumers[f.rand.IntN(len(consumers))], g)
		default:
			feed := f.feeds[consumers[f.rand.IntN(len(consumers))].FeedRef()]
			x := &feeds.TrimFeed{Feed: feed.ref}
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

func (f *feedModel) newSubscribe(bucket string) txn.Command {
	x := &feeds.Subscribe{Request: f.request(), Bucket: bucket, Kind: objects.ConsumerKind(1 + f.rand.IntN(2))}
	for _, name := range []string{"t", "t2"} { // one is a prefix of the other
		if f.rand.IntN(2) == 0 {
			x.Subscriptions = append(x.Subscriptions, objects.Subscription{Target: fmt.Sprint(x.Kind, name), Rules: []byte{byte(f.rand.IntN(4) / 3)}})
			x.Document = []byte{feeds.SubscriptionForm}
		}
	}
	return x
}

func (f *feedModel) newAdvance(row feeds.ConsumerRow, g *generator) txn.Command {
	feed := f.feeds[row.FeedRef()]
	c := feed.consumers[row.Target]
	to := min(len(feed.entries), c.cursor+f.rand.IntN(40))
	x := &feeds.AdvanceCommand{Request: f.request(), Previous: row.Advanced, Advance: feeds.Advance{ID: row.ConsumerID, Epoch: row.Epoch, From: row.Cursor, To: row.Cursor}}
	if to > c.cursor {
		x.To = feed.entries[to-1].got.Seq
	}
	if c.kind == objects.ConsumerReplication {
		for range f.rand.IntN(4) {
			since := time.Unix(1+f.rand.Int64N(6), 0).UTC()
			x.Put = append(x.Put, objects.Retry{Key: g.key(), Since: since, Error: []string{"", "refused"}[f.rand.IntN(2)]})
		}
		for range f.rand.IntN(12) {
			x.Done = append(x.Done, g.key())
		}
		if f.rand.IntN(3) == 0 {
			x.Scan = &objects.Scan{}
		}
	}
	f.advances[x] = modelAdvance{c, c.revision, to}
	return x
}

// follow is like model.follow, but also handles feed commands.
func (f *feedModel) follow(cmd txn.Command, got txn.Result, answers map[txn.Command]txn.Result) error {
	var want error
	switch x := cmd.(type) {
	case *feeds.Subscribe:
		want = f.once(x.Request, func() error { return f.subscribe(x) })
	case *feeds.AdvanceCommand:
		want = f.advance(x)
	case *feeds.TrimFeed:
		f.trim(f.feeds[x.Feed], x.Through)
	default:
		return f.followOther(cmd, got, answers)
	}
	if !errors.Is(got.Err(), want) {
		return fmt.Errorf("got %v, want %v", got.Err(), want) //nolint:errorlint // either may be nil
	}
	return nil
}

func (f *feedModel) subscribe(x *feeds.Subscribe) error {
	if f.buckets[x.Bucket] == nil {
		return txn.ErrBucketNotFound
	}
	setting := [2]string{x.Bucket, string(feeds.SubscribedSettings[x.Kind])}
	if f.access.settings[setting] = string(x.Document); len(x.Document) == 0 {
		delete(f.access.settings, setting)
	}
	feed := f.current[x.Bucket]
	if feed == nil {
		id, _ := txn.Digest16((&objects.Bucket{Name: x.Bucket, Owner: f.access.owners[x.Bucket]}).CodeBare)
		feed = &modelFeed{ref: objects.FeedRef{Bucket: x.Bucket, ID: objects.FeedID(binary.BigEndian.Uint64(id[:]))}, consumers: map[string]*modelConsumer{}}
		feed.hasTime = !f.clock(f.buckets[x.Bucket]).IsZero()
		for f.feeds[feed.ref] != nil {
			feed.ref.ID++
		}
		f.feeds[feed.ref], f.current[x.Bucket] = feed, feed
	}
	maps.DeleteFunc(feed.consumers, func(target string, c *modelConsumer) bool {
		return c.kind == x.Kind && !feeds.Subscribes(x.Subscriptions, target)
	})
	for _, s := range x.Subscriptions {
		c := cmp.Or(feed.consumers[s.Target], &modelConsumer{kind: x.Kind, cursor: len(feed.entries), retries: map[string]objects.Retry{}})
		if feed.consumers[s.Target] = c; c.rules != string(s.Rules) {
			c.rules, c.revision, c.catchUp = string(s.Rules), c.revision+1, x.Kind == objects.ConsumerReplication
		}
	}
	if len(feed.consumers) == 0 {
		delete(f.feeds, feed.ref)
		delete(f.current, x.Bucket)
	}
	return nil
}

func (f *feedModel) advance(x *feeds.AdvanceCommand) error {
	feed, made := f.feeds[x.ID.FeedRef()], f.advances[x]
	switch c := made.consumer; {
	case feed == nil || feed.consumers[x.ID.Target] != c:
		return txn.ErrConsumerChanged
	case c.advanced == x:
		return nil
	case c.revision != made.revision:
		f.reached["an obsolete advance is refused"]++
		return txn.ErrConsumerChanged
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
			if c.kind == objects.ConsumerNotification && c.lost == 0 || c.kind == objects.ConsumerReplication && !c.catchUp {
				f.slots.note(topology.Event{Kind: feeds.EventFeedOverflow})
			}
			if c.catchUp = c.kind == objects.ConsumerReplication; !c.catchUp {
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
func (f *feedModel) followOther(cmd txn.Command, got txn.Result, answers map[txn.Command]txn.Result) error {
	before := map[string]map[string][]modelVersion{}
	for name, b := range f.buckets {
		before[name] = maps.Clone(b.keys)
	}
	uploads := len(f.uploads)
	if err := f.model.follow(cmd, got, answers); err != nil {
		return err
	}
	switch x := cmd.(type) {
	case *objects.AbortUpload:
		if len(f.uploads) < uploads {
			f.expect(objects.ChangeAbort, x.Ref.Bucket, x.Ref.Key, modelRow{null: true})
		}
		return nil
	case *objects.DeleteVersions: // it may change a key several times
		f.expectDeletes(x, before[x.Bucket])
		return nil
	case *objects.CopyObjectCommand: // a move reports its destination first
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

func (f *feedModel) expectDeletes(x *objects.DeleteVersions, before map[string][]modelVersion) {
	for i, outcome := range f.outcomes {
		switch key := x.List[i].Key; {
		case outcome.created != nil:
			f.expect(objects.ChangeMarker, x.Bucket, key, *outcome.created)
		case outcome.destroyed != nil:
			f.expect(objects.ChangeDelete, x.Bucket, key, *outcome.destroyed)
			delete(before, key)
		case outcome.err == nil && f.buckets[x.Bucket].versioning == objects.Unversioned && len(before[key]) > 0:
			f.expect(objects.ChangeDelete, x.Bucket, key, before[key][0].modelRow)
			delete(before, key)
		}
	}
}

func (f *feedModel) expectDifference(cmd txn.Command, bucket, key string, before []modelVersion) {
	after := f.buckets[bucket].keys[key]
	x, copies := cmd.(*objects.CopyObjectCommand)
	switch {
	case len(after) == 0:
		if len(before) > 0 {
			f.expect(objects.ChangeDelete, bucket, key, before[0].modelRow)
		}
	case len(before) > 0 && after[0].serial == before[0].serial,
		copies && x.Move && x.From.Bucket == bucket && x.From.Key == key && len(before) > 0 && x.Bucket == bucket && x.Key == key && x.Modified.Equal(before[0].modified):
		for i := range after {
			if change := modelChangeInPlace(before[i].modelRow, after[i].modelRow); change != 0 {
				f.expect(change, bucket, key, after[i].modelRow)
			}
		}
	case after[0].payload == nil:
		f.expect(objects.ChangeMarker, bucket, key, after[0].modelRow)
	case cmd.CommandKind() == txn.KindPutObject || cmd.CommandKind() == txn.KindAppendObject:
		f.expect(objects.ChangePut, bucket, key, after[0].modelRow)
	case copies || cmd.CommandKind() == txn.KindStepRestore:
		f.expect(objects.ChangeCopy, bucket, key, after[0].modelRow)
	default:
		f.expect(objects.ChangeComplete, bucket, key, after[0].modelRow)
	}
}

func modelChangeInPlace(before, after modelRow) objects.ChangeType {
	switch was, is := strings.TrimSuffix(before.mark, modelPublic), strings.TrimSuffix(after.mark, modelPublic); {
	case was != is && is == "":
		return objects.ChangeTagsDelete
	case was != is:
		return objects.ChangeTagsPut
	case before.mark != after.mark || before.lock != after.lock:
		return objects.ChangeAccess
	}
	return 0
}

func (f *feedModel) expect(change objects.ChangeType, bucket, key string, row modelRow) {
	e := &modelChange{change: change, bucket: bucket, key: key, row: row}
	if !f.now.IsZero() {
		e.request = f.now.String()
	}
	if feed := f.current[bucket]; feed != nil {
		feed.entries, e.stored = append(feed.entries, e), true
		feed.hasTime = feed.hasTime || !f.now.IsZero()
		e.hasTime = feed.hasTime
		f.reached[fmt.Sprint("a feed gets an entry of type ", change)]++
	}
	f.expected = append(f.expected, e)
}

// compare checks the entries that the listener received for the last batch, and then all rows of all feeds.
func (f *feedModel) compare(t *testing.T, b *bench) {
	t.Helper()
	b.Publish(new(txn.Generations))
	for _, want := range f.expected {
		if len(f.listener.C) == 0 {
			t.Fatalf("no entry for %+v", want)
		}
		got := <-f.listener.C
		if got.Type != want.change || got.Bucket != want.bucket || got.Key != want.key || got.Size != want.row.size || got.Origin.RequestID != want.request {
			t.Fatalf("entry %+v, want %+v", got, want)
		}
		noErrors(t, f.sameID(cmp.Or(got.VersionID, objects.NullVersion), want.row))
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
	status, err := feeds.FeedStatus(b.DB)
	noErrors(t, err)
	consumers, entries := 0, 0
	for _, feed := range f.feeds {
		consumers, entries = consumers+len(feed.consumers), entries+len(feed.entries)-feed.trimmed
	}
	if len(status) != consumers || b.rows(txn.RowEntry) != entries {
		t.Fatalf("%d consumers and %d entries, want %d and %d", len(status), b.rows(txn.RowEntry), consumers, entries)
	}
	for _, s := range status {
		f.compareConsumer(t, b, s)
	}
}

// isAsAnnounced compares a stored entry with the one that the listener received. Until its feed has a time, an entry
// is stored without one, and the listener gets that of its node.
func isAsAnnounced(stored objects.FeedEntry, want *modelChange) bool {
	announced := want.got
	if !want.hasTime {
		announced.Time = time.Time{}
	}
	return stored == announced
}

func (f *feedModel) compareConsumer(t *testing.T, b *bench, s feeds.ConsumerStatus) {
	t.Helper()
	feed := f.feeds[s.FeedRef()]
	c := feed.consumers[s.Target]
	entries, err := b.reader().FeedEntries(t.Context(), s.ConsumerID, s.Cursor, 1<<20)
	retries, err2 := b.reader().Retries(s.ConsumerID, "", 1<<20)
	whole, err3 := b.reader().WithRules(s.Consumer)
	noErrors(t, err, err2, err3)
	if !slices.EqualFunc(entries, feed.entries[c.cursor:], isAsAnnounced) {
		t.Fatalf("the backlog of %+v is %+v, want %d entries", s.ConsumerID, entries, len(feed.entries)-c.cursor)
	}
	var want feeds.ConsumerStatus
	if len(entries) > 0 {
		want.Oldest = entries[0].Time
	}
	if c.catchUp {
		want.Include(s.Scan.Began)
	}
	for _, r := range retries {
		if want.Include(r.Since); r != c.retries[r.Key] {
			t.Fatalf("retry %+v, want %+v", r, c.retries[r.Key])
		}
		if r.Error != "" {
			want.Failed++
		}
	}
	if s.BacklogEntries != int64(len(entries)) || s.Lost != c.lost || s.Scan.CatchUp != c.catchUp || string(whole.Rules) != c.rules ||
		len(retries) != len(c.retries) || s.Retries != int64(len(retries)) || s.Failed != want.Failed || !s.Oldest.Equal(want.Oldest) {
		t.Fatalf("status %+v, want %+v and the oldest change at %s", s, c, want.Oldest)
	}
}
