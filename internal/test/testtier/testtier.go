// Package testtier declares when a test runs. Each test has one of four tiers:
//
//   - A quick test needs only Go and runs in "go test ./...". It declares nothing.
//   - A gate test runs in CI. Its first statement is testtier.Gate(t).
//   - A slow test runs in "make slow", before each release. Its first statement is testtier.Slow(t).
//   - A soak test runs in "make soak". Its first statement is testtier.Soak(t).
//
// A subtest can declare a later tier than its parent.
//
// TEST_TIER selects the last tier that runs. Without it, the quick tests run, or any test that the flag -run selects.
// tests/tally reads the same declarations from the source, to find tests that should have run and did not.
package testtier

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
)

// Tier is one of "quick", "gate", "slow" and "soak".
type Tier string

// The tiers.
const (
	QuickTier Tier = "quick"
	GateTier  Tier = "gate"
	SlowTier  Tier = "slow"
	SoakTier  Tier = "soak"
)

const (
	// SkipPrefix begins the message of a test that is skipped because its tier is not selected.
	SkipPrefix = "tier: "
	// SoakSkipPrefix begins that message for a soak test.
	SoakSkipPrefix = SkipPrefix + "this is a soak test"
)

func (t Tier) rank() int { return slices.Index([]Tier{QuickTier, GateTier, SlowTier, SoakTier}, t) }

// Includes reports whether a run of tier t runs the tests of another tier.
func (t Tier) Includes(other Tier) bool { return other.rank() <= t.rank() }

// Parse returns the tier that has a name.
func Parse(name string) (Tier, error) {
	if Tier(name).rank() < 0 {
		return "", fmt.Errorf("unknown tier %q: use quick, gate, slow or soak", name)
	}
	return Tier(name), nil
}

// Gate declares a test that takes several seconds, starts real processes, or needs root, Git history or other programs.
func Gate(t testing.TB) {
	t.Helper()
	require(t, GateTier)
}

// Slow declares a test that is too slow for CI.
func Slow(t testing.TB) {
	t.Helper()
	require(t, SlowTier)
}

// Soak declares a test that is too expensive for a release run, such as one more shape of a case that is already covered.
func Soak(t testing.TB) {
	t.Helper()
	require(t, SoakTier)
}

// Full reports whether the slow tests run. A test of an earlier tier can then do more work.
func Full() bool { return selected().Includes(SlowTier) }

// ExitIfQuick is for the TestMain of a package without quick tests. In a quick run, it lets the tests skip themselves
// and exits, so that TestMain prepares nothing.
func ExitIfQuick(m *testing.M) {
	flag.Parse()
	if selected() == QuickTier {
		os.Exit(m.Run())
	}
}

func require(t testing.TB, tier Tier) {
	t.Helper()
	if !selected().Includes(tier) {
		t.Skipf("%sthis is a %s test; select it with -run or TEST_TIER=%[2]s", SkipPrefix, tier)
	}
}

func selected() Tier {
	if name := os.Getenv("TEST_TIER"); name != "" {
		tier, err := Parse(name)
		if err != nil {
			panic(fmt.Sprint("TEST_TIER: ", err))
		}
		return tier
	}
	for _, name := range []string{"test.run", "test.bench", "test.fuzz"} {
		if flag.Lookup(name).Value.String() != "" {
			return SoakTier
		}
	}
	return QuickTier
}
