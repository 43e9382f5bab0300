package object

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
)

// Source gives access to the stores that buckets are being migrated from. A stub is an object version that a
// migration has listed, but whose data is still at such a source. Every method receives the stub's row from the
// registry.
//
// The Service reports any error of a Source to clients as status 503. It never reports 404, even if the source
// does, because the object exists in this cluster.
type Source interface {
	// Describe fetches the headers, tags and object lock settings of a stub. The headers must be in the format of
	// the type Attributes. The Service stores the result in the registry.
	Describe(ctx context.Context, stub metadata.Object) (metadata.Description, error)
	// Open returns length bytes, starting at offset, of exactly the version that the stub represents. length is
	// always positive.
	Open(ctx context.Context, stub metadata.Object, offset, length int64) (io.ReadCloser, error)
	// Part returns the byte range of the nth part, counted from 1, and the total number of parts. It is called
	// only for a stub whose ETag shows that it came from a multipart upload. If n exceeds count, the range is
	// ignored. A count of 0 means that the source does not reveal its part boundaries.
	Part(ctx context.Context, stub metadata.Object, n int) (part Span, count int, err error)
	// Fill copies the stub's data into this cluster now. If the stub no longer exists, it returns nil or
	// metadata.ErrStubGone.
	Fill(ctx context.Context, stub metadata.Object) error
	// Queue requests that a stub be copied soon, because a client has read it. It does not block.
	Queue(stub metadata.Object)
	// PreviewStub returns the properties that the stub will have once it is copied.
	PreviewStub(ctx context.Context, stub metadata.Object) (StubPreview, error)
	// StubChecksum computes the checksum of a stub that has one part and is not empty.
	StubChecksum(ctx context.Context, stub metadata.Object) (metadata.Checksum, error)
	// StubSSE returns the encryption that the stub will have.
	StubSSE(ctx context.Context, stub metadata.Object) (sse.Mode, error)
}

// SetSource sets the Source for stubs. Until it is called, reading a stub fails with status 503.
func (s *Service) SetSource(source Source) { s.source.Store(&source) }

// askSource calls the function `ask` with the Source. If that function fails, askSource logs the error and returns
// metadata.ErrStub instead, which the APIs report as status 503. The client must not mistake the source's error
// for a 404 or for a fault in its own request, and must not learn the source's address.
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

// maxStubLookups limits how often a stub is looked up again. Clients cannot cause more than one repetition, because
// what they write is not a stub.
const maxStubLookups = 8

