// Partload generates load on a cluster and verifies every byte that it reads back.
//
// Payloads are generated from a seed, so they can be verified without being stored. Verification
// cannot be turned off. Wrong bytes, a lost part, a 404 for an existing object and a successful
// read of a missing one are findings, and any finding sets the exit status to 1.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
)

// memoryLimit makes the collector work harder before the process has 200 MiB.
const memoryLimit = 160 << 20

func main() {
	if os.Getenv("GOMEMLIMIT") == "" && os.Getenv("GOGC") == "" {
		debug.SetMemoryLimit(memoryLimit)
		debug.SetGCPercent(400) // the heap is small, and CPU time is what the harness must spare
	}
	// Neither a lost terminal nor a closed pipe may end the process before it has undone the faults that it
	// injected.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ending := []os.Signal{syscall.SIGTERM, syscall.SIGINT}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		ending = append(ending, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), ending...)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr, os.Getenv))
}
