package partstoretest

import (
	"context"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// A gossip probe of a stopped node runs until its timeout, and memberlist cannot wait for it. A
// test's check for leaked goroutines would find it. So the goroutines of a cluster get a profiler
// label, by which Close recognizes them.

// probeWait is longer than any probe.
const probeWait = 10 * time.Second

// labeled calls f, and gives the label to all goroutines that descend from it.
func labeled(label string, f func() error) (err error) {
	pprof.Do(context.Background(), pprof.Labels("partstoretest", label), func(context.Context) { err = f() })
	return err
}

// waitForGossip returns when no goroutine with the label runs code of memberlist.
func waitForGossip(label string) {
	ctx, cancel := context.WithTimeout(context.Background(), probeWait)
	defer cancel()
	for gossips(label) {
		if tick.Sleep(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

func gossips(label string) bool {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder takes everything
	return slices.ContainsFunc(strings.Split(profile.String(), "\n\n"), func(stack string) bool {
		return strings.Contains(stack, `"`+label+`"`) && strings.Contains(stack, "hashicorp/memberlist")
	})
}
