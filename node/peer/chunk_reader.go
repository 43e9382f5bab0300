package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// This file is the client's side of reading a chunk from a drive on another node. One request to read a chunk,
// together with its response, is called an exchange. The response is a sequence of records: one for each block,
// and then an end record. If the server hits an error, it sends a failure record with that error and stops. The
// parser for these records is in records.go. See "Reading a chunk" in DESIGN.md.

// Open implements chunkstore.Store.
func (s *remoteDrive) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	op := "open chunk " + id.String()
	if first < 0 {
		return nil, fmt.Errorf("%s: block %d", op, first)
	}
	to, err := s.client.resolve(s.node)
	if err != nil {
		return nil, s.fail(op, err)
	}
	defer s.client.observe("read", time.Now())
	request := chunkRequest{op: opRead, drive: s.drive, chunk: id, first: first, count: max(-1, count)}.append(nil)
	for fresh := false; ; fresh = true {
		r := &remoteReader{store: s, ctx: ctx, id: id, count: count, records: records{seal: chunkstore.NewSeal(id), first: first}}
		if r.conn, err = s.begin(ctx, to, links.Receive, fresh); err != nil {
			return nil, s.fail(op, err)
		}
		r.records.r = &watchedReader{conn: r.conn}
		if err = r.conn.request(request); err == nil {
			err = r.begin()
		}
		if err == nil {
			return r, nil
		}
		again := r.conn.reused && errors.Is(err, errDead) && ctx.Err() == nil
		r.release(err)
		if !again {
			return nil, s.fail(op, s.client.classify(ctx, err))
		}
	}
}

// watchedReader reads a response from a chunk connection, and reports its progress to the links.Stream that
// enforces the timeout.
type watchedReader struct {
	conn  *chunkConn
	begun bool
}

func (w *watchedReader) Read(b []byte) (int, error) {
	w.conn.stream.Wait(w.begun)
	n, err := w.conn.in.Read(b)
	w.conn.stream.Done(int64(n))
	w.begun = true
	return n, err
}

var _ chunkstore.RunReader = (*remoteReader)(nil)

// remoteReader reads the blocks of one chunk from a drive on another node, as they arrive.
type remoteReader struct {
	store   *remoteDrive
	ctx     context.Context // the context passed to Open; reads fail once it ends
	id      layout.ChunkID
	count   int64      // number of blocks requested; negative for all remaining blocks
	conn    *chunkConn // nil once the exchange has ended
	records records
	err     error // the first error, which may be io.EOF; later reads return it too
}

// begin waits for the start of the response. If the response starts with a failure record, begin returns that
// error, so that Open fails.
func (r *remoteReader) begin() error {
	if err := r.records.begin(); err != nil {
		return markDead(err)
	}
	if r.records.failed() {
		_, err := r.records.next()
		return err
	}
	return nil
}

// Next implements chunkstore.Reader.
func (r *remoteReader) Next(buf []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.read(buf)
	if err != nil {
		r.end(err)
		return 0, r.err
	}
	// The server sends the end record in the same write as the last block. Consuming the end record now returns
	// the connection to the pool, even if the caller does not call Next again.
	if r.records.complete() {
		_, err := r.records.next()
		r.end(err)
	}
	return n, nil
}

func (r *remoteReader) read(buf []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.records.next()
	if err != nil {
		return 0, err
	}
	return n, r.records.payload(buf, n)
}

// NextRun implements chunkstore.RunReader.
func (r *remoteReader) NextRun(buf []byte, dst [][]byte) ([][]byte, error) {
	if r.err != nil {
		return dst, r.err
	}
	run, err := r.readRun(buf, dst)
	if err == nil && r.records.complete() {
		_, err = r.records.next() // consume the end record now, as Next does
	}
	if err != nil {
		r.end(err)
	}
	if len(run) > len(dst) {
		return run, nil
	}
	return dst, r.err
}

func (r *remoteReader) readRun(buf []byte, dst [][]byte) ([][]byte, error) {
	if err := r.ctx.Err(); err != nil {
		return dst, err
	}
	left := int64(-1)
	if r.count >= 0 {
		left = r.count - r.records.blocks
	}
	return r.records.run(buf, left, dst)
}

// end finishes the exchange, and sets r.err to the error that later reads return. The argument is the result of
// the exchange, which is errEndOfRecords if the whole response was read successfully.
func (r *remoteReader) end(err error) {
	r.release(err)
	switch {
	case errors.Is(err, errEndOfRecords):
		r.err = io.EOF
		return
	case !errors.Is(err, chunkstore.ErrCorrupt):
		err = r.store.client.classify(r.ctx, err)
	}
	r.err = r.store.fail("read chunk "+r.id.String(), err)
}

// release ends the exchange, whose result is err. It returns the connection to the pool if the response was read
// completely, including its end record or failure record. After any other result, it closes the connection.
func (r *remoteReader) release(err error) {
	if r.conn == nil {
		return
	}
	var fromPeer *peerError
	if errors.Is(err, errEndOfRecords) || errors.As(err, &fromPeer) {
		r.conn.keep()
	} else {
		r.conn.drop()
	}
	r.conn = nil
}

// Close implements chunkstore.Reader.
func (r *remoteReader) Close() error {
	if r.err == nil {
		r.err = fmt.Errorf("read chunk %s: %w", r.id, fs.ErrClosed)
	}
	r.release(r.err)
	return nil
}
