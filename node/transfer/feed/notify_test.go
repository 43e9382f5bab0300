package feed

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// wantInOrder checks that n distinct entries arrived, and that the first deliveries of each key are in order.
func (f *fixture) wantInOrder(n int) {
	f.Helper()
	seen, last := map[uint64]bool{}, map[string]uint64{}
	for _, e := range f.got {
		if seen[e.Seq] {
			continue
		}
		if e.Seq < last[e.Key] {
			f.Fatalf("change %d of %s arrived after change %d", e.Seq, e.Key, last[e.Key])
		}
		seen[e.Seq], last[e.Key] = true, e.Seq
	}
	if len(seen) != n {
		f.Fatalf("%d changes arrived, want %d", len(seen), n)
	}
}

func failKeys(prefix string, err error) func(context.Context, string, string) error {
	return func(_ context.Context, _, key string) error {
		if strings.HasPrefix(key, prefix) {
			return err
		}
		return nil
	}
}

// flaky takes a random time, and fails every fifth call.
func flaky(ctx context.Context, _, _ string) error {
	if _ = tick.Sleep(ctx, rand.N(300*time.Millisecond)); rand.N(5) == 0 {
		return errDown
	}
	return ctx.Err()
}

func TestEveryChangeArrivesInKeyOrder(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.receive(flaky)
		for round := range 20 {
			f.put(numbered("k", 30)...)
			if f.pass(700 * time.Millisecond); round%6 == 5 {
				f.changeLeader()
			}
		}
		f.pass(15 * time.Minute)
		f.wantInOrder(600)
		f.wantDrained()
		if s := f.status(bucket, hook); s.FeedBytes > 0 || s.Lost > 0 {
			f.Errorf("%d bytes are not trimmed, and %d entries are lost", s.FeedBytes, s.Lost)
		}
	})
}

const (
	// maxBurst bounds the calls before both lanes back off. A lane makes up to three rounds: one that nearly trips it,
	// one that is running then, and one that starts before the consumer has read the results of the second.
	maxBurst       = 2 * 3 * parallel
	maxEarlyProbes = 2 * 10 // of both lanes in the next five minutes
)

func TestADeadReceiverIsOnlyProbed(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.receive(func(context.Context, string, string) error {
			time.Sleep(time.Millisecond) // a call that takes no time could free its slot while others are still being started
			return errDown
		})
		f.put(numbered("k", 500)...)
		f.pass(5 * time.Second)
		burst := f.attempts
		f.pass(5*time.Minute - 5*time.Second)
		early := f.attempts
		f.pass(10 * time.Minute)
		if burst > maxBurst || early-burst > maxEarlyProbes || f.attempts-early > 22 {
			f.Errorf("%d attempts at first, %d more within five minutes, and %d in the next ten", burst, early-burst, f.attempts-early)
		}
		if s := f.status(bucket, hook); s.Error != errDown.Error() || s.BacklogEntries != 500 {
			f.Errorf("status: %+v", s)
		}
		f.receive(nil)
		f.pass(2*time.Minute + 2*time.Second)
		f.wantInOrder(500)
		f.wantDrained()
	})
}

func TestFailingKeysDoNotStopOthers(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.receive(failKeys("bad", errDown))
		f.put(numbered("bad", 5)...)
		f.pass(10 * time.Minute)
		f.put(numbered("good", 300)...)
		f.pass(time.Second)
		f.wantInOrder(300)

		f.put(numbered("bad-burst", 300)...) // enough to look like an outage
		f.put("good")
		f.pass(3 * time.Second)
		f.wantInOrder(301)

		f.receive(nil)
		f.pass(3 * time.Minute)
		f.wantInOrder(606)
		f.wantDrained()
	})
}

func TestARejectedMessageIsLostOnlyIfOthersSucceed(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		rejection := fmt.Errorf("status 400: %w", ErrRejected)
		f.receive(failKeys("", rejection))
		f.put("bad", "good")
		f.pass(20 * time.Minute)
		if s := f.status(bucket, hook); s.Lost > 0 || s.BacklogEntries != 2 {
			f.Fatalf("a receiver that rejects everything: %+v", s)
		}
		f.receive(failKeys("bad", rejection))
		f.pass(3 * time.Minute)
		f.wantInOrder(1)
		f.wantDrained()
		if s := f.status(bucket, hook); s.Lost != 1 || !slices.Equal(f.events, []string{EventRejected}) {
			f.Errorf("%d lost, events %v", s.Lost, f.events)
		}
	})
}

func TestAnIdleWorkerTouchesNoRows(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.subscribe(bucket, metadata.ConsumerReplication, "site")
		f.put("k")
		f.pass(2 * time.Minute)
		var operations atomic.Int64
		f.SetHook(func(bool) error { operations.Add(1); return nil })
		reads := f.reads.Load()
		if f.pass(20 * time.Minute); operations.Load() > 0 || f.reads.Load() > reads {
			f.Errorf("%d operations and %d status reads", operations.Load(), f.reads.Load()-reads)
		}
	})
}

