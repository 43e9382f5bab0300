package rollback

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

const (
	oldKey = "b2xkIGtleS1lbmNyeXB0aW9uIGtleSwgMzIgYnl0ZXM="
	newKey = "bmV3IGtleS1lbmNyeXB0aW9uIGtleSwgMzIgYnl0ZXM="
	keys   = 600 // three steps
)

type fixture struct {
	*testing.T
	*metadatatest.Registry
	node layout.Incarnation
	now  time.Time
	puts uint64
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t, Registry: metadatatest.New(t, metadata.Version7), now: time.Now()}
	f.SetClock(func() time.Time { return f.now })
	var err error
	f.node, err = f.StartNode(t.Context(), metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}, Name: "n", Zone: "z"})
	f.must(err)
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) ring(keys ...string) sealing.Ring {
	ring, err := sealing.ParseRing(strings.Join(keys, ","))
	f.must(err)
	return ring
}

// damage fills a bucket with objects that are encrypted under oldKey, and deletes them. It returns
// the request that brings them back.
func (f *fixture) damage(bucket string) metadata.RestoreRequest {
	ctx := f.Context()
	f.must(f.CreateBucket(ctx, metadata.Bucket{Name: bucket, Versioning: metadata.VersioningEnabled}))
	var deletes []metadata.VersionDelete
	for i := range keys {
		f.puts++
		p := metadata.PutObject{Bucket: bucket, Key: fmt.Sprint(i), ID: layout.UploadID(layout.NewRequestID())}
		p.Part.Layout.Attempt = layout.NewAttemptID(f.node, 0, f.puts)
		var err error
		p.DataKey, err = f.ring(oldKey).SealDataKey(p.ID, sealing.DataKey{1})
		f.must(err)
		_, err = f.PutObject(ctx, p)
		f.must(err)
		deletes = append(deletes, metadata.VersionDelete{Key: p.Key})
	}
	req := metadata.RestoreRequest{Bucket: bucket, To: f.now}
	f.now = f.now.Add(time.Second)
	_, err := f.DeleteVersions(ctx, bucket, deletes, false)
	f.must(err)
	return req
}

func (f *fixture) begin(req metadata.RestoreRequest) {
	_, err := f.BeginRestore(f.Context(), req)
	f.must(err)
}

func (f *fixture) worker(registry Registry, keys ...string) *Worker {
	return &Worker{Registry: registry, Leads: func() bool { return true }, Ring: f.ring(keys...), Logger: slog.New(slog.DiscardHandler)}
}

func (f *fixture) status(bucket string) metadata.BucketRestore {
	r, err := f.BucketRestore(f.Context(), bucket)
	f.must(err)
	return r
}

// wantRestored checks that each key was restored once, and can be decrypted with only this key.
func (f *fixture) wantRestored(bucket, key string) {
	f.Helper()
	if r := f.status(bucket); r.State != metadata.RestoreDone || r.Restored != keys || r.Problem != "" {
		f.Fatalf("%+v", r)
	}
	page, err := f.Objects(f.Context(), bucket, metadata.ListQuery{Limit: keys})
	if f.must(err); len(page.Objects) != keys {
		f.Fatalf("%d objects", len(page.Objects))
	}
	for _, o := range page.Objects {
		if got, err := f.ring(key).OpenDataKey(o.ID, o.DataKey); err != nil || got != (sealing.DataKey{1}) {
			f.Fatalf("the data key of %s: %v", o.Key, err)
		}
	}
}

// stepHook replaces StepRestore.
type stepHook struct {
	Registry
	around func(step func() error) error
}

func (h stepHook) StepRestore(ctx context.Context, r metadata.BucketRestore, p metadata.RestorePlan) error {
	return h.around(func() error { return h.Registry.StepRestore(ctx, r, p) })
}

func TestNewVersionsUseTheNewestKey(t *testing.T) {
	f := newFixture(t)
	f.begin(f.damage("first"))
	f.begin(f.damage("second"))
	f.worker(f.Registry, newKey, oldKey).work(t.Context())
	f.wantRestored("first", newKey)
	f.wantRestored("second", newKey)
}

func TestEachLeaderContinues(t *testing.T) {
	f := newFixture(t)
	f.begin(f.damage("b"))
	follower := f.worker(f.Registry, oldKey)
	follower.Leads = func() bool { return false }
	if follower.work(t.Context()); f.status("b").Checked != 0 {
		t.Fatal("a follower took a step")
	}
	// This leader dies before it learns that its step was applied.
	f.worker(stepHook{f.Registry, func(step func() error) error { f.must(step()); return metadata.ErrUnavailable }}, oldKey).work(t.Context())
	if r := f.status("b"); r.State != metadata.RestoreRunning || r.Checked == 0 || r.Problem != "" {
		t.Fatalf("%+v", r)
	}
	// This one is paused while its successor finishes.
	f.worker(stepHook{f.Registry, func(step func() error) error { f.worker(f.Registry, oldKey).work(t.Context()); return step() }}, oldKey).work(t.Context())
	f.wantRestored("b", oldKey)
}

func TestStallsAreRecordedOnceAndRetried(t *testing.T) {
	f := newFixture(t)
	f.begin(f.damage("b"))
	full := stepHook{f.Registry, func(func() error) error { return metadata.ErrFull }}
	for problem, w := range map[string]*Worker{"too little free space": f.worker(full, oldKey), "sealing_keys": f.worker(f.Registry, newKey)} {
		w.work(t.Context())
		w.work(t.Context())
		if r := f.status("b"); !strings.Contains(r.Problem, problem) || r.Checked != 0 {
			t.Errorf("want a stall with %q: %+v", problem, r)
		}
	}
	if events, _, err := f.Events(10); err != nil || len(events) != 2 {
		t.Errorf("want one event for each cause: %v %v", events, err)
	}
	f.worker(f.Registry, oldKey).work(t.Context())
	f.wantRestored("b", oldKey)
}

func TestInexactRestorePassesLostKeys(t *testing.T) {
	f := newFixture(t)
	f.begin(f.damage("stalled"))
	req := f.damage("b")
	req.Inexact = true
	f.begin(req)
	f.worker(f.Registry, newKey).work(t.Context())
	f.wantRestored("b", oldKey)
}
