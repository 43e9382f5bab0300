package feed

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// mirror is a destination that copies ETags. It reports the loss of an object that the source still has.
type mirror struct {
	*fixture
	has     map[string]string
	mayLose bool // the keys form a cycle
}

func withMirror(t *testing.T, limits Limits, body func(m *mirror)) {
	testAt(t, metadata.Version9, limits, func(f *fixture) {
		m := &mirror{fixture: f, has: map[string]string{}}
		f.worker.Open = func(metadata.Consumer) Destination { return Destination{Sync: m.sync, Compare: m.compare} }
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.pass(2 * time.Second)
		body(m)
	})
}

func (m *mirror) sourceHas() map[string]string {
	page, err := m.ObjectVersions(m.Context(), bucket, metadata.VersionQuery{Limit: 1000})
	if err != nil && m.Context().Err() == nil {
		m.Error(err)
	}
	all := map[string]string{}
	for _, v := range page.Versions {
		all[v.Key] = v.ETag
	}
	return all
}

func (m *mirror) sync(ctx context.Context, c metadata.Consumer, key string, why Changes) error {
	o, _ := m.Object(ctx, bucket, key)
	var had string
	if m.locked(func() { had = m.has[key] }); had == o.ETag {
		return nil
	}
	if had != "" {
		if err := why.Guard.Check(ctx, o.ETag == ""); err != nil {
			return err
		}
	}
	if o.ETag == "" { // deletes are fast, and never fail
		m.locked(func() { m.set(key, "") })
		return nil
	}
	return m.call(ctx, c, key, func() { m.set(key, o.ETag) })
}

func (m *mirror) set(key, etag string) {
	had := m.has[key]
	if m.has[key] = etag; etag == "" {
		delete(m.has, key)
	}
	in := func(all map[string]string) bool { return slices.Contains(slices.Collect(maps.Values(all)), had) }
	if had != "" && !m.mayLose && !in(m.has) && in(m.sourceHas()) {
		m.Errorf("with %q, the destination has lost its only copy of an object", key)
	}
}

func (m *mirror) compare(_ context.Context, c metadata.Consumer) (keys []string, after string, done bool, err error) {
	want := m.sourceHas()
	m.locked(func() {
		for _, key := range slices.Concat(slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(m.has))) {
			if key > c.Scan.After && want[key] != m.has[key] {
				keys = append(keys, key)
			}
		}
	})
	if keys = slices.Compact(slices.Sorted(slices.Values(keys))); len(keys) > 10 {
		return keys[:10], keys[9], false, nil
	}
	return keys, "", true, nil
}

func (m *mirror) write(keys ...string) {
	for _, key := range keys {
		p := metadata.PutObject{Bucket: bucket, Key: key, ID: layout.UploadID(layout.NewRequestID())}
		p.Part.ETag, p.Part.Layout.Attempt = metadata.ETag(p.ID), layout.NewAttemptID(m.node, 0, m.puts.Add(1))
		_, err := m.PutObject(m.Context(), p)
		m.must(err)
	}
}

// rename is a move, or else a copy and a delete.
func (m *mirror) rename(from, to string, move bool) {
	m.Helper()
	o, err := m.Object(m.Context(), bucket, from)
	m.must(err)
	ctx := metadata.WithOrigin(m.Context(), metadata.Origin{RequestID: fmt.Sprint(m.puts.Add(1))})
	_, err = m.CopyObject(ctx, metadata.CopyObject{Source: o, Bucket: bucket, Key: to, Move: move, Modified: time.Now()})
	if m.must(err); !move {
		m.must(m.DeleteObject(m.Context(), bucket, from))
	}
}

func (m *mirror) wantEqual() {
	m.Helper()
	m.receive(nil)
	if m.pass(3 * time.Minute); !maps.Equal(m.has, m.sourceHas()) {
		m.Fatalf("the destination has %v, and the source %v", m.has, m.sourceHas())
	}
	m.wantDrained()
}

func TestTheDestinationKeepsRenamedObjects(t *testing.T) {
	seed := testrand.Seed(t)
	withMirror(t, largeLimits, func(m *mirror) {
		r := rand.New(rand.NewPCG(seed, 0))
		names := numbered("k", 8)
		m.write(names...)
		m.wantEqual()
		faults := rand.New(rand.NewPCG(seed, 1))
		m.receive(func(ctx context.Context, _, _ string) error {
			var n int
			m.locked(func() { n = faults.IntN(8) })
			_ = tick.Sleep(ctx, []time.Duration{time.Millisecond, time.Second, 15 * time.Second}[n%3])
			return []error{errDown, ErrRejected, ctx.Err()}[min(n, 2)]
		})
		for step := range 300 {
			i, next := r.IntN(len(names)), fmt.Sprint("n", step)
			m.rename(names[i], next, r.IntN(2) == 0)
			switch r.IntN(4) {
			case 0: // as in a log rotation
				m.write(names[i])
			case 1:
				m.rename(next, names[i], true)
				next = names[i]
			}
			names[i] = next
			if m.pass(time.Duration(r.IntN(3)*r.IntN(2000)) * time.Millisecond); r.IntN(10) == 0 {
				m.changeLeader()
			}
		}
		m.wantEqual()
	})
}

