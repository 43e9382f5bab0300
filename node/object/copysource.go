package object

import (
	"context"
	"io"

	"github.com/partstore/partstore/node/erasure"
)

// lazyBody opens the source of a copy at its first read. A copy that waits in the queue then holds
// neither memory nor connections.
type lazyBody struct {
	open func() (io.ReadCloser, error)
	body io.ReadCloser
}

func (b *lazyBody) Read(p []byte) (int, error) {
	if b.body == nil {
		body, err := b.open()
		if err != nil {
			return 0, err
		}
		b.body = body
	}
	return b.body.Read(p)
}

func (b *lazyBody) close() {
	if b.body != nil {
		_ = b.body.Close() // what was read is verified
	}
}

// payload returns a range of the object as the payload of a write, which reserves the memory for
// reading together with its own. The caller must call done.
func (o *Reader) payload(ctx context.Context, s Span) (p Payload, done func()) {
	body := &lazyBody{open: func() (io.ReadCloser, error) { return o.openRange(ctx, s.Offset, s.Length, true) }}
	return Payload{Body: body, Size: s.Length, source: erasure.Copy(o.widest, s.Length)}, body.close
}
