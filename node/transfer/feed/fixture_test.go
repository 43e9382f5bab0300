package feed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testsetting"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

const (
	bucket = "bucket"
	hook   = "hook"
)

var errDown = errors.New("connection refused")

// fixture is a worker on a real state machine and a simulated clock. It is its own Notifier and Syncer.
type fixture struct {
	*testing.T
	*metadatatest.Registry
	limits *testsetting.Setting[Limits]
	worker *Worker
	leads  atomic.Bool
	reads  atomic.Int64 // calls of BucketFeedStatus, and the consumers that they returned
	node   layout.Incarnation
	puts   atomic.Uint64

	mu       sync.Mutex
	respond  func(ctx context.Context, target, key string) error
	blocking map[string]bool      // targets
	busy     map[[2]string]bool   // target and key of the running calls
	attempts int                  // of Notify and Sync
	got      []metadata.FeedEntry // accepted notifications
	source   map[string]int       // how often each key was written
	replica  map[string]int
	compares int
	events   []string
	rules    []weak.Pointer[byte] // that the worker was given
}

func test(t *testing.T, limits Limits, body func(f *fixture)) {
	testAt(t, metadata.Version7, limits, body)
}

func testAt(t *testing.T, version metadata.Version, limits Limits, body func(f *fixture)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{
			T: t, Registry: metadatatest.New(t, version),
			blocking: map[string]bool{}, busy: map[[2]string]bool{}, source: map[string]int{}, replica: map[string]int{},
		}
		var err error
		f.node, err = f.StartNode(t.Context(), metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}, Name: "n", Zone: "z"})
		f.must(err)
		f.must(f.CreateBucket(t.Context(), metadata.Bucket{Name: bucket}))
		f.leads.Store(true)
		f.limits = testsetting.New(limits)
		f.worker = &Worker{
			Registry: f, Notifier: f, Syncer: f, Leads: f.leads.Load, LiveLimits: f.limits.Value(),
			Interval: time.Second, ScanInterval: time.Hour, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
			Event: func(kind, _ string) { f.locked(func() { f.events = append(f.events, kind) }) },
		}
		var wg sync.WaitGroup
		wg.Go(func() { _ = f.worker.Run(t.Context()) })
		t.Cleanup(wg.Wait)
		synctest.Wait() // otherwise the first check of the limits can run amid the first writes
		body(f)
	})
}

var largeLimits = Limits{Bucket: 256 << 20, Total: 1 << 30}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// pass lets simulated time pass. Afterwards the worker is idle, so its results can be read.
func (f *fixture) pass(d time.Duration) {
	f.locked(func() {}) // orders the test's reads before the calls that timers start
	synctest.Sleep(d)
}

// changeLeader makes the worker forget all that is not stored.
func (f *fixture) changeLeader() {
	f.leads.Store(false)
	f.pass(2 * time.Second)
	f.leads.Store(true)
}

func (f *fixture) subscribe(bucket string, kind metadata.ConsumerKind, targets ...string) {
	f.Helper()
	var subs []metadata.Subscription
	for _, name := range targets {
		subs = append(subs, metadata.Subscription{Target: name, Rules: []byte("all")})
	}
	f.must(f.Subscribe(f.Context(), bucket, kind, []byte{metadata.SubscriptionForm}, subs))
}

func (f *fixture) tryPut(bucket, key string) error {
	p := metadata.PutObject{Bucket: bucket, Key: key, ID: layout.UploadID(layout.NewRequestID())}
	p.Part.Layout.Attempt = layout.NewAttemptID(f.node, 0, f.puts.Add(1))
	f.locked(func() { f.source[key]++ })
	_, err := f.PutObject(f.Context(), p)
	return err
}

func (f *fixture) put(keys ...string) {
	f.Helper()
	for _, key := range keys {
		f.must(f.tryPut(bucket, key))
	}
}

func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%04d", prefix, i))
	}
	return keys
}

// receive sets the result of each later call. nil accepts all.
func (f *fixture) receive(respond func(ctx context.Context, target, key string) error) {
	f.locked(func() { f.respond = respond })
}

func (f *fixture) down() { f.receive(func(context.Context, string, string) error { return errDown }) }

// status returns the status of the only consumer with that bucket and target.
func (f *fixture) status(bucket, target string) metadata.ConsumerStatus {
	f.Helper()
	all, err := f.Registry.FeedStatus()
	f.must(err)
	i := slices.IndexFunc(all, func(s metadata.ConsumerStatus) bool { return s.Bucket == bucket && s.Target == target })
	if i < 0 {
		f.Fatalf("no consumer %s of %s", target, bucket)
	}
	return all[i]
}

func (f *fixture) wantDrained() {
	f.Helper()
	if s := f.status(bucket, hook); !s.Oldest.IsZero() || s.BacklogEntries+s.Retries > 0 || s.Error != "" || s.Scan.Running {
		f.Fatalf("the consumer is not drained: %+v", s)
	}
}

func (f *fixture) BucketFeedStatus(bucket string) ([]metadata.ConsumerStatus, error) {
	all, err := f.Registry.BucketFeedStatus(bucket)
	f.reads.Add(1 + int64(len(all)))
	return all, err
}

func (f *fixture) EpochRules(c metadata.Consumer) ([]byte, error) {
	rules, err := f.Registry.EpochRules(c)
	if err != nil {
		return nil, err
	}
	rules = append(make([]byte, 0, 64), rules...) // a tiny object shares its memory with others
	f.locked(func() { f.rules = append(f.rules, weak.Make(&rules[0])) })
	return rules, nil
}

func (f *fixture) RecentTarget(_ context.Context, name string) (t metadata.Target, err error) {
	f.locked(func() {
		if f.blocking[name] {
			t.OnFull = metadata.OnFullBlock
		}
	})
	return t, nil
}

func (f *fixture) call(ctx context.Context, c metadata.Consumer, key string, accept func()) (err error) {
	id, respond := [2]string{c.Bucket + c.Target, key}, acceptAll
	f.locked(func() {
		if f.busy[id] {
			f.Errorf("two calls at once for %q", id)
		}
		if f.busy[id], f.attempts = true, f.attempts+1; f.respond != nil {
			respond = f.respond
		}
	})
	err = respond(ctx, c.Target, key)
	f.locked(func() {
		if delete(f.busy, id); err == nil {
			accept()
		}
	})
	return err
}

func acceptAll(context.Context, string, string) error { return nil }

func (f *fixture) Notify(ctx context.Context, c metadata.Consumer, e metadata.FeedEntry) (bool, error) {
	if string(c.Rules) != "all" {
		return false, nil
	}
	return true, f.call(ctx, c, e.Key, func() { f.got = append(f.got, e) })
}

func (f *fixture) Sync(ctx context.Context, c metadata.Consumer, key string) error {
	var state int
	f.locked(func() { state = f.source[key] })
	return f.call(ctx, c, key, func() { f.replica[key] = state })
}

func (f *fixture) Compare(_ context.Context, c metadata.Consumer) (keys []string, after string, done bool, err error) {
	const page = 100
	f.locked(func() {
		f.compares++
		for key, state := range f.source {
			if key > c.Scan.After && f.replica[key] != state {
				keys = append(keys, key)
			}
		}
	})
	if slices.Sort(keys); len(keys) > page {
		return keys[:page], keys[page-1], false, nil
	}
	return keys, "", true, nil
}
