package object

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/metadata"
)

// Expiration says when an object expires, and gives the ID of the lifecycle rule that expires it.
type Expiration struct {
	At   time.Time // zero if no rule expires the object
	Rule string
}

// LifecycleRules returns the rules of a bucket. The caller must not modify them.
func (s *Service) LifecycleRules(ctx context.Context, b *metadata.BucketPermissions) ([]LifecycleRule, error) {
	if len(b.Lifecycle) > 0 {
		return s.lifecycles.get(b.Lifecycle, s.cfg.Settings.Lifecycle)
	}
	if b.LargeLifecycle == [sha256.Size]byte{} {
		return nil, nil
	}
	if rules, cached := cache.GetBytes(&s.lifecycles.parsed, b.LargeLifecycle[:]); cached {
		return rules, nil
	}
	// Parsing takes several times the size of the document, so large ones take turns.
	s.largeLifecycle.Lock()
	defer s.largeLifecycle.Unlock()
	if rules, cached := cache.GetBytes(&s.lifecycles.parsed, b.LargeLifecycle[:]); cached {
		return rules, nil
	}
	document, err := s.cfg.Registry.Setting(ctx, b.Name, metadata.SettingLifecycle)
	if err != nil || len(document) == 0 {
		return nil, err
	}
	rules, err := s.cfg.Settings.Lifecycle(document)
	if sum := sha256.Sum256(document); err == nil { // it may be newer than b
		s.lifecycles.parsed.Put(string(sum[:]), rules, parsedSize(rules, len(document)), maxParsedBytes)
	}
	return rules, err
}

// Expiration returns the earliest expiration of an object under the lifecycle rules of its bucket.
// The object must be the current version.
func (s *Service) Expiration(ctx context.Context, b metadata.BucketPermissions, o metadata.Object) (first Expiration, err error) {
	if o.DeleteMarker {
		return first, nil
	}
	rules, err := s.LifecycleRules(ctx, &b)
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
	e, err := s.Expiration(ctx, b, o)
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
