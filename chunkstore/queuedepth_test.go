package chunkstore

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

func TestTheQueueDepthFollowsTheDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q queueDepth
		for _, phase := range []struct {
			takes time.Duration
			want  int
		}{{time.Millisecond, maxDepth}, {vfs.LongCall, minDepth}, {20 * time.Millisecond, maxDepth}} {
			var writers sync.WaitGroup
			for range 1000 {
				writers.Go(func() {
					q.enter(nil)
					defer q.leave(time.Now())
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

// pacedFile takes 50 ms for each piece, and records how many each write has.
type pacedFile struct {
	vfs.File
	end    int64
	pieces []int
}

func (f *pacedFile) WriteBuffers(buffers [][]byte, offset int64) error {
	if offset != f.end {
		return fmt.Errorf("write at %d, want %d", offset, f.end)
	}
	f.end += int64(len(buffers)) * pieceBytes
	f.pieces = append(f.pieces, len(buffers))
	time.Sleep(time.Duration(len(buffers)) * 50 * time.Millisecond)
	return nil
}

func TestALargeWriteIsSplitByTheRateOfTheDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &pacedFile{end: unitSize}
		err := new(lane).writeRun(&run{segment: &segment{writer: f}, unit: 1, buffers: slices.Repeat([][]byte{make([]byte, pieceBytes)}, 24)})
		if want := []int{17, 3, 3, 1}; err != nil || !slices.Equal(f.pieces, want) {
			t.Errorf("wrote %v pieces, %v; want %v", f.pieces, err, want)
		}
	})
}
