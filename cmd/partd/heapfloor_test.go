package main

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func TestGCPercentOnlyRaisesSmallHeaps(t *testing.T) {
	for _, roots := range []uint64{0, 1 << 20, 100 << 20} {
		for live := uint64(0); live < 4*heapFloor; live += 100 << 10 {
			percent := uint64(gcPercent(heapFloor, live, roots))
			target := max(live+(live+roots)*percent/100, runtimeFloor*percent/100)
			if percent < defaultGCPercent || percent > defaultGCPercent && target > heapFloor || target < heapFloor*7/8 {
				t.Fatalf("live %d, roots %d: GOGC %d gives a target of %d bytes", live, roots, percent, target)
			}
		}
	}
}

func TestOnlyABusyNodeGetsAHeapFloor(t *testing.T) {
	for _, c := range []struct {
		elapsed time.Duration
		want    int
	}{{time.Second, defaultGCPercent}, {time.Millisecond, 700}, {0, 700}} {
		if got := gcPercent(floorFor(runtimeFloor, c.elapsed), runtimeFloor, 0); got != c.want {
			t.Errorf("one collection in %v: GOGC %d, want %d", c.elapsed, got, c.want)
		}
	}
}

var garbage []byte

// The collector's settings are global, so the test runs in a process of its own.
func TestHeapFloorFollowsTheLiveHeap(t *testing.T) {
	if os.Getenv("HEAP_FLOOR_TEST") == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "HEAP_FLOOR_TEST=1", "GOGC=", "GOMEMLIMIT=")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	keepHeapFloor(t.Context(), []string{"GOGC=50"}) // returns immediately

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go keepHeapFloor(ctx, os.Environ())
	await := func(metric string, ok func(uint64) bool) {
		t.Helper()
		sample := []metrics.Sample{{Name: metric}}
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			for range 256 {
				garbage = make([]byte, 32<<10)
			}
			runtime.GC()
			if metrics.Read(sample); ok(sample[0].Value.Uint64()) {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("%s stays at %d", metric, sample[0].Value.Uint64())
			}
		}
	}
	atFloor := func(goal uint64) bool { return goal > heapFloor*3/4 && goal <= heapFloor }
	await("/gc/heap/goal:bytes", atFloor)
	large := make([]byte, heapFloor)
	await("/gc/gogc:percent", func(percent uint64) bool { return percent == defaultGCPercent })
	runtime.KeepAlive(large)
	await("/gc/heap/goal:bytes", atFloor)
	debug.SetMemoryLimit(heapFloor / 2)
	await("/gc/heap/goal:bytes", func(goal uint64) bool { return goal < heapFloor/2 })
}

func TestAHeapOfBuffersDoesNotDouble(t *testing.T) {
	for _, c := range []struct {
		live, scanned uint64 // MiB
		want          int
	}{{192, 10, 50}, {1000, 10, 20}, {1000, 200, 40}, {1000, 900, 100}} {
		if got := largeHeapPercent(c.live<<20, c.scanned<<20); got != c.want {
			t.Errorf("%+v: GOGC is %d", c, got)
		}
	}
}
