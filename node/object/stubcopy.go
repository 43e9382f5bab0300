package object

import (
	"context"
	"errors"
	"hash/crc32"
	"io"

	"github.com/partstore/partstore/metadata"
)

// A source may lose a version as soon as it is copied, as when MinIO's files are freed. A request that began on the
// stub then goes on with the copy.

var errCopyDiffers = errors.New("the copy differs from the bytes that the source has sent")

// copyOf returns the version that a stub has become, or metadata.ErrStub if it has not been copied.
func (s *Service) copyOf(ctx context.Context, stub metadata.Object) (*Reader, error) {
	o, list, err := s.cfg.Registry.VersionPartList(ctx, stub.Bucket, stub.Key, stub.Version())
	if err != nil || o.Stub != metadata.NoStub || o.ETag != stub.ETag || o.Size != stub.Size || !o.Modified.Equal(stub.Modified) {
		return nil, metadata.ErrStub
	}
	return s.openList(o, list, o.Parts)
}

// switchToCopy reads the bytes that were already returned once more, because the source may have failed by sending
// wrong ones.
func (r *stubReader) switchToCopy() error {
	open := r.openCopy
	r.openCopy = nil
	body, err := open()
	if err != nil {
		return err
	}
	_ = r.body.Close() // it has failed
	r.body = body
	sum := crc32.NewIEEE()
	if _, err := io.CopyN(sum, body, r.sent); err != nil {
		return err
	}
	if sum.Sum32() != r.sum {
		return errCopyDiffers
	}
	return nil
}
