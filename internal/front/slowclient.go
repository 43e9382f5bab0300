package front

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/shares"
)

const (
	// minSpeed is the expected minimum speed of a client, in bytes per second. A slower client may be disconnected
	// if other requests are waiting for its memory.
	minSpeed = 16 << 10
	// A client counts as slow once its transfers have taken slowAfter longer than they would have at minSpeed.
	slowAfter = 5 * time.Second
	// paceStep is how often a blocked write samples the client's progress.
	paceStep = time.Second
)

// ErrCutOff is the error of a read or write after the node has disconnected a slow client.
var ErrCutOff = fmt.Errorf("%w, and the client is slow", shares.ErrBusy)

// pace measures the speed of a client. It counts only the time during which the node is waiting for the client to
// send or receive.
type pace struct {
	mu    sync.Mutex
	began time.Time // start of the current wait; zero if the node is not waiting
	since time.Time // time of the last sample, or the start of the current wait if that is later
	// late is how much longer the transfers have taken than they would have at minSpeed. Transfers that are faster
	// than minSpeed reduce it, but not below 0.
	late  time.Duration
	total time.Duration // total duration of the waits that have ended
	bytes int64         // bytes sent and received so far
}

// begin records that the node has started to wait for the client.
func (p *pace) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Now()
	p.since = p.began
}

// sample records that the client has sent or received n bytes since the last sample.
func (p *pace) sample(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.late = max(0, p.late+now.Sub(p.since)-time.Duration(n)*time.Second/minSpeed)
	p.since = now
	p.bytes += int64(n)
}

// end is like sample, but also ends the current wait.
func (p *pace) end(n int) {
	p.sample(n)
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.began.IsZero() {
		p.total += time.Since(p.began)
	}
	p.began = time.Time{}
}

// waited returns the total time that the node has waited for the client.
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

// waits reports whether the node is waiting for the client, and has been for at least d.
func (p *pace) waits(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.began.IsZero() && time.Since(p.began) >= d
}

type connKey struct{}

// ConnContext must be the http.Server.ConnContext of a server that uses NewListener. It stores the connection in
// the context, where the other functions of this package look for it.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if c, ok := c.(interface{ framed() *framedConn }); ok {
		ctx = context.WithValue(ctx, framedKey{}, c.framed())
		return context.WithValue(ctx, connKey{}, c.framed().paced)
	}
	return ctx
}

// WaitsForClient reports whether a request is waiting for its client to send more of the body or to receive more
// of the response, and whether that wait has lasted at least d. ctx is the request's context. The result is always
// true during an endless response, such as a stream of events (see BeginStream).
func WaitsForClient(ctx context.Context, d time.Duration) bool {
	c, ok := ctx.Value(connKey{}).(*conn)
	return ok && (c.pace.waits(d) || c.stream.waits(0))
}

// WaitedForClient returns the total time that the node has waited for the client since the request's connection
// was opened.
func WaitedForClient(ctx context.Context) time.Duration {
	if c, ok := ctx.Value(connKey{}).(*conn); ok {
		return c.pace.waited() + c.stream.waited()
	}
	return 0
}

// ClientBytes returns the total number of request body bytes and response bytes that have been transferred since
// the request's connection was opened.
func ClientBytes(ctx context.Context) int64 {
	c, ok := ctx.Value(connKey{}).(*conn)
	if !ok {
		return 0
	}
	c.pace.mu.Lock()
	defer c.pace.mu.Unlock()
	return c.pace.bytes
}

// lineOf returns the request's connection as a shares.Line. Through that interface, the node's memory pool asks
// whether the client is slow, and disconnects it if other requests need its memory. lineOf returns nil if ctx has
// no connection.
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
