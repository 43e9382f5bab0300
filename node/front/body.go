package front

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/partstore/partstore/node/shares"
)

// Errors of a body.
var (
	// ErrIncompleteBody reports a body that ended before its announced length.
	ErrIncompleteBody = errors.New("body shorter than its declared length")
	// ErrBodyTooLarge reports a body that grew past the allowed size.
	ErrBodyTooLarge = errors.New("body too large")
	// ErrLongDocument reports a body that is longer than whoever reads it whole takes.
	ErrLongDocument = errors.New("document too long")
	// ErrSlowDocument reports a document or the fields of a form that took too long to arrive.
	ErrSlowDocument = fmt.Errorf("%w: it was sent too slowly", ErrIncompleteBody)
)

// Body is the body of a request, counted while it is read.
type Body struct {
	r         *http.Request
	limit     int64 // of what it may have
	announced int64 // -1: chunked
	read      int64
	ended     bool      // by its end or by an error
	last      time.Time // when that was
	room      *shares.Lease
	timed     time.Time // when the document that is being read began; zero for a payload

	authenticated bool
	reserved      int64 // see Reserve
}

// NewBody returns the body of a request, which may have so many bytes.
func NewBody(r *http.Request, limit int64) *Body {
	return &Body{r: r, limit: limit, announced: r.ContentLength, ended: r.ContentLength == 0}
}

// Read implements io.Reader. Whatever keeps the body from arriving in full is
// the client's or its connection's doing, hence ErrIncompleteBody.
func (b *Body) Read(p []byte) (int, error) {
	n, err := b.r.Body.Read(p)
	b.read += int64(n)
	if b.read > b.limit {
		return n, ErrBodyTooLarge
	}
	switch {
	case err == nil && !b.timed.IsZero() && time.Since(b.timed) > documentTime+time.Duration(b.read)*(time.Second/leastSpeed):
		return n, ErrSlowDocument
	case err == nil:
		return n, nil
	case errors.Is(err, ErrCutOff):
	case !errors.Is(err, io.EOF), b.announced >= 0 && b.read < b.announced:
		err = fmt.Errorf("%w: %d bytes read: %w", ErrIncompleteBody, b.read, err)
	}
	b.ended, b.last = true, time.Now()
	return n, err
}

// Received is how many bytes came, and when the last did: zero if some are still to come,
// and if there are none.
func (b *Body) Received() (bytes int64, last time.Time) { return b.read, b.last }

// Announced is the length the client gave, -1 for none.
func (b *Body) Announced() int64 { return b.announced }

// Share says to what clients share whose request this is, and counts what the body keeps in
// memory as his, until Release. When more is known of him it is called again.
func (b *Body) Share(ctx context.Context, client shares.Client, memory *shares.Pool, log *slog.Logger) context.Context {
	ctx = shares.With(ctx, client, lineOf(ctx, client, log))
	b.room.Release()
	b.room, b.authenticated = memory.Lease(ctx), client.User != ""
	return ctx
}

// Release gives back what the body kept in memory.
func (b *Body) Release() { b.room.Release() }

// Hold waits for memory for so many bytes of what the client sends.
func (b *Body) Hold(n int64) error {
	covered := min(n, b.reserved)
	if b.reserved, n = b.reserved-covered, n-covered; n == 0 {
		return nil
	}
	if !b.timed.IsZero() { // the wait is not the client's time
		defer func(began time.Time) { b.timed = b.timed.Add(time.Since(began)) }(time.Now())
	}
	return b.room.Queue(b.r.Context(), n)
}

// Reserve waits for n bytes for the response to a request without a body. Hold uses them first, and
// Unreserve returns the rest.
func (b *Body) Reserve(ctx context.Context, memory *shares.Pool, n int64) error {
	b.room.Release()
	b.room, b.reserved = memory.LeaseFor(ctx, shares.Reading), min(n, memory.Total())
	return b.room.Queue(ctx, n)
}

// Unreserve returns what is left of Reserve.
func (b *Body) Unreserve() {
	b.room.Return(b.reserved)
	b.reserved = 0
}

// documentTime is how long a document may take, in addition to its transfer at leastSpeed.
const documentTime = time.Minute

// LimitTime makes reads fail with ErrSlowDocument if they take too long in total, until end is called.
func (b *Body) LimitTime() (end func()) {
	b.timed = time.Now()
	return func() { b.timed = time.Time{} }
}

// All reads a body of at most limit bytes.
func (b *Body) All(limit int64) ([]byte, error) {
	if b.announced > limit {
		return nil, ErrLongDocument
	}
	return b.Unwrapped(b, limit)
}

// Unwrapped reads all that r makes of the body, at most limit bytes. It takes memory as
// they come, not as they are announced, and twice as much: for what they are copied from,
// and will be copied to.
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

// smallBody is the memory that reading a body begins with.
const smallBody = 2 << 10
