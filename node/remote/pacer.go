package remote

import (
	"context"
	"math"
	"time"

	"golang.org/x/time/rate"

	"github.com/partstore/partstore/internal/tick"
)

// burst is how much unused bandwidth a pacer saves up. It makes up for timers that fire late.
const burst = 50 * time.Millisecond

// pacer limits the bytes per second of all transfers of a client. A nil pacer has no limit.
type pacer struct{ limiter *rate.Limiter }

func newPacer(bandwidth int64) *pacer {
	if bandwidth == 0 {
		return nil
	}
	burstBytes := min(max(bandwidth/int64(time.Second/burst), 1), math.MaxInt32)
	return &pacer{rate.NewLimiter(rate.Limit(bandwidth), int(burstBytes))}
}

// portion shortens a buffer, so that no transfer pauses long enough for the store to drop it.
func (p *pacer) portion(b []byte) []byte {
	if p == nil {
		return b
	}
	return b[:min(len(b), p.limiter.Burst())]
}

// wait accounts for n bytes, at most one portion. It returns early if ctx ends. WaitN would not
// count the bytes if the deadline of ctx is near.
func (p *pacer) wait(ctx context.Context, n int) {
	if p != nil && n > 0 {
		_ = tick.Sleep(ctx, p.limiter.ReserveN(time.Now(), n).Delay())
	}
}
