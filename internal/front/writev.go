package front

import (
	"io"
	"net"

	"github.com/partstore/partstore/internal/tlsbatch"
)

// This file lets a handler send several buffers with one writev system call. net/http has no vectored write, but a
// ResponseWriter's ReadFrom passes its argument on to the connection's ReadFrom. WriteBuffers uses that route to
// pass a *net.Buffers to the connection, which is a framedConn. In the cases where net/http does not call the
// connection's ReadFrom, it copies from the buffers as from any other io.Reader.

// WriteBuffers writes the buffers to the response body in order, with one system call if possible. It may modify
// the elements of the outer slice, but not the bytes.
func (a *Answer) WriteBuffers(buffers [][]byte) (int, error) {
	var n int64
	var err error
	list := net.Buffers(buffers)
	if w, ok := a.ResponseWriter.(io.ReaderFrom); ok {
		n, err = w.ReadFrom(&list)
	} else {
		n, err = list.WriteTo(a.ResponseWriter)
	}
	a.Sent += n
	a.gone = a.gone || err != nil
	return int(n), err
}

// ReadFrom implements io.ReaderFrom. If r is a *net.Buffers, it writes the buffers together.
func (c *framedConn) ReadFrom(r io.Reader) (int64, error) {
	list, ok := r.(*net.Buffers)
	if secured, is := c.Conn.(*tlsConn); is && ok && c.gathered == nil && secured.stream() == secured.session {
		return tlsbatch.Write(secured.session, *list...)
	}
	// The vectored write below goes directly to c.paced, the layer just above the socket. That would bypass a TLS
	// layer, and would overtake any earlier bytes of the response that are still buffered in c.gathered. Use
	// ordinary writes in those cases, and if r is not a *net.Buffers.
	if !ok || c.Conn != net.Conn(c.paced) || c.gathered != nil {
		return io.Copy(struct{ io.Writer }{c}, r)
	}
	n, err := c.paced.write(func(int) (int, error) {
		n, err := list.WriteTo(c.paced.Conn) // removes the written bytes from list, so a repeated call after a timeout sends only the rest
		return int(n), err
	})
	return int64(n), err
}
