package erasure

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
)

// pacedBody is a request body that pauses before each read.
type pacedBody struct {
	left  int
	pause time.Duration
	last  time.Time
	gap   time.Duration // the longest time without a read
}

func (b *pacedBody) Read(p []byte) (int, error) {
	b.gap = max(b.gap, time.Since(b.last))
	time.Sleep(b.pause)
	n := min(len(p), b.left)
	if b.left, b.last = b.left-n, time.Now(); b.left == 0 {
		return n, io.EOF
	}
	return n, nil
}

// discardWriter discards blocks, and sleeps for its value for each one.
type discardWriter time.Duration

func (w discardWriter) WriteBlock([]byte) error { time.Sleep(time.Duration(w)); return nil }
func (discardWriter) Commit() error             { return nil }
func (discardWriter) Abort()                    {}

func writeReserved(t *testing.T, e *Engine, s layout.Scheme, body *pacedBody, drive discardWriter) {
	body.last = time.Now()
	enc := e.NewEncoder(body).Hash(func() digest.Hash { return digest.Known(func() digest.Sums { return digest.Sums{} }) })
	defer enc.Close()
	release, err := enc.Reserve(t.Context(), s, int64(body.left), Origin{})
	if err != nil {
		t.Error(err)
		return
	}
	defer release()
	p, err := enc.Write(t.Context(), Sink{Scheme: s, Create: func(context.Context, int) (ShardWriter, error) { return drive, nil }})
	if err == nil {
		_, err = p.Commit()
	}
	if err != nil {
		t.Error(err)
	}
}

func TestSlowSendersHoldAStripeAndNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const senders = 40
		memory := shares.New(64 << 20)
		e := newEngine(t, Config{Memory: memory})
		var all sync.WaitGroup
		for range senders {
			all.Go(func() { writeReserved(t, e, mustParse(t, "4+2"), &pacedBody{left: 1 << 20, pause: time.Minute}, 0) })
		}
		time.Sleep(150 * time.Second)
		if held := memory.Total() - memory.Free(); held != senders*352<<10 || e.turns.Free() != e.turns.Total() {
			t.Errorf("each sender holds %d KiB, and %d bytes of turns are taken", held/senders>>10, e.turns.Total()-e.turns.Free())
		}
		if all.Wait(); memory.Free() != memory.Total() {
			t.Errorf("%d bytes are not returned", memory.Total()-memory.Free())
		}
	})
}

// Turns limit how many uploads run at the same time (see turn.go). Here there are four times as many uploads as
// turns, and each takes longer than a client's timeout. The uploads must alternate, so that no client is stalled
// for that long.
func TestLongUploadsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEngine(t, Config{Hedge: time.Hour})
		e.turns = shares.New(4 * minTurn)
		var all sync.WaitGroup
		for range 12 {
			all.Go(func() {
				body := &pacedBody{left: 700 * layout.BlockSize}
				if writeReserved(t, e, mustParse(t, "1+1"), body, discardWriter(100*time.Millisecond)); body.gap > 2*roundTime {
					t.Errorf("a client could send nothing for %s", body.gap)
				}
			})
		}
		time.Sleep(time.Second)
		if got := e.TurnStats().Waiting; got != 9 {
			t.Errorf("%d of 12 uploads wait for 3 turns", got)
		}
		all.Wait()
	})
}

func TestADisconnectIsNotBlamedOnADrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		m := newMemory()
		m.onWrite = func(ctx context.Context, _, block int) error {
			if block < 1 {
				return nil
			}
			return frozen(ctx)
		}
		_, err := newEngine(t, Config{}).NewEncoder(&pacedBody{left: 1 << 20, pause: 600 * time.Millisecond}).Write(ctx, Sink{
			Scheme: mustParse(t, "1+1"), Create: m.create, Report: func(i int, err error) { t.Errorf("chunk %d is blamed: %v", i, err) },
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Write = %v", err)
		}
	})
}

func TestManyWritesToSlowDrivesHoldAStripeEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := shares.New(1 << 30)
		e := newEngine(t, Config{Memory: memory})
		e.turns = shares.New(1 << 30)
		var all sync.WaitGroup
		for range 2 * manyWrites {
			all.Go(func() {
				writeReserved(t, e, mustParse(t, "1+1"), &pacedBody{left: 1 << 20, pause: time.Millisecond}, discardWriter(time.Second))
			})
		}
		time.Sleep(4500 * time.Millisecond)
		if each := (memory.Total() - memory.Free()) / (2 * manyWrites); each != layout.BlockSize+2*idleChunk {
			t.Errorf("each write holds %d KiB", each>>10)
		}
		all.Wait()
	})
}
