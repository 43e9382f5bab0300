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
		if _, known := final[id]; !known && tier.Includes(declared) {
			final[id] = result{Outcome: deferred}
		}
	}
	// due reports whether a test must run in this tier. The tier of a subtest is not known, but the last includes all.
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
	fmt.Fprintf(out, "subtests: %d passed, %d failed, %d skipped\n", subtests[passed], subtests[failed], subtests[skipped])
	fmt.Fprintf(out, "tests: %d passed, %d failed, %d skipped\n", topLevel[passed], topLevel[failed], topLevel[skipped])
	if failures := topLevel[failed] + subtests[failed]; missing > 0 || failures > 0 {
		return fmt.Errorf("the %s tier has not passed: %d tests and subtests failed, and %d did not run", tier, failures, missing)
	}
	return nil
}

// merge keeps one result for each test. A failure counts even if the test passed elsewhere.
func merge(results []result) map[testID]result {
	weight := map[outcome]int{deferred: 1, skipped: 2, passed: 3, failed: 4}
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