// described calls lookup and returns the object that it finds. If the object is a stub whose headers, tags and
// object lock settings are not known yet, described fetches and stores them, and returns the updated stub.
func (s *Service) described(ctx context.Context, lookup func() (metadata.Object, error)) (metadata.Object, error) {
	for range maxStubLookups {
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
	if err != nil {
		if _, notCopied := s.copyOf(ctx, stub); notCopied == nil {
			return stub, metadata.ErrStubGone
		}
	}
	if err != nil {
		return stub, err
	}
	now, err := s.cfg.Registry.DescribeStub(ctx, stub, d)
	if !errors.Is(err, metadata.ErrStubGone) && !errors.Is(err, metadata.ErrUnavailable) { // the registry refused the metadata, such as too many tags
		err = s.sourceError(ctx, &stub, err)
	}
	return now, err
}

// StubPreview holds properties that the registry stores only once a stub has been copied.
type StubPreview struct {
	Checksum  metadata.Checksum // as the source stored it; see StubChecksum
	Parts     int               // the number of parts that a composite checksum covers
	Encrypted bool              // the copy will use SSE-S3, if SSE is not set
	SSE       sse.Mode          // the encryption of the copy
}

// PreviewStub asks the source for the properties that o will have once it is copied. It returns the zero value if
// o is not a stub, or if the source does not tell. These properties are optional in a response, so a failure of the
// source is no error.
func (s *Service) PreviewStub(ctx context.Context, o metadata.Object) StubPreview {
	if source := s.source.Load(); o.Stub != metadata.NoStub && source != nil {
		if preview, err := (*source).PreviewStub(ctx, o); err == nil {
			preview.SSE = requestedSSE(preview.SSE, preview.Encrypted)
			return preview
		}
	}
	return StubPreview{}
}

// StubChecksum returns the checksum to send with a stub whose preview has one. MinIO may have stored a wrong one for
// an object that CopyObject made, so the data is read, unless it is from a multipart upload. The result is the zero
// value if the stub is too large for that, or cannot be read.
func (s *Service) StubChecksum(ctx context.Context, stub metadata.Object, preview StubPreview) (sum metadata.Checksum) {
	if preview.Parts > 0 || stub.Size == 0 {
		return preview.Checksum
	}
	_ = s.askSource(ctx, &stub, func(source Source) (err error) { // it logs the error
		sum, err = source.StubChecksum(ctx, stub)
		return err
	})
	return sum
}

// MigratedSSE returns the encryption for the copy of an object that has the encryption source in another store. An
// SSE-KMS object keeps its key if this cluster has one of that name, even a disabled one. Otherwise it gets the
// bucket's default KMS key, or else the cluster's. Before cluster version 9 it gets SSE-S3. An unencrypted object
// gets the bucket's default encryption.
func (s *Service) MigratedSSE(ctx context.Context, bucket string, source sse.Mode) (sse.Mode, error) {
	switch {
	case !source.Encrypts():
		return s.cfg.Registry.DefaultEncryption(ctx, bucket)
	case !source.IsKMS() || s.cfg.KMS == nil || s.cfg.Registry.Require(metadata.Version9) != nil:
		return sse.Mode{Algorithm: sse.S3}, nil
	}
	if (sse.Mode{Algorithm: sse.KMS, Context: source.Context}).Validate() != nil {
		source.Context = ""
	}
	if source.KeyID != "" && source.Validate() == nil {
		switch _, err := s.cfg.KMS.Resolve(kms.WithUser(ctx, metadata.RootUser), source); {
		case err == nil, errors.Is(err, metadata.ErrKMSKeyDisabled):
			return source, nil
		case !errors.Is(err, metadata.ErrKMSKeyNotFound):
			return source, err
		}
	}
	byDefault, err := s.cfg.Registry.DefaultEncryption(ctx, bucket)
	source.KeyID = cmp.Or(byDefault.KeyID, s.cfg.KMS.DefaultKey())
	return source, err
}

// inheritedSSE returns the encryption that a copy inherits from o. A stub has no data key, so its source is asked.
func (s *Service) inheritedSSE(ctx context.Context, o metadata.Object) (m sse.Mode, err error) {
	if o.Stub == metadata.NoStub {
		return sse.Of(o.DataKey), nil
	}
	err = s.askSource(ctx, &o, func(source Source) (err error) {
		m, err = source.StubSSE(ctx, o)
		return err
	})
	return m, err
}

// lookup reads a version from the registry, and fetches its metadata if it is a stub. It checks no permissions.
func (s *Service) lookup(ctx context.Context, t Target) (metadata.Object, error) {
	return s.described(ctx, func() (metadata.Object, error) {
		return s.cfg.Registry.ObjectVersion(ctx, t.Bucket, t.Key, t.VersionID)
	})
}

// fill copies a stub's data now. On success it returns metadata.ErrObjectChanged, because the caller must look up
// the object again.
func (s *Service) fill(ctx context.Context, stub metadata.Object) error {
	err := s.askSource(ctx, &stub, func(source Source) error {
		if err := source.Fill(ctx, stub); !errors.Is(err, metadata.ErrStubGone) {
			return err
		}
		return nil
	})
	return cmp.Or(err, metadata.ErrObjectChanged)
}

// StatStoredParts is like Stat, but also returns the object's list of parts, which reads its records only when they are
// needed. If the object is a stub, it first copies the data, so that the object has part records.
func (s *Service) StatStoredParts(ctx context.Context, t Target) (metadata.Object, metadata.PartList, error) {
	for range maxStubLookups {
		var parts metadata.PartList
		o, err := s.described(ctx, func() (o metadata.Object, err error) {
			o, parts, err = s.cfg.Registry.VersionPartList(ctx, t.Bucket, t.Key, t.VersionID)
			return o, err
		})
		if err := t.authorize(o, err); err != nil {
			return metadata.Object{}, metadata.PartList{}, err
		}
		if o.Stub == metadata.NoStub {
			return o, parts, nil
		}
		if err := s.fill(ctx, o); !errors.Is(err, metadata.ErrObjectChanged) {
			return metadata.Object{}, metadata.PartList{}, err
		}
	}
	return metadata.Object{}, metadata.PartList{}, metadata.ErrStub
}

// openStub returns a Reader that streams a stub's data from the source. It also finds the range of the
// nth part, for Reader.Part.
func (s *Service) openStub(ctx context.Context, t Target, stub metadata.Object, n int) (*Reader, error) {
	span, count := Span{Length: stub.Size}, 1
	if strings.Contains(stub.ETag, "-") {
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
	if count <= 0 { // the source hides its part boundaries, so copy the object and use the parts of the copy
		if _, _, err := s.StatStoredParts(ctx, t); err != nil {
			return nil, err
		}
		return s.Read(ctx, t)
	}
	o := &Reader{service: s, info: stub, count: count}
	if o.info.Parts = count; n <= count {
		o.selected = metadata.PartRun{Parts: []metadata.Part{{Size: span.Length}}, Before: n - 1, Offset: span.Offset}
	}
	return o, nil
}

// stubRange implements Range for a stub.
func (o *Reader) stubRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	r := &stubReader{left: length, fail: func(err error) error { return o.service.sourceError(ctx, &o.info, err) }}
	r.openCopy = func() (io.ReadCloser, error) {
		copied, err := o.service.copyOf(ctx, o.info)
		if err != nil {
			return nil, err
		}
		return copied.openRange(ctx, offset, length, false)
	}
	var refused error // by the KMS key that the copy will have, which is no failure of the source
	err := o.service.askSource(ctx, &o.info, func(source Source) (err error) {
		switch r.body, err = source.Open(ctx, o.info, offset, length); {
		case err == nil:
			source.Queue(o.info)
		case errors.Is(err, kms.ErrDenied), errors.Is(err, metadata.ErrKMSKeyDisabled):
			refused, err = err, nil
		}
		return err
	})
	if errors.Is(err, metadata.ErrStub) {
		return r.openCopy()
	}
	if err = cmp.Or(err, refused); err != nil {
		return nil, err
	}
	return r, nil
}

// stubReader returns exactly the requested number of bytes from the source, or an error.
type stubReader struct {
	body io.ReadCloser
	left int64
	fail func(error) error
	err  error // set once a read has failed

	openCopy func() (io.ReadCloser, error) // opens the same range; nil once it has been tried
	sent     int64
	sum      uint32 // the CRC of the bytes that were sent
}

func (r *stubReader) Read(p []byte) (int, error) {
	if r.left == 0 || r.err != nil {
		return 0, cmp.Or(r.err, io.EOF)
	}
	n, err := r.body.Read(p[:min(int64(len(p)), r.left)])
	switch {
	case err == nil, errors.Is(err, io.EOF) && int64(n) == r.left:
		r.left -= int64(n)
		r.sent += int64(n)
		r.sum = crc32.Update(r.sum, crc32.IEEETable, p[:n])
		return n, nil
	case r.openCopy != nil && r.switchToCopy() == nil:
		return r.Read(p)
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	// withhold the n bytes: if they were the last ones, the client would take the failed response for complete
	r.err = r.fail(err)
	return 0, r.err
}

func (r *stubReader) Close() error { return r.body.Close() }

// deleteVersions calls the registry's DeleteVersions. In a bucket with object lock, the registry refuses to delete
// a stub whose retention and legal hold have not been fetched from the source yet. For such a stub, deleteVersions
// fetches them and tries again. bypass allows deleting versions under governance retention.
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
