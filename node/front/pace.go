package front

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/partstore/partstore/node/shares"
)

const (
	// leastSpeed is how many bytes a second a client sends or takes that need not fear
	// for its connection while others wait for what it holds.
	leastSpeed = 16 << 10
	// slowAfter is by how much a client is late, against leastSpeed, before it is slow.
	slowAfter = 5 * time.Second
	// paceStep is how often it is looked how much a client took of an answer.
	paceStep = time.Second
)

// ErrCutOff is what a request hears whose client was cut off.
var ErrCutOff = fmt.Errorf("%w, and the client is slow", shares.ErrBusy)

// pace measures a client while the node waits for it.
type pace struct {
	mu    sync.Mutex
	began time.Time     // when the node began to wait; zero: it does not
	since time.Time     // when it last looked what came of that
	late  time.Duration // how much longer the client took than by leastSpeed, lately
	total time.Duration // of all waits that have ended
	bytes int64         // sent and taken so far
}

// begin notes that the node waits for the client.
func (p *pace) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Now()
	p.since = p.began
}

// look notes how many bytes the client sent or took since the last look.
func (p *pace) look(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.late = max(0, p.late+now.Sub(p.since)-time.Duration(n)*time.Second/leastSpeed)
	p.since = now
	p.bytes += int64(n)
}

// end is the last look.
func (p *pace) end(n int) {
	p.look(n)
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.began.IsZero() {
		p.total += time.Since(p.began)
	}
	p.began = time.Time{}
}

// waited is how long the node has waited for the client so far.
func (p *pace) waited() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.began.IsZero() {
		return p.total
	}
	return p.total + time.Since(p.began)
}

func (p *pace) slow() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.began.IsZero() && p.late+time.Since(p.since) >= slowAfter
}

// waits reports whether the node has waited for so long.
func (p *pace) waits(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.began.IsZero() && time.Since(p.began) >= d
}

type connKey struct{}

// ConnContext is for the server of a dialect: requests find their connection by it.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if c, ok := c.(interface{ framed() *framedConn }); ok {
		ctx = context.WithValue(ctx, framedKey{}, c.framed())
		return context.WithValue(ctx, connKey{}, c.framed().paced)
	}
	return ctx
}

// WaitsForClient reports whether a request, by its context, has waited for its client for
// so long: for more of a body, or until it takes more of an answer.
func WaitsForClient(ctx context.Context, d time.Duration) bool {
	c, ok := ctx.Value(connKey{}).(*conn)
	return ok && (c.pace.waits(d) || c.stream.waits(0))
}

// WaitedForClient returns how long the node has waited for the client on the connection of a
// request, in total since the connection was opened.
func WaitedForClient(ctx context.Context) time.Duration {
	if c, ok := ctx.Value(connKey{}).(*conn); ok {
		return c.pace.waited() + c.stream.waited()
	}
	return 0
}

// ClientBytes returns how many bytes the client on the connection of a request has sent in bodies or
// received, in total since the connection was opened.
func ClientBytes(ctx context.Context) int64 {
	c, ok := ctx.Value(connKey{}).(*conn)
	if !ok {
		return 0
	}
	c.pace.mu.Lock()
	defer c.pace.mu.Unlock()
	return c.pace.bytes
}

// lineOf is the connection of a request, by its context, as the clients have it that share
// what the node has; nil if there is none.
func lineOf(ctx context.Context, client shares.Client, log *slog.Logger) shares.Line {
	if c, ok := ctx.Value(connKey{}).(*conn); ok {
		return line{c, client, log}
	}
	return nil
}

type line struct {
	*conn
	client shares.Client
	log    *slog.Logger
}

func (l line) Slow() bool { return l.pace.slow() }

func (l line) Cut() {
	l.log.Warn("disconnected a slow client because other requests need its memory", "client", l.client.Address, "user", l.client.User)
	l.cutOff()
}
