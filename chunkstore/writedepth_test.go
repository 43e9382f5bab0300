package chunkstore

import (
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testbubble"
	"github.com/partstore/partstore/internal/vfs"
)

func TestTheWriteDepthFollowsTheDrive(t *testing.T) {
	testbubble.Run(t, func(t *testing.T) {
		var q writeDepth
		for _, phase := range []struct {
			takes time.Duration
			want  int
		}{{time.Millisecond, maxDepth}, {vfs.LongCall, minDepth}, {20 * time.Millisecond, maxDepth}} {
			var writers sync.WaitGroup
			for range 1000 {
				writers.Go(func() {
					defer q.leave(q.enter())
					time.Sleep(phase.takes)
				})
			}
			time.Sleep(10*phase.takes + phase.takes/2)
			q.mu.Lock()
			if q.running != phase.want {
				t.Errorf("%d writes of %s run at once, want %d", q.running, phase.takes, phase.want)
			}
			q.mu.Unlock()
			writers.Wait()
		}
	})
}
