package main

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Go's runtime keeps for minutes what a busy time took, and buffers in pools for as long, for the
// next one may begin at once. Where others want the memory, it does not.

// restInterval is how often it is looked whether a busy time is over, and busyBytes what the
// process allocates in that time while there is one. An idle node allocates a tenth of it.
const (
	restInterval = 10 * time.Second
	busyBytes    = 16 << 20
)

// busyTime finds out when one is over.
type busyTime struct {
	allocated uint64 // by the process, when it last looked
	busy      bool
}

func (b *busyTime) over(allocated uint64) bool {
	was := b.busy
	b.busy = allocated-b.allocated >= busyBytes
	b.allocated = allocated
	return was && !b.busy
}

// giveBackMemory returns memory to the system after each busy time, until ctx ends.
func giveBackMemory(ctx context.Context, emptyCaches func()) {
	tick := time.NewTicker(restInterval)
	defer tick.Stop()
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	for b := (busyTime{}); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		metrics.Read(sample)
		if b.over(sample[0].Value.Uint64()) {
			emptyCaches()
			debug.FreeOSMemory() // what is in pools outlives one collection
			debug.FreeOSMemory()
			trimMalloc()
		}
	}
}
