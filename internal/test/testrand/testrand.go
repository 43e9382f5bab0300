// Package testrand provides random generators and time budgets for tests. It logs each seed. To
// repeat a run, pass the seed with -seed, or set TEST_SEED for several packages.
package testrand

import (
	"flag"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

var seed = flag.Uint64("seed", 0, "seed of randomized tests; 0 takes TEST_SEED, and if that is 0 or not set picks one")

var goOn = flag.Duration("for", 0, "time that an exploration at random takes, if it has done its least by then")

// New returns a generator and logs how to get the same one again.
func New(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(Seed(t), 0))
}

// Seed returns the seed itself, for tests that make generators of their own.
func Seed(t testing.TB) uint64 {
	t.Helper()
	s := *seed
	if env := os.Getenv("TEST_SEED"); s == 0 && env != "" {
		var err error
		if s, err = strconv.ParseUint(env, 10, 64); err != nil {
			t.Fatal("TEST_SEED:", err)
		}
	}
	if s == 0 {
		s = rand.Uint64()
	}
	t.Logf("repeat with -seed=%d", s)
	return s
}

// More returns what tells an exploration that has done its least whether to go
// on: as long as -for says, counted from here, and nothing has failed.
func More(t testing.TB) func() bool {
	end := time.Now().Add(*goOn)
	return func() bool { return !t.Failed() && time.Now().Before(end) }
}