func TestAnEventCostsTheSameWithManyOtherBuckets(t *testing.T) {
	for _, others := range []int{0, 1100} { // more than the registry remembers by name
		t.Run(fmt.Sprint(others), func(t *testing.T) {
			test(t, largeLimits, func(f *fixture) {
				f.subscribe(bucket, metadata.ConsumerNotification, hook)
				for _, name := range numbered("other", others) {
					f.must(f.CreateBucket(t.Context(), metadata.Bucket{Name: name}))
					f.subscribe(name, metadata.ConsumerNotification, hook)
				}
				f.pass(2 * time.Second)
				reads := f.reads.Load()
				for i, key := range numbered("k", 10) {
					f.put(key)
					if f.pass(0); len(f.got) != i+1 {
						f.Fatalf("%d events after %d writes, although no time may pass", len(f.got), i+1)
					}
				}
				if got := f.reads.Load() - reads; got > 50 {
					f.Errorf("10 writes cost %d reads", got)
				}
			})
		})
	}
}

func TestAFormerLeaderStops(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.receive(func(ctx context.Context, _, key string) error {
			if key == "hangs" {
				<-ctx.Done()
			}
			_ = tick.Sleep(ctx, 100*time.Millisecond)
			return ctx.Err()
		})
		f.put("hangs")
		f.put(numbered("k", 300)...)
		f.pass(1250 * time.Millisecond)
		f.leads.Store(false)
		before := f.attempts
		if f.pass(2 * time.Second); f.attempts > before || len(f.busy) > 0 || before == 0 || before > 300 {
			f.Errorf("%d attempts, %d before the change; %d calls still run", f.attempts, before, len(f.busy))
		}
	})
}

func TestNewRulesApplyToTheNextWrite(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		for i := range 50 {
			none := []metadata.Subscription{{Target: hook, Rules: []byte("none")}}
			f.must(f.Subscribe(f.Context(), bucket, metadata.ConsumerNotification, []byte{metadata.SubscriptionForm}, none))
			f.pass(time.Second)
			f.put(numbered("maybe", 3)...)
			f.subscribe(bucket, metadata.ConsumerNotification, hook)
			f.put("wanted")
			if f.pass(time.Second); len(slices.DeleteFunc(slices.Clone(f.got), func(e metadata.FeedEntry) bool { return e.Key != "wanted" })) != i+1 {
				f.Fatalf("write %d was matched against the old rules", i)
			}
		}
	})
}

func TestAnIdleConsumerHoldsNoRules(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.put("key")
		f.pass(5 * time.Second)
		runtime.GC()
		f.locked(func() {
			held := slices.ContainsFunc(f.rules, func(p weak.Pointer[byte]) bool { return p.Value() != nil })
			if len(f.got) != 1 || len(f.rules) == 0 || held {
				f.Errorf("%d notifications, %d reads of the rules; still held: %t", len(f.got), len(f.rules), held)
			}
		})
		if all, err := f.BucketFeedStatus(bucket); err != nil || all[0].Rules != nil {
			f.Errorf("the roster gets %+v, %v", all, err)
		}
	})
}

// uncertain applies each Advance and reports a timeout.
type uncertain struct{ *fixture }

func (u uncertain) Advance(ctx context.Context, a metadata.Advance) error {
	_ = u.fixture.Advance(ctx, a)
	return metadata.ErrUnavailable
}

func TestALostResponseCountsNothingTwice(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.leads.Store(false)
		f.pass(2 * time.Second)
		f.worker.Registry = uncertain{f}
		f.leads.Store(true)
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.receive(failKeys("bad", ErrRejected))
		f.put("bad")
		for range 10 {
			f.pass(time.Minute)
			f.put("good")
		}
		f.pass(time.Minute)
		f.wantDrained()
		if s := f.status(bucket, hook); s.Lost != 1 || len(f.got) != 10 {
			f.Errorf("%d lost and %d delivered", s.Lost, len(f.got))
		}
	})
}

func TestTheFeedOfADeletedBucketIsDeliveredAndRemoved(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerNotification, hook)
		f.down()
		f.put("k")
		f.must(f.DeleteObject(f.Context(), bucket, "k"))
		f.must(f.DeleteBucket(f.Context(), bucket))
		f.pass(5 * time.Second)
		f.receive(nil)
		f.pass(time.Minute)
		f.wantInOrder(2)
		if left, err := f.Consumers(); len(left) > 0 || err != nil {
			f.Errorf("consumers: %v, %v", left, err)
		}
	})
}
