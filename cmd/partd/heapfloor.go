package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// By default, Go collects garbage whenever the heap has doubled. A node that serves small requests
// has a live heap of a few MiB, so it would collect about a hundred times per second.
const (
	// The garbage collector should not run before the heap can hold the allocations of one floorInterval, up to
	// heapFloor. A lightly loaded node keeps a small heap, because touching new pages would cost more than its few
	// collections.
	heapFloor     = 32 << 20
	floorInterval = 400 * time.Millisecond

	// The runtime's own minimum heap is runtimeFloor at defaultGCPercent, and scales with the percentage.
	runtimeFloor     = 4 << 20
	defaultGCPercent = 100
)

// A large heap consists mostly of buffers and the index of chunks. They have no pointers, so they cost a
// collection nothing, and are no reason to let the heap double.
const (
	minGrowth    = 96 << 20
	minGCPercent = 20
)

// largeHeapPercent returns the GOGC value that lets the heap grow by twice what a collection must scan.
func largeHeapPercent(live, scanned uint64) int {
	percent := int(100 * max(minGrowth, 2*scanned) / max(live, 1))
	return min(max(percent-percent%10, minGCPercent), defaultGCPercent)
}

// floorFor returns the floor for a process that has allocated so many bytes in so much time.
func floorFor(allocated uint64, elapsed time.Duration) uint64 {
	return uint64(min(float64(allocated)*float64(floorInterval)/float64(max(elapsed, 1)), heapFloor))
}

// gcPercent returns the GOGC value that starts the next collection at floor, or the default
// if that starts it later. The runtime's target is live + (live + roots) * GOGC / 100.
func gcPercent(floor, live, roots uint64) int {
	if live >= floor {
		return defaultGCPercent
	}
	percent := int(100 * (floor - live) / max(live+roots, runtimeFloor))
	return max(percent-percent%25, defaultGCPercent) // in steps, because each change stops the world
}

// keepHeapFloor adjusts GOGC after each collection until ctx ends, unless the operator has set it.
// GOMEMLIMIT needs no special case, because the runtime gives it priority over GOGC.
func keepHeapFloor(ctx context.Context, environ []string) {
	if hasVariable(environ, "GOGC") {
		return
	}
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}, {Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/scan/total:bytes"}}
	allocated, since := uint64(0), time.Now()
	collected := make(chan struct{}, 1)
	defer debug.SetGCPercent(defaultGCPercent)
	for current := defaultGCPercent; ; {
		// The cleanup of an unreachable object signals the next collection. A pointer is never
		// allocated together with other objects, which could keep it alive.
		runtime.AddCleanup(new(*byte), func(c chan struct{}) { c <- struct{}{} }, collected)
		select {
		case <-ctx.Done():
			return
		case <-collected:
		}
		metrics.Read(samples)
		floor := floorFor(samples[3].Value.Uint64()-allocated, time.Since(since))
		allocated, since = samples[3].Value.Uint64(), time.Now()
		live := samples[0].Value.Uint64()
		next := gcPercent(floor, live, samples[1].Value.Uint64()+samples[2].Value.Uint64())
		if live > minGrowth {
			next = largeHeapPercent(live, samples[4].Value.Uint64())
		}
		if next != current {
			debug.SetGCPercent(next)
			current = next
		}
	}
}
