// Package frugal tests that a parser of client input allocates memory in proportion to the size of
// the input, whatever its content.
package frugal

import (
	"runtime"
	"testing"
)

// Base is what may be allocated besides for every input.
const Base = 64 << 10

// Check holds what reading an input may allocate in all: 8 times its size, and
// so much besides.
func Check(t *testing.T, input, besides int, read func()) {
	t.Helper()
	limit := 8*uint64(input) + uint64(besides)
	var got uint64
	for range 5 { // others in the process allocate too
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		read()
		runtime.ReadMemStats(&after)
		if got = after.TotalAlloc - before.TotalAlloc; got <= limit {
			return
		}
	}
	t.Errorf("%d bytes allocated for an input of %d", got, input)
}
