package inflight

import (
	"context"
	"sync"
)

// A Credit replaces the bandwidth limit for a transfer that runs on behalf of another node. That node has the limit,
// and grants bytes from it. A Credit is safe for one transfer and any number of observers.
type Credit struct {
	raised, spent chan struct{}

	mu                       sync.Mutex
	granted, moved, expected int64
	waiting                  int64 // bytes that Spend holds back
}

// NewCredit returns a Credit of no bytes.
func NewCredit() *Credit {
	return &Credit{raised: make(chan struct{}, 1), spent: make(chan struct{}, 1)}
}

type creditKey struct{}

// With returns the context for the transfer.
func (c *Credit) With(ctx context.Context) context.Context {
	return context.WithValue(ctx, creditKey{}, c)
}

// CreditOf returns the Credit of a transfer, or nil.
func CreditOf(ctx context.Context) *Credit {
	c, _ := ctx.Value(creditKey{}).(*Credit)
	return c
}

// Grant sets how many bytes the transfer may have moved in total.
func (c *Credit) Grant(total int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.granted = total
	signal(c.raised)
}

// Expect announces the size of the next body, so that no more than that is asked for.
func (c *Credit) Expect(size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expected = c.moved + size
}

// Portion shortens a buffer to the bytes that are granted, but leaves at least one.
func (c *Credit) Portion(b []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return b[:min(int64(len(b)), max(c.granted-c.moved, 1))]
}

// Spend waits until n more bytes are granted, or ctx ends.
func (c *Credit) Spend(ctx context.Context, n int) {
	for n > 0 && !c.try(int64(n)) {
		signal(c.spent)
		select {
		case <-ctx.Done():
			return
		case <-c.raised:
		}
	}
}

func (c *Credit) try(n int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.moved+n > c.granted {
		c.waiting = n
		return false
	}
	c.moved += n
	c.waiting = 0
	return true
}

// Spent signals that the transfer may be waiting for a grant.
func (c *Credit) Spent() <-chan struct{} { return c.spent }

// unknownBody is how much is asked for at a time for a body of unknown size.
const unknownBody = 256 << 10

// State returns the bytes moved so far. If the transfer waits for a grant, wanted is how many more bytes it can use.
func (c *Credit) State() (moved, wanted int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.waiting == 0 || c.moved+c.waiting <= c.granted:
		return c.moved, 0
	case c.expected > c.granted:
		return c.moved, c.expected - c.granted
	}
	return c.moved, unknownBody
}
