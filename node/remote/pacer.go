package remote

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// burst is how much unused bandwidth a pacer saves up. It makes up for timers that fire late.
const burst = 50 * time.Millisecond

// pacer limits the bytes per second of all transfers of a client. A nil pacer has no limit.
type pacer struct {
	rate int64

	mu   sync.Mutex
	paid time.Time // when the bytes so far will have been within the rate
}

func newPacer(rate int64) *pacer {
	if rate == 0 {
		return nil
	}
	return &pacer{rate: rate}
}

// portion shortens a buffer, so that no transfer pauses long enough for the store to drop it.
func (p *pacer) portion(b []byte) []byte {
	if p == nil {
		return b
	}
	return b[:min(int64(len(b)), p.rate/16+1)]
}

// wait accounts for n bytes. It returns early if ctx ends.
func (p *pacer) wait(ctx context.Context, n int) {
	if p == nil || n == 0 {
		return
	}
	p.mu.Lock()
	if earliest := time.Now().Add(-burst); p.paid.Before(earliest) {
		p.paid = earliest
	}
	p.paid = p.paid.Add(time.Duration(n) * time.Second / time.Duration(p.rate))
	delay := time.Until(p.paid)
	p.mu.Unlock()
	if delay > 0 {
		_ = tick.Sleep(ctx, delay)
	}
}
