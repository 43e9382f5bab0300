package feed

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestLevel(t *testing.T) {
	for _, tc := range []struct {
		sizes []int64
		want  int64
	}{
		{nil, 100},
		{[]int64{5000, 10}, 100},
		{[]int64{100, 100, 50}, 100},
		{[]int64{100, 10, 100, 100}, 80},
		{[]int64{60, 60, 60, 60, 60}, 50},
	} {
		if got := (Limits{Bucket: 100, Total: 250}).level(slices.Clone(tc.sizes)); got != tc.want {
			t.Errorf("%v: level %d, want %d", tc.sizes, got, tc.want)
		}
	}
}

func TestOverflowDropsTheOldestAndCountsThem(t *testing.T) {
	const limit = 8 << 10
	test(t, Limits{Bucket: limit, Total: 1 << 30}, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.down()
		for keys := range slices.Chunk(numbered("k", 600), 100) {
			f.put(keys...)
			if f.pass(2 * time.Second); f.status(bucket, hook).FeedBytes > limit {
				f.Fatalf("above the limit: %+v", f.status(bucket, hook))
			}
		}
		lost := int(f.status(bucket, hook).Lost)
		f.receive(nil)
		f.pass(3 * time.Minute)
		f.wantInOrder(600 - lost)
		f.wantDrained()
		if lost == 0 || slices.ContainsFunc(f.got, func(e metadata.FeedEntry) bool { return e.Key < numbered("k", 600)[lost] }) {
			f.Errorf("the %d lost changes are not the oldest", lost)
		}
	})
}

func TestTheTotalLimitTrimsTheLargestFeed(t *testing.T) {
	const limit = 8 << 10
	test(t, Limits{Bucket: 1 << 30, Total: limit}, func(f *fixture) {
		f.must(f.CreateBucket(f.Context(), metadata.Bucket{Name: "small"}))
		f.subscribe("small", metadata.ConsumerNotification, hook)
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.down()
		f.must(f.tryPut("small", "k"))
		f.put(numbered("k", 400)...)
		f.pass(3 * time.Second)
		if small, large := f.status("small", hook), f.status(bucket, hook); small.Lost > 0 || large.Lost == 0 || small.FeedBytes+large.FeedBytes > limit {
			f.Errorf("small: %+v\nlarge: %+v", small, large)
		}
	})
}

func TestABlockingTargetLosesNothing(t *testing.T) {
	test(t, Limits{Bucket: 8 << 10, Total: 1 << 30}, func(f *fixture) {
		f.locked(func() { f.blocking[hook] = true })
		f.subscribe(bucket, metadata.ConsumerNotification, hook, "other")
		f.down()
		f.put(numbered("k", 400)...)
		f.pass(3 * time.Second)
		if err := f.tryPut(bucket, "refused"); !errors.Is(err, metadata.ErrFeedFull) {
			f.Fatalf("a write to the full feed: %v", err)
		}
		f.receive(func(_ context.Context, target, _ string) error {
			if target != hook {
				return errDown
			}
			return nil
		})
		f.pass(time.Minute)
		f.put("accepted") // although the other target is still down
		f.pass(2 * time.Second)
		f.wantInOrder(401)
		if s, other := f.status(bucket, hook), f.status(bucket, "other"); s.Lost > 0 || other.Lost == 0 || len(f.events) != 2 {
			f.Errorf("lost %d and %d; events %v", s.Lost, other.Lost, f.events)
		}
	})
}

func TestChangingATargetToDropReopensTheBucket(t *testing.T) {
	test(t, Limits{Bucket: 8 << 10, Total: 1 << 30}, func(f *fixture) {
		f.locked(func() { f.blocking[hook] = true })
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.down()
		f.put(numbered("k", 400)...)
		if f.pass(5 * time.Minute); !f.status(bucket, hook).FeedFull {
			f.Fatal("the bucket is not blocked")
		}
		f.locked(func() { clear(f.blocking) })
		f.pass(2 * time.Second)
		f.put("accepted")
	})
}

func TestOnlyTheCurrentLimitsDropChanges(t *testing.T) {
	small := Limits{Bucket: 8 << 10, Total: 1 << 30}
	test(t, small, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.down()
		for _, failure := range []error{metadata.ErrUnavailable, nil} {
			f.limits.SetUnnoticed(largeLimits, failure)
			f.put(numbered("k", 400)...)
			if f.pass(3 * time.Second); f.status(bucket, hook).Lost > 0 {
				f.Fatalf("a stale limit dropped changes (%v)", failure)
			}
		}
		f.limits.Set(small)
		if f.pass(3 * time.Second); f.status(bucket, hook).Lost == 0 {
			f.Error("a lower limit does not apply until the next write")
		}
	})
}
