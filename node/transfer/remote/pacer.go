package remote

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/transfer/inflight"
)

// burst is how much unused bandwidth a pacer saves up. It makes up for timers that fire late.
const burst = 50 * time.Millisecond

// throttle slows down a body. It is a *pacer or an *inflight.Credit.
type throttle interface {
	Portion(b []byte) []byte
	Spend(ctx context.Context, n int)
}

// throttleFor returns the throttle of a body of r, or of its response.
func (c *Client) throttleFor(ctx context.Context, r Request, size int64) throttle {
	if r.Unpaced {
		return new(pacer)
	}
	if credit := inflight.CreditOf(ctx); credit != nil {
		credit.Expect(size)
		return credit
	}
	return c.pacer
}

// Replace makes c share one bandwidth limit with an earlier client of the same store. The limit of c then also applies
// to the transfers that old is still running. Call it before c is used.
func (c *Client) Replace(old *Client) {
	old.pacer.limiter.Store(c.pacer.limiter.Load())
	c.pacer = old.pacer
}

// Burst returns how many bytes the bandwidth limit lets pass at once, or 0 if there is no limit.
func (c *Client) Burst() int64 {
	if l := c.pacer.limiter.Load(); l != nil {
		return int64(l.Burst())
	}
	return 0
}

// Reserve counts n bytes that another node will move against the bandwidth limit, and returns how long they must wait.
// n must not exceed Burst.
func (c *Client) Reserve(n int) time.Duration { return c.pacer.reserve(n) }

// pacer limits the bytes per second of all transfers of a client. The zero value has no limit.
type pacer struct{ limiter atomic.Pointer[rate.Limiter] }

func newPacer(bandwidth int64) *pacer {
	p := new(pacer)
	if bandwidth > 0 {
		burstBytes := min(max(bandwidth/int64(time.Second/burst), 1), math.MaxInt32)
		p.limiter.Store(rate.NewLimiter(rate.Limit(bandwidth), int(burstBytes)))
	}
	return p
}

// Portion shortens a buffer, so that no transfer pauses long enough for the store to drop it.
func (p *pacer) Portion(b []byte) []byte {
	if l := p.limiter.Load(); l != nil {
		return b[:min(len(b), l.Burst())]
	}
	return b
}

// Spend accounts for n bytes, at most one portion. It returns early if ctx ends. WaitN would not
// count the bytes if the deadline of ctx is near.
func (p *pacer) Spend(ctx context.Context, n int) {
	if delay := p.reserve(n); delay > 0 {
		_ = tick.Sleep(ctx, delay)
	}
}

func (p *pacer) reserve(n int) time.Duration {
	l := p.limiter.Load()
	if l == nil || n == 0 {
		return 0
	}
	return l.ReserveN(time.Now(), min(n, l.Burst())).Delay() // the limit may just have been lowered
}
