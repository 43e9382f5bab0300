package faulttable

import (
	"context"
	"net"
	"net/http"
	"time"
)

// pacedBuffer keeps the kernel from receiving a download long before the client reads it.
const pacedBuffer = 128 << 10

// pace is the speed of each request in bytes per second. Zero means unlimited.
type pace struct{ upload, download float64 }

func (p pace) adjust(transport *http.Transport) {
	transport.DisableKeepAlives = true // net/http silently retries some requests on a reused connection
	if p == (pace{}) {
		return
	}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &pacedConn{Conn: conn, pace: p, opened: time.Now()}, conn.(*net.TCPConn).SetReadBuffer(pacedBuffer)
	}
}

type pacedConn struct {
	net.Conn
	pace           pace
	opened         time.Time
	sent, received int
}

func (c *pacedConn) Write(b []byte) (int, error) {
	c.await(c.sent, c.pace.upload)
	n, err := c.Conn.Write(b)
	c.sent += n
	return n, err
}

func (c *pacedConn) Read(b []byte) (int, error) {
	c.await(c.received, c.pace.download)
	n, err := c.Conn.Read(b)
	c.received += n
	return n, err
}

// await sleeps until the given bytes are due. It moves data in bursts, because frequent wakeups cost CPU time.
func (c *pacedConn) await(bytes int, perSecond float64) {
	const burst = 250 * time.Millisecond
	if perSecond > 0 {
		due := time.Duration(float64(bytes) / perSecond * float64(time.Second))
		time.Sleep(due.Truncate(burst) - time.Since(c.opened))
	}
}
