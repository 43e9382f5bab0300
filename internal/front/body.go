package front

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/partstore/partstore/internal/shares"
)

// Errors from reading a request body. A document is a body that the handler reads into memory, such as XML or
// JSON, as opposed to object data, which is streamed.
var (
	// ErrIncompleteBody reports a body that ended before its announced length.
	ErrIncompleteBody = errors.New("body shorter than its declared length")
	// ErrBodyTooLarge reports a body that grew past the allowed size.
	ErrBodyTooLarge = errors.New("body too large")
	// ErrLongDocument reports a document that exceeds the limit given to All or Unwrapped.
	ErrLongDocument = errors.New("document too long")
	// ErrSlowDocument reports that a body of any kind stalled, or that a document or the fields of a form took too
	// long to arrive. The same request may succeed if it is sent again.
	ErrSlowDocument = fmt.Errorf("%w: it was sent too slowly", ErrIncompleteBody)
)

// Body wraps the body of a request. It counts the bytes read, and enforces size and time limits. It also accounts
// for the memory that the request uses. That memory comes from a shares.Pool, the node's memory budget, which is
// divided fairly among clients.
type Body struct {
	r         *http.Request
	limit     int64 // maximum size in bytes
	announced int64 // the Content-Length, or -1 for a chunked body
	read      int64
	ended     bool      // reading has reached EOF or failed
	last      time.Time // when reading ended
	lease     *shares.Lease
	// when LimitTime was called, plus the time since spent waiting for memory; zero if no time limit applies
	limitStart time.Time

	authenticated bool
	reserved      int64 // bytes that Reserve has obtained and Hold has not used yet

	turn *shares.Lease // held from Reserve until the response is built
}

// NewBody wraps the body of r. Reading more than limit bytes fails with ErrBodyTooLarge.
func NewBody(r *http.Request, limit int64) *Body {
	return &Body{r: r, limit: limit, announced: r.ContentLength, ended: r.ContentLength == 0}
}

// Read implements io.Reader. It wraps read errors in ErrIncompleteBody, because they are the fault of the client
// or its connection, and in ErrSlowDocument if the body stalled. It does not wrap ErrCutOff, which means that this
// node disconnected a slow client.
func (b *Body) Read(p []byte) (int, error) {
	n, err := b.r.Body.Read(p)
	b.read += int64(n)
	if b.read > b.limit {
		return n, ErrBodyTooLarge
	}
	switch {
	case err == nil && !b.limitStart.IsZero() && time.Since(b.limitStart) > documentTime+time.Duration(b.read)*(time.Second/minSpeed):
		return n, ErrSlowDocument
	case err == nil:
		return n, nil
	case errors.Is(err, ErrCutOff):
	case errors.Is(err, os.ErrDeadlineExceeded), hasStalled(b.r.Context()): // net/http hides the cause at the end of a chunked body
		err = fmt.Errorf("%w: %d bytes read: %w", ErrSlowDocument, b.read, err)
	case !errors.Is(err, io.EOF), b.announced >= 0 && b.read < b.announced:
		err = fmt.Errorf("%w: %d bytes read: %w", ErrIncompleteBody, b.read, err)
	}
	b.ended, b.last = true, time.Now()
	return n, err
}

// Received returns the number of bytes read so far and the time at which the body ended. The time is zero if the
// body has not ended yet, or if the request has no body.
func (b *Body) Received() (bytes int64, last time.Time) { return b.read, b.last }

// Announced returns the Content-Length of the request, or -1 if it is unknown.
func (b *Body) Announced() int64 { return b.announced }

// Share attributes the request to the given client, and returns a context that identifies this client to package
// shares. From now until Release, Hold takes its bytes from the given memory pool, and charges them to that
// client. Call Share again after authentication, when the client's user is known.
func (b *Body) Share(ctx context.Context, client shares.Client, memory *shares.Pool, log *slog.Logger) context.Context {
	ctx = shares.With(ctx, client, lineOf(ctx, client, log))
	b.lease.Release()
	b.lease, b.authenticated = memory.Lease(ctx), client.User != ""
	return ctx
}

// Release returns all of the request's memory to the pool.
func (b *Body) Release() {
	b.turn.Release()
	b.lease.Release()
}

// Hold charges n bytes to the request, for data that the request keeps in memory. It first uses any bytes that
// Reserve has obtained. It takes the rest from the memory pool, and waits if the pool does not have enough.
func (b *Body) Hold(n int64) error {
	b.turn.Release() // requests that wait for a turn hold memory
	covered := min(n, b.reserved)
	if b.reserved, n = b.reserved-covered, n-covered; n == 0 {
		return nil
	}
	if !b.limitStart.IsZero() { // time spent waiting for memory does not count against the client
		defer func(began time.Time) { b.limitStart = b.limitStart.Add(time.Since(began)) }(time.Now())
	}
	return b.lease.Queue(b.r.Context(), n)
}

// Reserve takes n bytes from the memory pool in advance, waiting if necessary. It is for a request that has no
// body but needs memory to build its response. Hold uses the reserved bytes before it takes more, and Unreserve
// returns the unused ones. Until either is called, the request also has a turn to compute.
func (b *Body) Reserve(ctx context.Context, memory *shares.Pool, n int64) error {
	b.Release()
	b.lease, b.reserved = memory.LeaseFor(ctx, shares.Reading), min(n, memory.Total())
	if err := b.lease.Queue(ctx, n); err != nil {
		return err
	}
	b.turn = memory.AwaitTurn(ctx)
	return nil
}

// Unreserve returns the bytes that Reserve took and Hold has not used.
func (b *Body) Unreserve() {
	b.turn.Release()
	b.lease.Return(b.reserved)
	b.reserved = 0
}

// documentTime is how long a client may take to send a document, in addition to the time that the transfer would
// take at minSpeed bytes per second.
const documentTime = time.Minute

// LimitTime applies the time limit for documents (see documentTime) until the returned function is called. Once
// the limit is exceeded, Read returns ErrSlowDocument.
func (b *Body) LimitTime() (end func()) {
	b.limitStart = time.Now()
	return func() { b.limitStart = time.Time{} }
}

// All reads the whole body into memory. It returns ErrLongDocument if the body has more than limit bytes.
func (b *Body) All(limit int64) ([]byte, error) {
	if b.announced > limit {
		return nil, ErrLongDocument
	}
	return b.Unwrapped(b, limit)
}

// Unwrapped is like All, but reads from r. r must be a reader on top of b, such as a decoder. Unwrapped takes
// memory from the pool as the bytes arrive, and does not trust the announced length. It takes twice the size of
// its buffer, because the data is copied when the buffer grows and again when the caller parses it.
func (b *Body) Unwrapped(r io.Reader, limit int64) ([]byte, error) {
	defer b.LimitTime()()
	var text []byte
	for {
		if len(text) == cap(text) {
			more := int(min(int64(max(len(text), smallBody)), limit+1-int64(len(text))))
			if err := b.Hold(2 * int64(more)); err != nil {
				return nil, err
			}
			text = append(make([]byte, 0, len(text)+more), text...)
		}
		n, err := r.Read(text[len(text):cap(text)])
		text = text[:len(text)+n]
		switch {
		case int64(len(text)) > limit:
			return nil, ErrLongDocument
		case err == io.EOF:
			return text, nil
		case err != nil:
			return nil, err
		}
	}
}

// smallBody is the initial size of the buffer in Unwrapped.
const smallBody = 2 << 10
