package object

import (
	"context"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
)

// Bindable reports whether host can be bound to a bucket as a custom domain, so that requests to that host address
// the bucket. host must be a valid host name with at least two labels.
func Bindable(host string) bool { return strings.Contains(host, ".") && front.ValidDomain(host) }

// BoundBucket returns the bucket that has host as a custom domain, or "" if there is none. It also returns "" if
// the binding is ignored because it conflicts with another use of the name; Service.BindingConflict decides that.
//
// own lists the domains of the storage service itself. BoundBucket returns "" without a registry lookup for those
// domains and their subdomains, and for hosts that cannot be bound, such as IP addresses.
func (s *Service) BoundBucket(ctx context.Context, host string, own front.Domains) (string, error) {
	if own.Cover(host) || !Bindable(host) {
		return "", nil
	}
	d, err := s.cfg.Registry.RecentDomain(ctx, host)
	if err != nil || d.Bucket == "" {
		return "", err
	}
	if conflict, err := s.BindingConflict(d); err != nil || conflict != "" {
		return "", err
	}
	return d.Bucket, nil
}

// BindDomain binds the host name d.Name to the bucket d.Bucket. If that binding already exists, it keeps its
// creation time, because Service.BindingConflict uses that time to decide which of two conflicting uses of a name
// wins.
func (s *Service) BindDomain(ctx context.Context, d metadata.Domain) error {
	was, err := s.cfg.Registry.RecentDomain(ctx, d.Name)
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
	return s.cfg.Registry.BindDomain(ctx, d)
}

// UnbindDomain removes the binding of the host name d.Name, if it is bound to d.Bucket.
func (s *Service) UnbindDomain(ctx context.Context, d metadata.Domain) error {
	return s.cfg.Registry.UnbindDomain(ctx, d.Bucket, d.Name)
}
