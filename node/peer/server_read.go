package peer

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// This file is the server's side of reading a chunk. The response is a sequence of records: one for each block,
// with its size, payload and checksum, and then an end record. A failure record carries an error, and ends the
// response early.

// read serves a request to read a chunk from store. It sends the requested blocks, several per write, and then an
// end record. If the drive fails, read sends a failure record instead of the remaining blocks. Further reads that
// have already arrived are served too, and their responses share the writes.
//
// refusal is the error that the caller got when it looked up the drive, or nil. If it is not nil, read sends only
// a failure record with that error.
//
// read reports whether the response was sent completely, so that the connection can be reused. A response that
// ends with a failure record counts as complete.
func (c *serverConn) read(ctx context.Context, drive chunkstore.Store, request chunkRequest, refusal error) bool {
	if refusal != nil {
		return c.send(appendFailure(nil, refusal)) == nil
	}
	buffer := sendBuffers.Get().(*[sendBufferSize]byte)
	defer sendBuffers.Put(buffer)
	out := responder{serverConn: c, buf: buffer[:0], flushed: time.Now()}
	if !links.IsLoopback(c.conn) {
		out.stream = c.server.links.Begin(ctx, c.from, request.drive, links.Send)
		defer out.stream.End(false)
		out.stream.ServeRead()
		out.stream.Use(c.conn, links.Socket(c.conn))
	}
	for out.respond(ctx, drive, request) {
		var more bool
		if request, more = c.takeRead(request.drive); !more {
			return out.flush(ctx)
		}
		if (out.isFull() || time.Since(out.flushed) > maxResponseDelay) && !out.flush(ctx) {
			break
		}
	}
	return false
}

// takeRead consumes the next request if it has already arrived, and is a read from the same drive.
func (c *serverConn) takeRead(drive layout.DriveID) (chunkRequest, bool) {
	if c.in.Buffered() < requestSize {
		return chunkRequest{}, false
	}
	b, _ := c.in.Peek(requestSize) // it is buffered
	request, err := parseChunkRequest((*[requestSize]byte)(b))
	if err != nil || request.op != opRead || request.drive != drive {
		return chunkRequest{}, false
	}
	_, _ = c.in.Discard(requestSize)
	return request, true
}

// maxResponseDelay is how long a response may wait for those to later requests, so that the client sees a slow drive's progress.
const maxResponseDelay = 2 * time.Millisecond

// responder collects the responses to reads, and sends them with few system calls.
type responder struct {
	*serverConn
	stream  *links.Stream // nil on loopback
	buf     []byte
	flushed time.Time
}

// respond adds the response to a request. It returns false if the connection has failed.
func (r *responder) respond(ctx context.Context, drive chunkstore.Store, request chunkRequest) bool {
	in, err := drive.Open(ctx, request.chunk, request.first, request.count)
	if err != nil {
		r.buf = appendFailure(r.buf, err)
		return true
	}
	defer in.Close()
	out := outgoing{seal: chunkstore.NewSeal(request.chunk), next: request.first}
	for {
		record, err := out.appendNext(r.buf, in)
		if errors.Is(err, io.EOF) {
			r.buf = appendEnd(r.buf, out.seal, out.next-request.first)
			return true
		}
		if err != nil {
			r.buf = appendFailure(r.buf, err)
			return true
		}
		if r.buf = record; r.isFull() && !r.flush(ctx) {
			return false
		}
	}
}

// isFull reports whether a block and a failure might not fit.
func (r *responder) isFull() bool { return len(r.buf)+maxRecordSize > cap(r.buf)-2*maxErrorText }

func (r *responder) flush(ctx context.Context) bool {
	if r.stream != nil {
		if r.stream.Admit(ctx, int64(len(r.buf))) != nil {
			return false
		}
		defer r.stream.Done(int64(len(r.buf)))
	}
	err := r.send(r.buf)
	r.buf, r.flushed = r.buf[:0], time.Now()
	return err == nil
}

// outgoing encodes the blocks of a chunk as records for the wire.
type outgoing struct {
	seal chunkstore.Seal
	next int64 // number of the next block
}

// framesReader is the reader of a local drive, which reads and verifies up to limit frames with one system call.
type framesReader interface {
	NextFrames(buf []byte, limit int) (size int, err error)
}

// appendFrames appends the records of as many blocks as the drive can read at once and buf can hold.
func (o *outgoing) appendFrames(buf []byte, in framesReader) ([]byte, error) {
	space := buf[len(buf):cap(buf)]
	size, err := in.NextFrames(space[headSize:], len(space)/maxRecordSize)
	if err != nil {
		return nil, err
	}
	frames := space[headSize : headSize+size]
	count := (size + chunkstore.MaxFrameSize - 1) / chunkstore.MaxFrameSize
	for i := count - 1; i >= 0; i-- { // move the frames apart to insert their heads, the last one first
		frame, record := frames[i*chunkstore.MaxFrameSize:], space[i*maxRecordSize:]
		copy(record[headSize:], frame)
		appendHead(record[:0], len(frame)-chunkstore.ChecksumSize)
		frames = frames[:i*chunkstore.MaxFrameSize]
	}
	o.next += int64(count)
	return buf[:len(buf)+count*headSize+size], nil
}

// appendNext reads one or more blocks from the given reader, and appends their records to buf. buf must have at least
// maxRecordSize bytes of spare capacity.
func (o *outgoing) appendNext(buf []byte, in chunkstore.Reader) ([]byte, error) {
	if in, ok := in.(framesReader); ok {
		return o.appendFrames(buf, in)
	}
	head := len(buf)
	space := buf[head+headSize : head+maxRecordSize]
	if in, ok := in.(chunkstore.FrameReader); ok {
		n, err := in.NextFrame(space)
		if err != nil {
			return nil, err
		}
		o.next++
		buf = appendHead(buf, n-chunkstore.ChecksumSize)
		return buf[:len(buf)+n], nil
	}
	n, err := in.Next(space[:layout.BlockSize])
	if err != nil {
		return nil, err
	}
	o.next++
	buf = appendHead(buf, n)
	buf = buf[:len(buf)+n]
	return o.seal.AppendChecksum(buf, o.next-1, buf[len(buf)-n:]), nil
}
