package object

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// Source is where the stubs of all migrating buckets have their data. Every method gets the stub's
// row. Clients see any error as 503: a stub exists, whatever its source says.
type Source interface {
	// Describe returns the headers (as Attributes), tags and lock of a stub. The Service stores them.
	Describe(ctx context.Context, stub metadata.Object) (metadata.Description, error)
	// Open returns length > 0 bytes of the very version that the stub stands for, or fails.
	Open(ctx context.Context, stub metadata.Object, offset, length int64) (io.ReadCloser, error)
	// Part locates the nth part, counted from 1, of a stub with a multipart ETag, and says how many
	// parts it has. If n is above that count, only the count matters. A count of 0 means that the
	// source does not tell its part boundaries.
	Part(ctx context.Context, stub metadata.Object, n int) (part Span, count int, err error)
	// Fill copies a stub now. It returns nil or metadata.ErrStubGone if the stub no longer exists.
	Fill(ctx context.Context, stub metadata.Object) error
	// Queue asks for a stub to be copied soon, because a client has read it. It does not block.
	Queue(stub metadata.Object)
}

// stubRegistry is what a Service needs of the registry for stubs.
type stubRegistry interface {
	DescribeStub(ctx context.Context, stub metadata.Object, d metadata.Description) (metadata.Object, error)
}

var _ stubRegistry = (*metadata.Raft)(nil)

// SetSource says where stubs have their data. Until it is called, reading a stub fails with 503.
func (s *Service) SetSource(source Source) { s.source.Store(&source) }

// askSource hides the source's error from the client, which must take it neither for a 404 nor for
// a fault of its own request, and must not learn the source's address.
func (s *Service) askSource(ctx context.Context, stub *metadata.Object, ask func(Source) error) error {
	source := s.source.Load()
	if source == nil {
		return metadata.ErrStub
	}
	return s.sourceError(ctx, stub, ask(*source))
}

func (s *Service) sourceError(ctx context.Context, stub *metadata.Object, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	s.cfg.Logger.WarnContext(ctx, "cannot read an object from the source of its migration", "bucket", stub.Bucket, "key", stub.Key, "version", stub.Version(), "err", err)
	return metadata.ErrStub
}

// described runs a lookup, and returns a stub only with its headers, tags and lock.
func (s *Service) described(ctx context.Context, lookup func() (metadata.Object, error)) (metadata.Object, error) {
	for range maxCopyTries {
		o, err := lookup()
		if err != nil || o.Stub != metadata.StubListed {
			return o, err
		}
		now, err := s.describe(ctx, o)
		if err == nil {
			return now, nil
		}
		if !errors.Is(err, metadata.ErrStubGone) {
			return metadata.Object{}, err
		}
	}
	return metadata.Object{}, metadata.ErrStub
}

func (s *Service) describe(ctx context.Context, stub metadata.Object) (metadata.Object, error) {
	var d metadata.Description
	err := s.askSource(ctx, &stub, func(source Source) (err error) {
		d, err = source.Describe(ctx, stub)
		return err
	})
	r, ok := s.cfg.Registry.(stubRegistry)
	if err != nil || !ok {
		return stub, cmp.Or(err, metadata.ErrStub)
	}
	now, err := r.DescribeStub(ctx, stub, d)
	if !errors.Is(err, metadata.ErrStubGone) && !errors.Is(err, metadata.ErrUnavailable) { // such as too many tags
		err = s.sourceError(ctx, &stub, err)
	}
	return now, err
}

// lookup is ObjectVersion with a stub described.
func (s *Service) lookup(ctx context.Context, t Target) (metadata.Object, error) {
	return s.described(ctx, func() (metadata.Object, error) { return s.versions().ObjectVersion(ctx, t.Bucket, t.Key, t.VersionID) })
}

