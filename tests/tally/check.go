package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/test/testtier"
)

const (
	// maxListed limits the list of tests that did not run.
	maxListed = 30
	// slowestListed is the length of the list of the slowest tests.
	slowestListed = 10
)

// check compares results with the tests that exist, and prints the totals.
func check(out io.Writer, tier testtier.Tier, tests map[testID]testtier.Tier, results []result) error {
	final := merge(results)
	for id, declared := range tests {
		switch _, known := final[id]; {
		case known:
		case tier.Includes(declared):
			final[id] = result{Outcome: deferred}
		case declared == testtier.SoakTier:
			final[id] = result{Outcome: inSoak}
		}
	}
	// due reports whether a test must run in this tier. A deferred subtest may be of the slow tier.
	due := func(id testID) bool {
		declared, exists := tests[id.topLevel()] // the results of an earlier commit may name others
		if id.isSubtest() {
			declared = testtier.SlowTier
		}
		return exists && tier.Includes(declared)
	}

	if tier != testtier.QuickTier {
		printSlowest(out, results)
	}
	topLevel, subtests := map[outcome]int{}, map[outcome]int{}
	missing := 0
	for _, id := range slices.SortedFunc(maps.Keys(final), testID.compare) {
		r := final[id]
		switch {
		case r.Outcome == failed:
			fmt.Fprintf(out, "failed:  %s: %s\n", id, r.Reason)
		case r.Outcome == skipped && tier != testtier.QuickTier:
			fmt.Fprintf(out, "skipped: %s: %s\n", id, r.Reason)
		case r.Outcome == deferred && due(id):
			if missing++; missing <= maxListed {
				fmt.Fprintf(out, "not run: %s\n", id)
			}
		}
		if id.isSubtest() {
			subtests[r.Outcome]++
		} else {
			topLevel[r.Outcome]++
		}
	}
	if tier == testtier.SlowTier {
		printSoak(out, final)
	}
	printTotals(out, tier, "subtests", subtests)
	printTotals(out, tier, "tests", topLevel)
	if failures := topLevel[failed] + subtests[failed]; missing > 0 || failures > 0 {
		return fmt.Errorf("the %s tier has not passed: %d tests and subtests failed, and %d did not run", tier, failures, missing)
	}
	return nil
}

func printTotals(out io.Writer, tier testtier.Tier, what string, counts map[outcome]int) {
	fmt.Fprintf(out, "%s: %d passed, %d failed, %d skipped", what, counts[passed], counts[failed], counts[skipped])
	if tier == testtier.SlowTier {
		fmt.Fprintf(out, ", %d in the soak", counts[inSoak])
	}
	fmt.Fprintln(out)
}

// printSoak lists the tests that are left to the soak, wholly or in part.
func printSoak(out io.Writer, final map[testID]result) {
	counts := map[testID]int{}
	for id, r := range final {
		if r.Outcome == inSoak {
			counts[id.topLevel()]++
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(counts), testID.compare) {
		if final[id].Outcome == inSoak {
			fmt.Fprintf(out, "in the soak: %s\n", id)
		} else {
			fmt.Fprintf(out, "in the soak: %s: %d subtests\n", id, counts[id])
		}
	}
}

// merge keeps one result for each test. A failure counts even if the test passed elsewhere.
func merge(results []result) map[testID]result {
	weight := map[outcome]int{deferred: 1, inSoak: 2, skipped: 3, passed: 4, failed: 5}
	final := map[testID]result{}
	for _, r := range results {
		if weight[r.Outcome] > weight[final[r.id()].Outcome] {
			final[r.id()] = r
		}
	}
	return final
}

func printSlowest(out io.Writer, results []result) {
	sorted := slices.SortedFunc(slices.Values(results), func(a, b result) int { return cmp.Compare(b.Seconds, a.Seconds) })
	for _, r := range sorted[:min(slowestListed, len(sorted))] {
		fmt.Fprintf(out, "slowest: %6.1f s  %s\n", r.Seconds, r.id())
	}
}
