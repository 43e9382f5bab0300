package object

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
)

// MarkerError reports a lookup that found a delete marker. It wraps metadata.ErrObjectNotFound,
// or ErrDeleteMarker if the request named the marker's ID.
type MarkerError struct {
	VersionID metadata.VersionID
	Modified  time.Time
	ByID      bool
}

func (e *MarkerError) Error() string { return fmt.Sprintf("%v (marker %s)", e.Unwrap(), e.VersionID) }

func (e *MarkerError) Unwrap() error {
	if e.ByID {
		return ErrDeleteMarker
	}
	return metadata.ErrObjectNotFound
}

// IsAbsent reports whether a lookup failed because there is no such object or version, or only
// a delete marker.
func IsAbsent(err error) bool {
	return errors.Is(err, metadata.ErrObjectNotFound) || errors.Is(err, metadata.ErrVersionNotFound) || errors.Is(err, ErrDeleteMarker)
}

// suspendedDocument is how a cluster below version 7 stores that versioning is suspended. It is
// only reported back, and does not make the bucket versioned.
const suspendedDocument = `{"status":"SUSPENDED"}`

// Versioning returns the state to report to a client that asks for it.
func (s *Service) Versioning(ctx context.Context, bucket string) (metadata.VersioningState, error) {
	b, err := s.cfg.Registry.Bucket(ctx, bucket)
	if err != nil || b.Versioning != metadata.Unversioned {
		return b.Versioning, err
	}
	document, err := s.cfg.Registry.Setting(ctx, bucket, metadata.SettingVersioning)
	if string(document) == suspendedDocument {
		return metadata.VersioningSuspended, err
	}
	return metadata.Unversioned, err
}

// SetVersioning enables or suspends versioning.
func (s *Service) SetVersioning(ctx context.Context, bucket string, state metadata.VersioningState) error {
	if state == metadata.VersioningSuspended && !s.hasVersions() {
		return s.editor().ChangeSetting(ctx, bucket, metadata.SettingVersioning, []byte(suspendedDocument))
	}
	return s.versions().ConfigureBucket(ctx, metadata.BucketChange{Bucket: bucket, Versioning: state})
}

// ListVersions returns a page of the versions and delete markers in a bucket.
func (s *Service) ListVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error) {
	return s.versions().ObjectVersions(ctx, bucket, q)
}

// isVersioned reports whether versioning was ever enabled or suspended in a bucket.
func (s *Service) isVersioned(ctx context.Context, bucket string) (bool, error) {
	b, err := s.cfg.Registry.Bucket(ctx, bucket)
	return b.Versioning != metadata.Unversioned, err
}

// checkWritable refuses a write before its payload is stored in vain. It trusts the cached
// bucket only to let the write go on: the registry decides again at commit.
func (s *Service) checkWritable(ctx context.Context, bucket string) error {
	if editor, ok := s.cfg.Registry.(Editor); ok {
		if cached, err := editor.BucketRights(ctx, bucket); err != nil || cached.Closed() == nil && cached.ReadOnly() == nil {
			return err
		}
	}
	b, err := s.cfg.Registry.Bucket(ctx, bucket)
	return cmp.Or(err, b.Closed(), b.ReadOnly())
}
