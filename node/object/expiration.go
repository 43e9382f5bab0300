package object

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Expiration says when an object expires, and gives the ID of the lifecycle rule that expires it.
type Expiration struct {
	At   time.Time // zero if no rule expires the object
	Rule string
}

// Expiration returns the earliest expiration of an object under the lifecycle rules of its bucket.
// The object must be the current version.
func (s *Service) Expiration(b metadata.BucketPermissions, o metadata.Object) (first Expiration, err error) {
	if len(b.Lifecycle) == 0 || o.DeleteMarker {
		return first, nil
	}
	rules, err := s.lifecycles.get(b.Lifecycle, s.cfg.Settings.Lifecycle)
	if err != nil {
		return first, err
	}
	for i := range rules {
		if at := rules[i].expires(&o); !at.IsZero() && (first.At.IsZero() || at.Before(first.At)) {
			first = Expiration{at, rules[i].ID}
		}
	}
	return first, nil
}

// VersionExpiration is like Expiration, but for a version that was looked up by its ID and may be noncurrent. It
// returns the zero value for a noncurrent version, because the rules for current versions no longer apply to it.
func (s *Service) VersionExpiration(ctx context.Context, b metadata.BucketPermissions, o metadata.Object) (Expiration, error) {
	e, err := s.Expiration(b, o)
	if err != nil || e.At.IsZero() {
		return e, err
	}
	switch current, err := s.cfg.Registry.Object(ctx, o.Bucket, o.Key); {
	case err == nil && current.VersionID == o.VersionID:
		return e, nil
	case err == nil, errors.Is(err, metadata.ErrObjectNotFound):
		return Expiration{}, nil
	default:
		return Expiration{}, err
	}
}
