package front

import (
	"io"
	"net"

	"github.com/partstore/partstore/internal/tlsbatch"
)

// net/http has no vectored write, but it passes the argument of a response's ReadFrom on to the
// ReadFrom of the connection. Where it does not, the buffers are read like any other io.Reader.

// WriteBuffers is Write of each buffer, with one system call where possible. It changes the list,
// but not the bytes.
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

// ReadFrom implements io.ReaderFrom.
func (c *framedConn) ReadFrom(r io.Reader) (int64, error) {
	list, ok := r.(*net.Buffers)
	if secured, is := c.Conn.(*tlsConn); is && ok && c.gathered == nil && secured.stream() == secured.session {
		return tlsbatch.Write(secured.session, *list...)
	}
	// Nothing may bypass TLS, or overtake a gathered header.
	if !ok || c.Conn != net.Conn(c.paced) || c.gathered != nil {
		return io.Copy(struct{ io.Writer }{c}, r)
	}
	n, err := c.paced.write(func(int) (int, error) {
		n, err := list.WriteTo(c.paced.Conn) // removes from the list what it wrote
		return int(n), err
	})
	return int64(n), err
}
