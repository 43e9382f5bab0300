package feed

import (
	"context"
	"maps"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

func (f *fixture) wantReplicated() {
	f.Helper()
	if !maps.Equal(f.source, f.replica) {
		f.Fatalf("the replica differs: it has %d of %d keys", len(f.replica), len(f.source))
	}
	f.wantDrained()
}

func TestReplicationConvergesUnderFaults(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.put(numbered("old", 250)...)
		f.receive(flaky)
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		for round := range 20 {
			f.put(numbered("k", 30-round)...)
			if f.pass(700 * time.Millisecond); round%6 == 5 {
				f.changeLeader()
			}
		}
		f.pass(15 * time.Minute)
		f.wantReplicated()
	})
}

func TestFailingKeysAreSetAsideAndSurviveTheLeader(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.pass(2 * time.Second)
		f.receive(failKeys("bad", ErrRejected))
		began := time.Now()
		f.put(numbered("bad", metadata.MaxAdvanceKeys+50)...)
		f.put("good")
		f.pass(5 * time.Second)
		s := f.status(bucket, hook)
		if s.BacklogEntries > 0 || s.Failed != metadata.MaxAdvanceKeys+50 || !s.Oldest.Equal(began) || f.replica["good"] != 1 {
			f.Fatalf("status: %+v", s)
		}
		f.put("bad0000")
		f.pass(2 * time.Second)
		f.changeLeader()
		f.receive(nil)
		f.pass(5 * time.Second)
		f.wantReplicated()
	})
}

func TestALongTransferReleasesTheCursor(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.pass(2 * time.Second)
		f.receive(func(ctx context.Context, _, key string) error {
			if key == "large" {
				_ = tick.Sleep(ctx, time.Minute)
			}
			return ctx.Err()
		})
		f.put("large", "small")
		f.pass(20 * time.Second)
		overwritten := time.Now()
		f.put("large")
		f.pass(5 * time.Second)
		if s := f.status(bucket, hook); s.BacklogEntries > 0 || s.Retries != 1 || s.Failed > 0 {
			f.Fatalf("during the transfer: %+v", s)
		}
		f.pass(time.Minute)
		if s := f.status(bucket, hook); !s.Oldest.Equal(overwritten) {
			f.Fatalf("the lag should start at the overwrite: %+v", s)
		}
		f.pass(time.Minute)
		f.wantReplicated()
	})
}

func TestOverflowFallsBackToAScan(t *testing.T) {
	test(t, Limits{Bucket: 4 << 10, Total: 1 << 30}, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.pass(2 * time.Second)
		f.leads.Store(false) // so that the changes are trimmed before they are read
		f.pass(2 * time.Second)
		f.down()
		f.put(numbered("k", 600)...)
		f.leads.Store(true)
		f.pass(3 * time.Second)
		if s := f.status(bucket, hook); s.FeedBytes > 4<<10 || !s.Scan.CatchUp || s.Oldest.IsZero() {
			f.Fatalf("after the overflow: %+v", s)
		}
		f.changeLeader()
		f.receive(nil)
		f.pass(time.Minute)
		f.wantReplicated()
	})
}

func TestThePeriodicScanRepairsTheDestination(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.put("k")
		f.pass(5 * time.Second)
		f.locked(func() { clear(f.replica) })
		f.changeLeader()
		if f.pass(59 * time.Minute); f.compares != 1 {
			f.Fatalf("%d scans before the interval has passed", f.compares)
		}
		f.pass(2 * time.Minute)
		f.wantReplicated()
	})
}

func TestPausedConsumersDeliverNothing(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.subscribe(bucket, metadata.ConsumerNotification, "events")
		f.pass(2 * time.Second)
		f.must(f.PauseFeeds(f.Context()))
		f.put("k")
		if f.pass(61 * time.Minute); f.attempts > 0 || f.compares > 1 {
			f.Fatalf("%d attempts and %d scans", f.attempts, f.compares)
		}
		f.must(f.ResumeFeed(f.Context(), ""))
		f.pass(3 * time.Second)
		f.wantReplicated()
		f.wantInOrder(1)
	})
}

