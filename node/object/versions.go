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

// suspendedDocument is the value of the setting metadata.SettingVersioning after a client has suspended
// versioning. It is stored only below cluster version 7, where the registry does not support versioning. It makes
// Versioning report the suspended state to clients, but does not make the bucket versioned.
const suspendedDocument = `{"status":"SUSPENDED"}`

// Versioning returns the versioning state of a bucket, as it is reported to clients.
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
		return s.cfg.Registry.ChangeSetting(ctx, bucket, metadata.SettingVersioning, []byte(suspendedDocument))
	}
	return s.cfg.Registry.ConfigureBucket(ctx, metadata.BucketChange{Bucket: bucket, Versioning: state})
}

// ListVersions returns a page of the versions and delete markers in a bucket.
func (s *Service) ListVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error) {
	return s.cfg.Registry.ObjectVersions(ctx, bucket, q)
}

// isVersioned reports whether the registry keeps versions in a bucket, which it does once versioning has been
// enabled or suspended. A suspension below cluster version 7 does not count; see suspendedDocument.
func (s *Service) isVersioned(ctx context.Context, bucket string) (bool, error) {
	b, err := s.cfg.Registry.Bucket(ctx, bucket)
	return b.Versioning != metadata.Unversioned, err
}

// checkWritable refuses a write to a bucket that accepts no writes at present, for example during a point-in-time
// restore. It runs before the data is stored, and first looks at this node's copy of the bucket, which may be
// stale. If that copy accepts writes, the write goes ahead, because the registry checks again at commit. If it
// does not, checkWritable confirms the refusal with a linearizable read.
func (s *Service) checkWritable(ctx context.Context, bucket string) error {
	if cached, err := s.cfg.Registry.BucketPermissions(ctx, bucket); err != nil || cached.Closed() == nil && cached.ReadOnly() == nil {
		return err
	}
	b, err := s.cfg.Registry.Bucket(ctx, bucket)
	return cmp.Or(err, b.Closed(), b.ReadOnly())
}
