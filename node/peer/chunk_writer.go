package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// This file is the client's side of writing a chunk to a drive on another node. The client sends a request, the
// chunk's label (the metadata stored with the chunk), one record for each block, and an end record. A block's
// record consists of a 4-byte head with its size, its payload, and its checksum.

// messageSize is the maximum size of everything that the client sends for a chunk with one block. Most chunks of
// small parts have one block. Such a chunk is buffered, and sent as one message when it is committed.
const messageSize = requestSize + 2 + chunkstore.MaxLabelSize + chunkstore.ChecksumSize + maxRecordSize + headSize + endSize

var messages = sync.Pool{New: func() any { return new([messageSize]byte) }}

var (
	errEnded         = errors.New("writer has ended")
	errEarlyResponse = fmt.Errorf("%w: response before the end of the chunk", ErrUnreachable)
)

// Create implements chunkstore.Store. Nothing is sent until the second block is written, or Confirm or Commit is
// called. If the remote drive refuses the chunk, one of those later calls returns the error.
func (s *remoteDrive) Create(ctx context.Context, id layout.ChunkID, label []byte) (chunkstore.Writer, error) {
	op := "create chunk " + id.String()
	if err := ctx.Err(); err != nil {
		return nil, s.fail(op, err)
	}
	if len(label) > chunkstore.MaxLabelSize {
		return nil, fmt.Errorf("%s: label of %d bytes; at most %d are kept", op, len(label), chunkstore.MaxLabelSize)
	}
	to, err := s.client.resolve(s.node)
	if err != nil {
		return nil, s.fail(op, err)
	}
	w := &remoteWriter{
		store: s, to: to, ctx: ctx, id: id, seal: chunkstore.NewSeal(id),
		message: messages.Get().(*[messageSize]byte),
	}
	request := chunkRequest{op: opWrite, drive: s.drive, chunk: id}
	if chunkstore.IsRepair(ctx) {
		request.count = repairWrite
	}
	w.buf = request.append(w.message[:0])
	w.buf = appendLabel(w.buf, w.seal, label)
	return w, nil
}

var _ chunkstore.RunWriter = (*remoteWriter)(nil)

// remoteWriter writes one chunk to a drive on another node. A chunk with one block is sent as one message. A
// longer chunk is sent as a stream, in which the blocks after the first are sent directly from the caller's
// buffers.
type remoteWriter struct {
	store *remoteDrive
	to    target
	ctx   context.Context // the context passed to Create; writes fail once it ends
	id    layout.ChunkID
	seal  chunkstore.Seal
	seq   chunkstore.Sequence

	message *[messageSize]byte // buffers the request, label and first block; nil once they are sent
	buf     []byte             // the part of message that is filled
	conn    *chunkConn         // nil until the chunk is being sent as a stream
	agreed  bool               // the server has sent headAgreed, so the drive has accepted the label
	framing []byte             // record heads and checksums of the blocks being sent
	pieces  [][]byte           // the buffers of the current vectored write
	err     error              // the first error; later calls return it too
}

func (w *remoteWriter) fail(err error) error {
	if w.err == nil {
		w.err = w.store.fail("write chunk "+w.id.String(), w.store.client.classify(w.ctx, err))
	}
	return w.err
}

// WriteBlock implements chunkstore.Writer.
func (w *remoteWriter) WriteBlock(block []byte) error { return w.WriteRun([][]byte{block}) }

// WriteRun implements chunkstore.RunWriter. It sends the blocks with as few system calls as the connection allows.
func (w *remoteWriter) WriteRun(blocks [][]byte) error {
	if w.err != nil {
		return w.err
	}
	number := w.seq.Blocks
	if err := w.ctx.Err(); err != nil {
		return w.fail(err)
	}
	for _, block := range blocks {
		if err := w.seq.Add(len(block)); err != nil {
			// An invalid block is the caller's fault. Do not use w.fail, which would report the drive as
			// unavailable.
			w.err = fmt.Errorf("write chunk %s: %w", w.id, err)
			return w.err
		}
	}
	if w.conn == nil && number == 0 && len(blocks) > 0 {
		w.buf = w.seal.AppendFrame(appendHead(w.buf, len(blocks[0])), 0, blocks[0])
		number, blocks = 1, blocks[1:]
	}
	if len(blocks) == 0 {
		return nil
	}
	if err := w.stream(); err != nil {
		return w.fail(err)
	}
	if err := w.checkEarlyResponse(); err != nil {
		return w.fail(err)
	}
	for run := range slices.Chunk(blocks, max(1, int(w.conn.stream.MaxWrite()/layout.BlockSize))) {
		if err := w.send(number, run); err != nil {
			return w.fail(w.refusal(err))
		}
		number += int64(len(run))
	}
	return nil
}