func TestARefusedCopyHoldsUpOnlyItsOldKey(t *testing.T) {
	withMirror(t, largeLimits, func(m *mirror) {
		m.write("old", "other")
		m.wantEqual()
		m.receive(failKeys("bad", ErrRejected))
		renamed := time.Now()
		m.rename("old", "bad", true)
		m.must(m.DeleteObject(m.Context(), bucket, "other"))
		for range 2 {
			m.pass(time.Minute)
			if s := m.status(bucket, hook); len(m.has) != 1 || s.BacklogEntries > 0 || s.Failed != 1 || !s.Oldest.Equal(renamed) {
				m.Fatalf("the destination has %v; status: %+v", m.has, s)
			}
			m.changeLeader()
		}
		m.wantEqual()
	})
}

func TestSwapsDoNotDeadlock(t *testing.T) {
	withMirror(t, largeLimits, func(m *mirror) {
		for size := 2; size <= 4; size++ {
			names := numbered("k", size)
			m.write(names...)
			m.wantEqual()
			m.mayLose = true
			m.leads.Store(false)
			m.pass(2 * time.Second)
			m.rename(names[0], "spare", true)
			for i := 1; i < size; i++ {
				m.rename(names[i], names[i-1], true)
			}
			m.rename("spare", names[size-1], true)
			m.leads.Store(true)
			m.wantEqual()
		}
	})
}

func TestACatchUpScanCopiesBeforeItDeletes(t *testing.T) {
	withMirror(t, Limits{Bucket: 2 << 10, Total: 1 << 30}, func(m *mirror) {
		names := numbered("a", 40)
		m.write(names...)
		m.wantEqual()
		m.leads.Store(false)
		m.pass(2 * time.Second)
		for _, name := range names {
			m.rename(name, strings.Replace(name, "a", "z", 1), true)
		}
		s := m.status(bucket, hook)
		m.must(m.TrimFeed(m.Context(), bucket, s.Feed, 1<<10, s.Head))
		m.receive(failKeys("z000", errDown))
		m.leads.Store(true)
		if m.pass(time.Minute); !m.status(bucket, hook).Scan.CatchUp {
			m.Fatal("the scan has ended before its deletes")
		}
		m.wantEqual()
	})
}

// An editor keeps the previous file, and saves more often than a transfer takes.
func TestAKeyThatIsSavedWithABackupAllTheTimeIsDelivered(t *testing.T) {
	withMirror(t, largeLimits, func(m *mirror) {
		m.write("x")
		m.wantEqual()
		m.receive(func(ctx context.Context, _, _ string) error { return tick.Sleep(ctx, 1500*time.Millisecond) })
		saves := []string{m.sourceHas()["x"]}
		for range 120 {
			m.write("tmp")
			m.rename("x", "bak", true)
			m.rename("tmp", "x", true)
			saves = append(saves, m.sourceHas()["x"])
			m.pass(time.Second)
			var has string
			m.locked(func() { has = m.has["x"] })
			if behind := len(saves) - 1 - slices.Index(saves, has); behind > 15 {
				m.Fatalf("after %d saves, the destination is %d behind", len(saves)-1, behind)
			}
		}
		m.wantEqual()
	})
}

func TestWhichCopiesMatchADelete(t *testing.T) {
	now := time.Now()
	for name, tc := range map[string]struct {
		copied, deleted content
		later           time.Duration
		here, elsewhere int // how many of two such deletes match
	}{
		"the same data":         {content{9, "a"}, content{9, "a"}, time.Minute, 2, 2},
		"the same, much later":  {content{9, "a"}, content{9, "a"}, 2 * time.Hour, 2, 0},
		"encrypted":             {content{9, "a"}, content{9, "b"}, time.Minute, 1, 1},
		"encrypted, much later": {content{9, "a"}, content{9, "b"}, 2 * time.Hour, 0, 0},
		"another size":          {content{9, "a"}, content{8, "b"}, time.Minute, 0, 0},
		"empty":                 {content{0, "a"}, content{0, "a"}, time.Minute, 2, 0},
	} {
		var own, other candidates
		var here, elsewhere int
		e := metadata.FeedEntry{Type: metadata.ChangeCopy, Key: "new", Seq: 1, Size: tc.copied.size, ETag: tc.copied.etag, Time: now}
		own.add(&e)
		other.add(&e)
		for seq := range uint64(2) {
			d := deletion{bucket, seq + 2, tc.deleted, now.Add(tc.later)}
			if own.take(d) != nil {
				here++
			}
			if first := other.hasCopy(d); first && other.hasCopy(d) { // each attempt asks again
				elsewhere++
			}
		}
		if here != tc.here || elsewhere != tc.elsewhere {
			t.Errorf("%s: %d deletes match in the bucket and %d in another, want %d and %d", name, here, elsewhere, tc.here, tc.elsewhere)
		}
	}
}

func TestALongWaitForAnotherBucketStaysVisible(t *testing.T) {
	w, now := newWindow(time.Second, metadata.ConsumerReplication), time.Now()
	c := &consumer{window: w}
	w.add(change{FeedEntry: metadata.FeedEntry{Key: "old", Seq: 1}})
	for attempt := range 3 * maxSilentWaits {
		k := w.start(w.dueLane(now), now)
		w.finish(k, c.postponed(k, errAwaitsBucket), errAwaitsBucket.Error(), now)
		if fails := w.failing == 1; fails != (attempt >= maxSilentWaits) {
			t.Fatalf("after attempt %d, %d keys are failing", attempt, w.failing)
		}
		now = now.Add(time.Hour)
	}
}
