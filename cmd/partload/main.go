// Partload puts load on a cluster and verifies every byte that comes back.
//
// All content is made from a seed, so nothing sent has to be remembered to be
// checked. Load without verification proves little, so there is no switch to
// turn it off: a wrong byte, a part that is gone, a 404 for something that
// exists or an answer for something that does not is a finding, and any finding
// makes the exit status 1.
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
	// Neither a lost terminal nor a closed pipe may end the process before it has mended its faults.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ending := []os.Signal{syscall.SIGTERM, syscall.SIGINT}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		ending = append(ending, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), ending...)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr, os.Getenv))
}
