package object

import (
	"context"
	"io"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// lazyBody opens the source of a copy at the first call of Read. A write waits until it can reserve memory, and
// reads its body only after that. With a lazyBody, a copy holds no read buffers or connections during that wait.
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
		_ = b.body.Close() // the data was verified as it was read, so a close error does not matter
	}
}

// payload returns a Payload, the body of a write, that reads the range s of the object. A copy uses that Payload
// to write the destination object. The memory that the write reserves includes the buffers for reading the range.
// The caller must call the function `done` after the write.
func (o *Reader) payload(ctx context.Context, s Span) (p Payload, done func()) {
	body := &lazyBody{open: func() (io.ReadCloser, error) { return o.openRange(ctx, s.Offset, s.Length, true) }}
	return Payload{Body: body, Size: s.Length, source: erasure.Copy(o.widest(s), s.Length)}, body.close
}

// widest returns a scheme that is at least as wide as that of every part of a range.
func (o *Reader) widest(s Span) layout.Scheme {
	run, _ := o.list.Run(metadata.PartSelection{Offset: s.Offset, Length: s.Length}) // the read reports an error
	widest := widestIn(run, layout.Scheme{})
	if o.info.Stub == metadata.NoStub && endOf(run) < s.Offset+s.Length { // cheaper than reading all records
		for _, g := range o.service.cfg.Holders.View().Groups {
			if !g.Ended {
				widest = wider(widest, g.Scheme)
			}
		}
	}
	return widest
}
