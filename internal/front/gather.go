package front

import (
	"net/http"
	"sync"
)

// net/http writes to a connection whenever its 4 KiB buffer is full. A slightly longer response therefore costs
// two system calls and two packets, and wakes the client twice. This file avoids that by gathering such a response
// in a buffer and sending it with one write.

// The range of body sizes that are gathered. Shorter bodies fit in net/http's buffer, and for longer ones the
// saving does not justify the copy.
const (
	minGathered = 4 << 10
	maxGathered = 16 << 10
)

// gatherBuffer is large enough for the largest gathered body and typical headers.
type gatherBuffer [maxGathered + 4<<10]byte

var gatherBuffers = sync.Pool{New: func() any { return new(gatherBuffer) }}

// framedKey is the context key for the connection that a request arrived on. The value is a *framedConn, the
// net.Conn that net/http writes to.
type framedKey struct{}

// Gather arranges for the headers and the body of the response to be sent in one write, if the body's length is
// between minGathered and maxGathered. Call it before WriteHeader. The handler must then write a body of exactly
// `length` bytes, or abort the connection.
func (a *Answer) Gather(length int64) {
	if length < minGathered || length > maxGathered || a.Status != 0 || a.method == http.MethodHead {
		return
	}
	// Only net/http's own writer for HTTP/1 can be hijacked. Any other, such as that of a request which the console makes
	// while it sends a ZIP, does not pass this response on unchanged.
	if _, ownsConnection := a.ResponseWriter.(http.Hijacker); !ownsConnection {
		return
	}
	if c, ok := a.ctx.Value(framedKey{}).(*framedConn); ok {
		c.gathered, c.gatherUpTo = gatherBuffers.Get().(*gatherBuffer)[:0], int(length)
	}
}

// Write writes to the connection. After Answer.Gather, Write only buffers the data as long as the buffered bytes
// do not exceed the length of the response body. This cannot leave a response unsent: a complete response, with
// its headers, is longer than its body, so another Write is certain to follow. The first Write that takes the
// total past the body's length sends everything.
func (c *framedConn) Write(p []byte) (int, error) {
	c.refused.Store(c.midRequest.Load())
	if c.gathered == nil {
		return c.Conn.Write(p)
	}
	before := len(c.gathered)
	all := append(c.gathered, p...)
	if len(all) <= c.gatherUpTo {
		c.gathered = all
		return len(p), nil
	}
	n, err := c.Conn.Write(all)
	gatherBuffers.Put((*gatherBuffer)(c.gathered[:cap(c.gathered)]))
	c.gathered = nil
	return max(n-before, 0), err
}
