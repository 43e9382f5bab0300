package object

import (
	"context"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/front"
)

// Bindable accepts the host names that a bucket can be bound to: those of two labels or
// more.
func Bindable(host string) bool { return strings.Contains(host, ".") && front.ValidDomain(host) }

// BoundBucket is the bucket that a host is bound to, "" if none or if the name has another owner. The registry is not asked
// about hosts that cannot be, such as addresses and the service's own domains.
func (s *Service) BoundBucket(ctx context.Context, host string, own front.Domains) (string, error) {
	if own.Cover(host) || !Bindable(host) {
		return "", nil
	}
	registry, ok := s.cfg.Registry.(hostRegistry)
	if !ok {
		return s.cfg.Registry.DomainBucket(ctx, host)
	}
	d, err := registry.RecentDomain(ctx, host)
	if err != nil || d.Bucket == "" {
		return "", err
	}
	if conflict, err := s.BindingConflict(d); err != nil || conflict != "" {
		return "", err
	}
	return d.Bucket, nil
}

// BindDomain binds a host name to a bucket. A binding that is repeated keeps its age.
func (s *Service) BindDomain(ctx context.Context, d metadata.Domain) error {
	if registry, ok := s.cfg.Registry.(hostRegistry); ok {
		was, err := registry.RecentDomain(ctx, d.Name)
		if err != nil {
			return err
		}
		if was.Bucket == d.Bucket {
			d.Created = was.Created
		} else if was.Bucket != "" {
			if err := s.removeLoser(ctx, was, d.Bucket); err != nil {
				return err
			}
		}
	}
	return s.editor().BindDomain(ctx, d)
}

// UnbindDomain removes the binding of d.Name, if it is to d.Bucket.
func (s *Service) UnbindDomain(ctx context.Context, d metadata.Domain) error {
	return s.editor().UnbindDomain(ctx, d.Bucket, d.Name)
}