// send sends blocks as records, without copying them. number is the block number of the first one.
func (w *remoteWriter) send(number int64, blocks [][]byte) error {
	const size = headSize + chunkstore.ChecksumSize
	w.framing = slices.Grow(w.framing[:0], len(blocks)*size)
	for i, block := range blocks {
		w.framing = w.seal.AppendChecksum(appendHead(w.framing, len(block)), number+int64(i), block)
		// With TLS, each element of w.pieces is sent as at least one TLS record. The checksum of the previous
		// block and the head of this block share one element, which saves one TLS record per block.
		w.pieces = append(w.pieces, w.framing[max(i*size-chunkstore.ChecksumSize, 0):i*size+headSize], block)
	}
	w.pieces = append(w.pieces, w.framing[len(w.framing)-chunkstore.ChecksumSize:])
	err := w.conn.send(w.ctx, w.pieces...)
	clear(w.pieces)
	w.pieces = w.pieces[:0]
	return err
}

// stream switches to sending the chunk as a stream, unless that has been done already. It takes a connection and
// sends the buffered data.
func (w *remoteWriter) stream() (err error) {
	if w.conn != nil {
		return nil
	}
	if w.conn, err = w.store.begin(w.ctx, w.to, links.Send, false); err != nil {
		return err
	}
	w.buf[0] = opStream
	if err := w.conn.send(w.ctx, w.buf); err != nil {
		return w.refusal(err)
	}
	w.recycle()
	return nil
}

// checkEarlyResponse reads a response if one has already arrived, so that a refusal is noticed before more blocks
// are sent.
func (w *remoteWriter) checkEarlyResponse() error {
	if !w.conn.hasInput() {
		return nil
	}
	return w.awaitResponse(headAgreed)
}

// refusal finds out why a send failed with the error `broken`. The server may have refused the chunk and then
// closed the connection. refusal returns the error that the server sent in that case, and `broken` otherwise.
func (w *remoteWriter) refusal(broken error) error {
	if isTimeout(broken) {
		return broken // the server is stalled, so waiting for its response would only time out too
	}
	for {
		if err := w.awaitResponse(headAgreed); err != nil {
			if _, ok := errors.AsType[*peerError](err); ok {
				return err
			}
			return broken
		}
	}
}

// awaitResponse reads responses until it gets the one in `want`, which is headAgreed or headDone. For a stream,
// the server sends headAgreed once the drive is ready for the blocks, and headDone once the drive has committed
// the chunk. A second headAgreed is an error, and so is a headDone while headAgreed is awaited.
func (w *remoteWriter) awaitResponse(want uint32) error {
	for {
		head, err := w.conn.readResponse()
		switch {
		case err != nil:
			return err
		case head == headAgreed && !w.agreed:
			w.agreed = true
		case head == headAgreed || head != want:
			return errEarlyResponse
		}
		if head == want {
			return nil
		}
	}
}

// Confirm sends the buffered data, and waits until the remote drive has accepted the chunk's label.
func (w *remoteWriter) Confirm() error {
	if w.err != nil {
		return w.err
	}
	if err := w.stream(); err != nil {
		return w.fail(err)
	}
	if w.agreed {
		return nil
	}
	if err := w.awaitResponse(headAgreed); err != nil {
		return w.fail(err)
	}
	return nil
}

// Commit implements chunkstore.Writer.
func (w *remoteWriter) Commit() error {
	defer w.Abort() // cleans up; does not undo a successful commit
	if w.err != nil {
		return w.err
	}
	if err := w.ctx.Err(); err != nil {
		return w.fail(err)
	}
	defer w.store.client.observe("commit", time.Now())
	if w.conn == nil {
		w.buf = appendEnd(w.buf, w.seal, w.seq.Blocks)
		if err := w.store.exchange(w.ctx, w.to, w.buf); err != nil {
			return w.fail(err)
		}
		return nil
	}
	if err := w.conn.send(w.ctx, appendEnd(nil, w.seal, w.seq.Blocks)); err != nil {
		return w.fail(w.refusal(err))
	}
	if err := w.awaitResponse(headDone); err != nil {
		return w.fail(err)
	}
	w.conn.keep()
	w.conn = nil
	return nil
}

// Abort implements chunkstore.Writer. It closes the connection, and the server discards a chunk whose stream stops
// before the end record.
func (w *remoteWriter) Abort() {
	if w.err == nil {
		w.err = fmt.Errorf("write chunk %s: %w", w.id, errEnded)
	}
	if w.conn != nil {
		w.conn.drop()
		w.conn = nil
	}
	w.recycle()
}

func (w *remoteWriter) recycle() {
	if w.message != nil {
		messages.Put(w.message)
		w.message, w.buf = nil, nil
	}
}
