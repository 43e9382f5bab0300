package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tlsbatch"
)

// This file is the server's side of a chunk connection. Such a connection is upgraded from HTTP, and a peer reads
// and writes chunks on it, one at a time.

// upgradeStream upgrades the request's connection to a chunk connection and serves it.
func (s *Server) upgradeStream(w http.ResponseWriter, r *http.Request, from layout.NodeID) error {
	return s.serveUpgraded(w, r, from, streamUpgrade, func(ctx context.Context, c *serverConn) bool { return c.exchange(ctx) })
}

// serveUpgraded upgrades the request's connection from HTTP to the given protocol. It then calls exchange, which
// serves one request, repeatedly until exchange returns false.
func (s *Server) serveUpgraded(w http.ResponseWriter, r *http.Request, from layout.NodeID, protocol string, exchange func(context.Context, *serverConn) bool) error {
	if err := checkUpgrade(r, protocol); err != nil {
		return err
	}
	up, err := s.takeOver(w, protocol)
	if err != nil {
		s.log.DebugContext(r.Context(), "connection failed during setup", "protocol", protocol, "err", err)
		return nil
	}
	ctx, ok := s.chunks.add(r.Context(), up.Conn)
	if !ok {
		_ = up.Conn.Close() // the server is shutting down
		return nil
	}
	defer s.chunks.remove(up.Conn)
	s.links.Connected(from, up.Conn)
	s.readBuffers.Join(up.Conn)
	c := &serverConn{server: s, from: from, conn: up.Conn, in: up.in}
	for exchange(ctx, c) {
	}
	return nil
}

// serverConn is the server's end of an upgraded connection, which carries either chunks or service calls (see
// call_conn.go).
type serverConn struct {
	server *Server
	from   layout.NodeID
	conn   net.Conn
	in     *bufio.Reader
}

// exchange serves one request and reports whether another may follow.
func (c *serverConn) exchange(ctx context.Context) bool {
	if err := c.conn.SetReadDeadline(time.Now().Add(idleTimeout)); err != nil {
		return false
	}
	var b [requestSize]byte
	if _, err := io.ReadFull(c.in, b[:]); err != nil {
		return false
	}
	if !c.server.chunks.setBusy(c.conn, true) {
		return false
	}
	c.server.transfers.Add(1)
	defer c.server.transfers.Add(-1)
	return c.serve(ctx, &b) && c.server.chunks.setBusy(c.conn, false)
}

func (c *serverConn) serve(ctx context.Context, b *[requestSize]byte) bool {
	request, err := parseChunkRequest(b)
	if err != nil {
		c.refuse(err)
		return false
	}
	drive, ok := c.server.cfg.Drives(request.drive)
	if !ok {
		err = fmt.Errorf("%w: %s", ErrUnknownDrive, request.drive)
	}
	if request.op == opRead {
		return c.read(ctx, drive, request, err)
	}
	if err == nil {
		err = c.write(ctx, drive, request)
	}
	if err != nil {
		c.refuse(err)
		return false
	}
	return c.sendHead(headDone) == nil
}

// sendHead sends a 4-byte response to a write: headAgreed or headDone.
func (c *serverConn) sendHead(head uint32) error {
	return c.send(binary.LittleEndian.AppendUint32(make([]byte, 0, headSize), head))
}

func (c *serverConn) send(b []byte) error {
	if err := c.conn.SetWriteDeadline(time.Now().Add(stallTimeout)); err != nil {
		return err
	}
	_, err := tlsbatch.Write(c.conn, b)
	return err
}

// lingerTime is how long the server keeps reading after it has refused a write. Closing the connection while the
// client is still sending would cause a TCP reset, and the client might then never receive the server's error
// response.
const lingerTime = 500 * time.Millisecond

// refuse sends an error to a client that may still be sending a chunk. The connection cannot be reused afterwards.
func (c *serverConn) refuse(err error) {
	code, _ := codeOf(err)
	c.server.log.Debug("refused chunk", "peer", c.conn.RemoteAddr(), "code", code, "err", err)
	if c.send(appendFailure(nil, err)) != nil || c.conn.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	_, _ = io.Copy(io.Discard, c.in) // until the client disconnects or lingerTime has passed
}

// write receives one chunk and commits it to the drive. If the stream stops before its end record, the chunk is
// aborted.
func (c *serverConn) write(ctx context.Context, drive chunkstore.Store, request chunkRequest) error {
	if err := c.server.writes.begin(); err != nil {
		return err
	}
	defer c.server.writes.end()
	if err := c.conn.SetReadDeadline(time.Now().Add(stallTimeout)); err != nil {
		return streamError(err)
	}
	seal := chunkstore.NewSeal(request.chunk)
	label, err := readLabel(c.in, seal)
	if err != nil {
		return streamError(err)
	}
	if request.count == repairWrite {
		ctx = chunkstore.MarkRepair(ctx)
	}
	out, err := drive.Create(ctx, request.chunk, label)
	if err != nil {
		return err
	}
	defer out.Abort()
	if request.op == opStream {
		if err := c.sendHead(headAgreed); err != nil {
			return streamError(err)
		}
	}
	if err := c.receive(seal, out); err != nil {
		return err
	}
	return out.Commit()
}

// receive copies blocks from the connection to the writer `out`, until it reads the record that marks the end of
// the chunk.
func (c *serverConn) receive(seal chunkstore.Seal, out chunkstore.Writer) error {
	in := records{r: c.in, seal: seal}
	for {
		if err := c.conn.SetReadDeadline(time.Now().Add(stallTimeout)); err != nil {
			return streamError(err)
		}
		size, err := in.next()
		if errors.Is(err, errEndOfRecords) {
			return nil
		}
		if err != nil {
			return streamError(err)
		}
		if err := in.copyBlock(out, size); err != nil {
			return err
		}
	}
}

// copyBlock reads a block whose payload has the given size, and passes it to the writer `out`. If that is a
// chunkstore.FrameWriter, the payload and its checksum are read directly into the drive's buffer, and the drive
// verifies them. For any other writer, copyBlock verifies the block itself.
func (r *records) copyBlock(out chunkstore.Writer, size int) error {
	read := func(dst []byte) error {
		if err := r.frame(dst, size); err != nil {
			return streamError(err)
		}
		return nil
	}
	if out, ok := out.(chunkstore.FrameWriter); ok {
		return out.WriteFrame(size+chunkstore.ChecksumSize, read)
	}
	buf := recordBuffers.Get().(*[maxRecordSize]byte)
	defer recordBuffers.Put(buf)
	if err := read(buf[:]); err != nil {
		return err
	}
	payload, err := r.seal.Payload(r.first+r.blocks-1, buf[:size+chunkstore.ChecksumSize])
	if err != nil {
		return err
	}
	return out.WriteBlock(payload)
}

// streamError converts the error of an interrupted or malformed stream, so that it can be sent to the client. If
// the protocol has an error code for err (see codeOf), err is returned unchanged. Any other error is wrapped in
// ErrBadRequest.
func streamError(err error) error {
	if code, _ := codeOf(err); code != codeInternal {
		return err
	}
	return fmt.Errorf("%w: %w", ErrBadRequest, err)
}
