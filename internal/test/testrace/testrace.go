// Package testrace lets a test save work under the race detector, which makes it about ten times slower.
package testrace

import "testing"

// SkipPrefix begins the message of Skip.
const SkipPrefix = "race: "

// Skip skips a test under the race detector. The test must still pass without it.
func Skip(t testing.TB, reason string) {
	t.Helper()
	if Enabled {
		t.Skip(SkipPrefix + reason)
	}
}
