package object

import (
	"context"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/front"
)

// Bindable reports whether host can be bound to a bucket as a custom domain. It must be a valid host name with at
// least two labels.
func Bindable(host string) bool { return strings.Contains(host, ".") && front.ValidDomain(host) }

// BoundBucket returns the bucket that has host as a custom domain. It returns "" if there is none, or if the
// binding has no effect because of a conflict (see BindingConflict). own lists the service's own domains. Hosts
// below those, and hosts that cannot be bound, such as IP addresses, do not cause a registry lookup.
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

// BindDomain binds a host name to a bucket. Repeating an existing binding keeps its creation time, which
// BindingConflict uses to resolve conflicts.
func (s *Service) BindDomain(ctx context.Context, d metadata.Domain) error {
	if registry, ok := s.cfg.Registry.(hostRegistry); ok {
		was, err := registry.RecentDomain(ctx, d.Name)
		if err != nil {
			return err
		}
		if was.Bucket == d.Bucket {
			d.Created = was.Created
		} else if was.Bucket != "" {
			if err := s.removeConflictingBinding(ctx, was, d.Bucket); err != nil {
				return err
			}
		}
	}
	return s.editor().BindDomain(ctx, d)
}

// UnbindDomain removes the binding of the host name d.Name, if it is bound to d.Bucket.
func (s *Service) UnbindDomain(ctx context.Context, d metadata.Domain) error {
	return s.editor().UnbindDomain(ctx, d.Bucket, d.Name)
}
