package front

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/node/shares"
)

// Bounds of what is read and thrown away after an error, so that a client that
// sends everything before it listens still hears the answer.
const (
	lingerBytes = 64 << 20
	lingerTime  = 5 * time.Second
	// smallRest is what net/http throws away by itself.
	smallRest = 128 << 10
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
	b.room = memory.Lease(ctx)
	return ctx
}

// Release gives back what the body kept in memory.
func (b *Body) Release() { b.room.Release() }

// Hold waits for memory for so many bytes of what the client sends.
func (b *Body) Hold(n int64) error { return b.room.Wait(b.r.Context(), n, shares.Patience) }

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

// Leave answers a request whose body will not be used. A rest too long for
// net/http to swallow is read on after the answer, for a while: closing the
// connection under a client that is still sending would cost it the answer.
func (b *Body) Leave(w http.ResponseWriter, answer func()) {
	if !b.lingers() {
		answer()
		return
	}
	rc := http.NewResponseController(w)
	if rc.EnableFullDuplex() != nil {
		answer()
		return
	}
	w.Header().Set("Connection", "close")
	answer()
	if rc.Flush() == nil && rc.SetReadDeadline(time.Now().Add(lingerTime)) == nil {
		_, _ = io.CopyN(io.Discard, b.r.Body, lingerBytes)
	}
}

// lingers reports whether the client is still sending a long body. One that
// waits for "100 Continue" and never got it is not.
func (b *Body) lingers() bool {
	waiting := b.read == 0 && strings.EqualFold(b.r.Header.Get("Expect"), "100-continue")
	small := b.announced >= 0 && b.announced-b.read <= smallRest
	return b.r.ProtoMajor == 1 && !b.ended && !waiting && !small
}
