// Package testbubble runs tests in virtual time, safely under the race detector.
package testbubble

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/internal/test/testrace"
)

// bubbles counts the running bubbles that limit the process to one processor.
var bubbles struct {
	sync.Mutex
	running    int
	processors int // GOMAXPROCS before the first of them
}

// Run is synctest.Test, on one processor if the race detector is on.
//
// Go 1.26 runs all timers of a bubble in one race detector context (timer.unlockAndRun in the
// runtime). Goroutines that receive from expired timers on two processors use that context at the
// same time, which crashes the detector. See also https://go.dev/issue/78156. The detector still
// finds races on one processor, because it checks synchronization, not timing.
func Run(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if testrace.Enabled {
		bubbles.Lock()
		if bubbles.running++; bubbles.running == 1 {
			bubbles.processors = runtime.GOMAXPROCS(1)
		}
		bubbles.Unlock()
		defer func() {
			bubbles.Lock()
			defer bubbles.Unlock()
			if bubbles.running--; bubbles.running == 0 {
				runtime.GOMAXPROCS(bubbles.processors)
			}
		}()
	}
	synctest.Test(t, f)
}