// fill copies a stub now. Unless that fails, it returns ErrObjectChanged: the caller must look again.
func (s *Service) fill(ctx context.Context, stub metadata.Object) error {
	err := s.askSource(ctx, &stub, func(source Source) error {
		if err := source.Fill(ctx, stub); !errors.Is(err, metadata.ErrStubGone) {
			return err
		}
		return nil
	})
	return cmp.Or(err, metadata.ErrObjectChanged)
}

// StatStoredParts is StatParts for a caller that needs the parts: it copies a stub first.
func (s *Service) StatStoredParts(ctx context.Context, t Target) (metadata.Object, []metadata.Part, error) {
	for range maxCopyTries {
		o, parts, err := s.StatParts(ctx, t)
		if err != nil || o.Stub == metadata.NoStub {
			return o, parts, err
		}
		if err := s.fill(ctx, o); !errors.Is(err, metadata.ErrObjectChanged) {
			return metadata.Object{}, nil, err
		}
	}
	return metadata.Object{}, nil, metadata.ErrStub
}

// openStub returns a Reader that streams from the source. It knows the nth part, if n > 0.
func (s *Service) openStub(ctx context.Context, t Target, stub metadata.Object, n int) (*Reader, error) {
	span, count := Span{Length: stub.Size}, 1
	if n > 0 && strings.Contains(stub.ETag, "-") {
		err := s.askSource(ctx, &stub, func(source Source) (err error) {
			span, count, err = source.Part(ctx, stub, n)
			if err == nil && n <= count && (span.Offset < 0 || span.Length < 0 || span.Length > stub.Size-span.Offset) {
				err = fmt.Errorf("part %d has %d bytes at offset %d, in an object of %d bytes", n, span.Length, span.Offset, stub.Size)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if count <= 0 { // the copy decides where the parts end
		o, parts, err := s.StatStoredParts(ctx, t)
		if err != nil {
			return nil, err
		}
		return s.OpenParts(o, parts)
	}
	o := &Reader{service: s, info: stub, count: count}
	if o.info.Parts = count; n > 0 && n <= count {
		o.before, o.starts, o.parts = n-1, []int64{span.Offset}, []metadata.Part{{Size: span.Length}}
	}
	return o, nil
}

// stubRange is Range for a stub.
func (o *Reader) stubRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	r := &stubReader{left: length, fail: func(err error) error { return o.service.sourceError(ctx, &o.info, err) }}
	err := o.service.askSource(ctx, &o.info, func(source Source) (err error) {
		if r.body, err = source.Open(ctx, o.info, offset, length); err == nil {
			source.Queue(o.info)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

// stubReader yields exactly the bytes that were asked for, or an error.
type stubReader struct {
	body io.ReadCloser
	left int64
	fail func(error) error
}

func (r *stubReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.body.Read(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	switch {
	case err == nil, errors.Is(err, io.EOF) && r.left == 0:
		return n, nil
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	return 0, r.fail(err) // without the bytes, which could complete a response that the source has just found wrong
}

func (r *stubReader) Close() error { return r.body.Close() }

// deleteVersions is DeleteVersions. In a bucket with object lock, the registry refuses to delete a
// stub whose lock it does not know, so such stubs are described and deleted again.
func (s *Service) deleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, bypass bool) ([]metadata.DeleteOutcome, error) {
	outcomes, err := s.versionWriter().DeleteVersions(ctx, bucket, list, bypass)
	retries := newDeleters()
	for i := range outcomes {
		if !errors.Is(outcomes[i].Err, metadata.ErrStub) {
			continue
		}
		retries.start(func() {
			if _, err := s.lookup(ctx, Target{Bucket: bucket, Key: list[i].Key, VersionID: list[i].ID}); err != nil && !IsAbsent(err) {
				outcomes[i].Err = err
			} else if again, err := s.versionWriter().DeleteVersions(ctx, bucket, list[i:i+1], bypass); err != nil {
				outcomes[i].Err = err
			} else {
				outcomes[i] = again[0]
			}
		})
	}
	retries.Wait()
	return outcomes, err
}
