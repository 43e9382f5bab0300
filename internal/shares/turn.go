package shares

import (
	"context"
	"runtime"
	"time"
)

// turnPatience limits the wait for a turn, whose holders may be waiting for a leader instead of computing.
const turnPatience = 5 * time.Second

func newTurns() *Pool { return newPool(int64(max(8, 4*runtime.GOMAXPROCS(0)))) }

// AwaitTurn limits how many requests compute a large response at once. The scheduler shares the processors among goroutines,
// so hundreds of them would delay every step of every other request. Release the lease when the response is built.
// A request that gets no turn in time proceeds without one.
func (p *Pool) AwaitTurn(ctx context.Context) *Lease {
	turn := p.turns.Lease(WithoutLine(ctx))
	_ = turn.Wait(ctx, 1, turnPatience) // a turn affects only speed
	return turn
}
