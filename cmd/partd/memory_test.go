package main

import "testing"

func TestWhenMemoryIsGivenBack(t *testing.T) {
	const idle, light = idleBytes * 2 / 5, busyBytes / 2
	var a allocations
	allocated := uint64(0)
	for i, step := range []struct {
		bytes uint64
		due   bool
	}{
		{idle, false}, {busyBytes, false}, {10 * busyBytes, false}, {idle, true},
		{idle, false}, {idle, false}, {idle, true},
		{busyBytes, false}, {light, true}, {light, false}, {light, false}, {0, true}, {0, false},
	} {
		allocated += step.bytes
		if due := a.due(allocated); due != step.due {
			t.Errorf("look %d, after %d bytes: due %t, want %t", i+1, step.bytes, due, step.due)
		}
	}
}