func TestReplicationWaitsForABucketRestore(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		const versioned = "versioned"
		f.must(f.CreateBucket(f.Context(), metadata.Bucket{Name: versioned, Versioning: metadata.VersioningEnabled}))
		f.must(f.tryPut(versioned, "k"))
		f.leads.Store(false)
		f.pass(2 * time.Second)
		f.subscribe(versioned, metadata.ConsumerReplication, hook)
		_, err := f.BeginRestore(f.Context(), metadata.RestoreRequest{Bucket: versioned, To: time.Now().Add(-time.Second)})
		f.must(err)
		f.leads.Store(true)
		if f.pass(time.Minute); f.attempts+f.compares > 0 {
			f.Fatal("a bucket was replicated during its restore")
		}
		_, err = f.AbortRestore(f.Context(), versioned)
		f.must(err)
		if f.pass(2 * time.Second); f.replica["k"] != 1 {
			f.Fatal("replication did not continue")
		}
	})
}

func TestSkippedKeysDoNotEndTheBackOff(t *testing.T) {
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.pass(2 * time.Second)
		var failures atomic.Int64
		f.receive(func(_ context.Context, _, key string) error {
			if key == "unwanted" {
				return ErrSkipped
			}
			failures.Add(1)
			time.Sleep(time.Millisecond) // a call that takes no time could free its slot while others are still being started
			return errDown
		})
		f.put(numbered("k", 200)...)
		f.pass(5 * time.Second)
		early := failures.Swap(0)
		for range 60 {
			f.put("unwanted")
			f.pass(5 * time.Second)
		}
		if early == 0 || early > maxBurst || failures.Load() > maxEarlyProbes {
			f.Errorf("%d requests to a dead destination, and %d more during the back-off", early, failures.Load())
		}
	})
}

func TestKeysThatCanNeverBeCopiedDoNotStopTheOthers(t *testing.T) {
	const bad = maxWindow + maxRetries + 500
	test(t, largeLimits, func(f *fixture) {
		f.subscribe(bucket, metadata.ConsumerReplication, hook)
		f.pass(2 * time.Second)
		f.receive(failKeys("bad", ErrRejected))
		f.put(numbered("bad", bad)...)
		f.put("good")
		f.pass(time.Minute)
		if s := f.status(bucket, hook); s.BacklogEntries > 0 || s.Failed != bad || f.replica["good"] != 1 || f.worker.loaded.Load() > maxRetries {
			f.Fatalf("%d changes in memory; status: %+v", f.worker.loaded.Load(), s)
		}
		oldest := f.status(bucket, hook).Oldest
		f.put(numbered("bad", 300)...) // most of their rows are not in memory
		f.pass(3 * time.Second)
		rows, err := f.Retries(f.status(bucket, hook).ConsumerID, "", 300)
		f.must(err)
		for _, r := range rows {
			if !r.Since.Equal(oldest) {
				f.Fatalf("another change has reset the age of %+v", r)
			}
		}
		f.receive(nil)
		f.pass(2 * time.Minute)
		f.wantReplicated()
	})
}

func TestOnlyAClientsDeleteCountsAsOne(t *testing.T) {
	entry := func(seq uint64, kind metadata.ChangeType, cause metadata.Cause, id metadata.VersionID) Changes {
		return changesOf(&metadata.FeedEntry{Seq: seq, Type: kind, VersionID: id, Origin: metadata.Origin{Cause: cause}})
	}
	const fifth = "00000000000000050123456789abcdef"
	put, deleted := entry(1, metadata.ChangePut, metadata.CauseRequest, "a"), entry(2, metadata.ChangeMarker, metadata.CauseRequest, "b")
	for _, tc := range []struct{ got, want Changes }{
		{put.and(deleted), Changes{Written: 1, Deleted: 2, Versions: []metadata.VersionID{"a", "b"}}},
		{put.and(entry(3, metadata.ChangeMarker, metadata.CauseLifecycle, "c")), Changes{Written: 1, Versions: []metadata.VersionID{"a", "c"}}},
		{entry(3, metadata.ChangeDelete, metadata.CauseLifecycle, ""), Changes{}},
		{entry(3, metadata.ChangeTagsPut, metadata.CauseRequest, ""), Changes{}},
		{entry(9, metadata.ChangeDelete, metadata.CauseRequest, fifth), Changes{Deleted: 6, Versions: []metadata.VersionID{fifth}}},
		{deleted.and(Changes{}), Changes{Deleted: 2}}, // a scan may have found any version
	} {
		if !reflect.DeepEqual(tc.got, tc.want) {
			t.Errorf("got %+v, want %+v", tc.got, tc.want)
		}
	}
}
