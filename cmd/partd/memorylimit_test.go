package main

import (
	"math"
	"runtime/debug"
	"testing"
)

func TestTheRuntimeLimitFollowsMemoryUnlessItIsSet(t *testing.T) {
	const before = 1 << 40
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(before))
	for _, tc := range []struct {
		variable     string
		memory, want int64
	}{
		{"", 256 << 20, 192 << 20}, {"GOMEMLIMIT=", 512 << 20, 384 << 20}, {"GOGC=50", 8 << 30, 7 << 30},
		{"", math.MaxInt64, before}, {"GOMEMLIMIT=1TiB", 512 << 20, before}, {"GOMEMLIMIT=off", 512 << 20, before},
	} {
		limitMemory(tc.memory, []string{tc.variable})
		if got := debug.SetMemoryLimit(before); got != tc.want {
			t.Errorf("%+v: the limit is %d", tc, got)
		}
	}
}
