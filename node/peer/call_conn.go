package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// This file implements call connections. A service call is a small request to a named Handler on another node, and
// normally is an HTTP request. A call connection is upgraded from HTTP, and carries service calls as
// length-prefixed messages instead. Every linearizable read causes a few tiny calls, which cost far less this way.
//
// A call connection is only an optimization. It is opened in the background, and a call that finds no idle call
// connection uses HTTP.

// These constants are part of the protocol and must not change.
const (
	callsPath    = "/v1/calls"
	callsUpgrade = "partstore-calls"
)

// redialAfter is how long to wait, after failing to open a call connection, before trying that node again.
const redialAfter = time.Minute

// callConns holds a Client's call connections. Each one is a chunkConn, the same type that is used for chunk
// transfers, but they are kept in a pool of their own.
type callConns struct {
	pool   connPool
	ctx    context.Context //nolint:containedctx // ends background dials when the Client is closed
	cancel context.CancelFunc

	mu     sync.Mutex
	dialed map[target]time.Time // start time of each dial that is in progress or has failed
}

func newCallConns() *callConns {
	ctx, cancel := context.WithCancel(context.Background())
	return &callConns{ctx: ctx, cancel: cancel, dialed: map[target]time.Time{}}
}

func (c *callConns) close() {
	c.cancel()
	c.pool.close()
}

// mayDial reports whether the caller should open a connection to the given node now, and if so records the start
// of the dial in c.dialed. It returns false if another dial to that node began less than redialAfter ago, and has
// either failed or not finished yet.
func (c *callConns) mayDial(to target) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.dialed[to]) < redialAfter {
		return false
	}
	maps.DeleteFunc(c.dialed, func(_ target, at time.Time) bool { return time.Since(at) >= redialAfter })
	c.dialed[to] = time.Now()
	return true
}

// dialCalls opens a call connection and adds it to the pool. It does not use the context of the call that
// triggered the dial, because that context usually ends when the call returns. On a slow link, the handshake would
// then be canceled every time.
func (c *Client) dialCalls(to target) {
	up, err := c.dialUpgrade(c.calls.ctx, to, callsPath, callsUpgrade)
	if err != nil {
		c.log.Debug("no call connection; calls use HTTP", "peer", to.addr, "err", err)
		return
	}
	c.calls.pool.put(&chunkConn{client: c, to: to, conn: up.Conn, in: up.in})
	c.calls.mu.Lock()
	defer c.calls.mu.Unlock()
	delete(c.calls.dialed, to)
}

// callPooled is like Client.Call, but uses a call connection if one is idle. It is for frequent, short calls. If
// the connection turns out to be dead, callPooled repeats the call over HTTP.
//
// A call connection differs from HTTP in two ways. First, the server does not cancel the Handler's context when
// the caller gives up, so the Handler must limit its own running time. Second, an error from the Handler does not
// arrive as a *RemoteError. The caller gets the error's text, but not RemoteError.Code.
func (c *Client) callPooled(ctx context.Context, node layout.NodeID, service string, request []byte) ([]byte, error) {
	to, err := c.resolve(node)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", service, err)
	}
	if conn := c.calls.pool.pop(to); conn != nil {
		response, err := conn.call(ctx, service, request)
		if err == nil {
			return response, nil
		}
		if !errors.Is(err, errDead) || ctx.Err() != nil {
			return nil, fmt.Errorf("call %s at %s: %w", service, to.addr, c.classify(ctx, err))
		}
	}
	response, err := c.call(ctx, to, service, request)
	if err == nil && c.calls.mayDial(to) {
		go c.dialCalls(to)
	}
	return response, err
}

// call makes one call on the connection. The connection returns to the pool only if the whole response was read,
// so a late response is never mistaken for the response to another call.
func (c *chunkConn) call(ctx context.Context, service string, request []byte) ([]byte, error) {
	defer c.client.observe("call", time.Now())
	c.release = context.AfterFunc(ctx, func() { _ = c.conn.Close() })
	response, err := c.roundTrip(appendMessage(appendMessage(nil, []byte(service)), request))
	if err != nil {
		c.release()
		_ = c.conn.Close()
	} else if c.release() {
		c.client.calls.pool.put(c)
	}
	return response, err
}

func (c *chunkConn) roundTrip(request []byte) ([]byte, error) {
	err := c.conn.SetDeadline(time.Now().Add(c.client.cfg.Timeout))
	if err == nil {
		_, err = c.conn.Write(request)
	}
	if err == nil {
		_, err = c.in.Peek(1)
	}
	switch {
	case err == nil:
		return readMessage(c.in)
	case isTimeout(err):
		return nil, err
	}
	return nil, errors.Join(errDead, err)
}

func appendMessage(dst, message []byte) []byte {
	return append(appendHead(dst, len(message)), message...)
}

// readMessage reads a length-prefixed message. In place of a length, the peer may send the value headFailure,
// followed by an error code and text. readMessage then returns that error.
func readMessage(in io.Reader) ([]byte, error) {
	r := records{r: in}
	if _, err := io.ReadFull(in, r.head[:]); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(r.head[:])
	if size == headFailure {
		return nil, r.failure()
	}
	if size > MaxCallSize {
		return nil, fmt.Errorf("message of %d bytes: %w", size, ErrTooLarge)
	}
	message := make([]byte, size)
	_, err := io.ReadFull(in, message)
	return message, err
}

// upgradeCalls upgrades the request's connection to a call connection and serves it.
func (s *Server) upgradeCalls(w http.ResponseWriter, r *http.Request, from layout.NodeID) error {
	return s.serveUpgraded(w, r, from, callsUpgrade, func(ctx context.Context, c *serverConn) bool { return c.call(ctx, from) })
}

// call serves one call and reports whether another may follow.
func (c *serverConn) call(ctx context.Context, from layout.NodeID) bool {
	if c.conn.SetDeadline(time.Now().Add(idleTimeout)) != nil {
		return false
	}
	service, err := readMessage(c.in)
	if err != nil {
		return false
	}
	request, err := readMessage(c.in)
	if err != nil || !c.server.chunks.setBusy(c.conn, true) {
		return false
	}
	var response []byte
	if h, ok := c.server.cfg.Calls[string(service)]; ok {
		response, err = h(ctx, from, request)
	} else {
		err = fmt.Errorf("%w: %.100q", ErrUnknownService, service)
	}
	if err != nil {
		response = appendFailure(nil, err)
	} else {
		response = appendMessage(nil, response)
	}
	return c.send(response) == nil && c.server.chunks.setBusy(c.conn, false)
}
