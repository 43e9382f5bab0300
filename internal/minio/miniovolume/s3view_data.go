package miniovolume

import (
	"context"
	"errors"
	"io"
)

// maxBadSpots limits the failed reads that a view remembers.
const maxBadSpots = 1024

type versionName struct{ bucket, key, id string }

// openData returns a range of a version, which must not be empty.
//
// Once a response has begun, HTTP can report damage only by closing the connection. To give the reason
// in an error response, openData reads the first byte in advance, and also the byte at which an earlier
// read of the version failed.
func (s *s3View) openData(ctx context.Context, v Version, offset, length int64) (io.ReadCloser, error) {
	s.mu.Lock()
	spot, failed := s.badSpot[versionName{v.Bucket, v.Key, v.ID}]
	s.mu.Unlock()
	if failed && spot > offset && spot < offset+length {
		probe, err := s.openChecked(ctx, v, spot, 1)
		if err != nil {
			return nil, err
		}
		_ = probe.Close() // nothing was written
	}
	return s.openChecked(ctx, v, offset, length)
}

func (s *s3View) openChecked(ctx context.Context, v Version, offset, length int64) (io.ReadCloser, error) {
	data, err := s.volume.Read(v, offset, length)
	if err != nil {
		return nil, err
	}
	b := &dataBody{ReadCloser: data, ctx: ctx, view: s, name: versionName{v.Bucket, v.Key, v.ID}, offset: offset, first: make([]byte, 1)}
	if _, err := io.ReadFull(data, b.first); err != nil {
		return nil, errors.Join(err, data.Close())
	}
	return b, nil
}

func (s *s3View) noteBadSpot(name versionName, offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.badSpot == nil || len(s.badSpot) >= maxBadSpots {
		s.badSpot = map[versionName]int64{}
	}
	s.badSpot[name] = offset
}

// dataBody is the body of a response to GetObject.
type dataBody struct {
	io.ReadCloser
	ctx    context.Context
	view   *s3View
	name   versionName
	offset int64  // of the next byte that Read returns
	first  []byte // read in advance, and not returned yet
}

func (b *dataBody) Read(p []byte) (n int, err error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	if len(b.first) > 0 {
		n = copy(p, b.first)
		b.first = b.first[n:]
	} else {
		n, err = b.ReadCloser.Read(p)
	}
	b.offset += int64(n)
	if e, ok := errors.AsType[*UnreadableError](err); ok {
		b.view.noteBadSpot(b.name, b.offset)
		return n, unreadable(e) // it does not wrap io.ErrUnexpectedEOF, which callers take for a broken connection
	}
	return n, err
}
