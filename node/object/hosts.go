package object

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

// This file decides which user controls a host name. A name can be claimed in three ways:
//
//   - The node's settings list the name.
//   - A bucket that is configured as a website is served at BUCKET.DOMAIN, where DOMAIN is a website domain. It
//     also claims the host name that equals its bucket name, such as www.example.com.
//   - A binding in the registry assigns the name to a bucket as a custom domain.
//
// A new claim that conflicts with an existing one is refused. Conflicts can still arise from concurrent requests,
// a change of the settings, or data from an earlier release. BindingConflict resolves them in the same way on
// every node.

// Hosts are the host names in a node's settings.
type Hosts struct {
	API     front.Domains // API domains: in the client APIs, the host BUCKET.DOMAIN addresses a bucket
	Website front.Domains // website domains: the host BUCKET.DOMAIN serves the website of a bucket
	Custom  front.Domains // domains whose subdomains users may bind to their buckets
	Own     []string      // host names of the console and the S3 API, normalized with front.NormalHost
}

// Reserved reports whether a host name belongs to the cluster. These names are reserved:
//
//   - localhost and the names in h.Own.
//   - The domains in h.Website and h.Custom, but not their subdomains.
//   - The domains in h.API and their subdomains. If host is also under a website domain, this case applies only if
//     the API domain is longer than the website domain.
//
// A binding of a reserved name takes effect only for a bucket of the root user.
func (h Hosts) Reserved(host string) bool {
	_, api := h.API.Split(host)
	_, website := h.Website.Split(host)
	return len(api) > len(website) || host == website || host == "localhost" || slices.Contains(h.Custom, host) || slices.Contains(h.Own, host)
}

// SiteLabel returns BUCKET if host has the form BUCKET.DOMAIN, where DOMAIN is a website domain or localhost.
// Otherwise it returns "".
func (h Hosts) SiteLabel(host string) string {
	label, _ := h.Website.For(host).Split(host)
	return label
}

// Bindable reports whether the node's settings allow users to bind host. They may not bind a reserved name or the
// name of a bucket's website. They also may not bind a parent domain of a name in h, because a site on the parent
// domain could set cookies for that name.
func (h Hosts) Bindable(host string) bool {
	return !h.Reserved(host) && h.SiteLabel(host) == "" &&
		!slices.ContainsFunc(slices.Concat(h.API, h.Website, h.Custom, h.Own), front.Domains{host}.Cover)
}

// Hosts returns the host names in the node's settings.
func (s *Service) Hosts() Hosts { return s.inEffect().hosts }

// BindingConflict returns why a stored binding has no effect, or "" if it is in effect. A binding has no effect in
// these cases:
//
//   - The host name is reserved, and the bound bucket does not belong to the root user.
//   - The host name is BUCKET.DOMAIN for a website domain, and BUCKET is a website bucket of another user.
//   - The whole host name is the name of another user's website bucket, and the binding is not older than that
//     bucket.
func (s *Service) BindingConflict(d metadata.Domain) (string, error) {
	hosts := s.Hosts()
	bound, err := s.cfg.Registry.LocalBucketPermissions(d.Bucket)
	if err != nil {
		return "", unlessNoBucket(err)
	}
	if hosts.Reserved(d.Name) && bound.Owner != metadata.RootUser {
		return "the name belongs to the cluster", nil
	}
	label := hosts.SiteLabel(d.Name)
	name := cmp.Or(label, d.Name)
	if !iam.IsBucketName(name) {
		return "", nil
	}
	named, err := s.cfg.Registry.LocalBucketPermissions(name)
	if err != nil || len(named.Website) == 0 || named.Owner == bound.Owner || label == "" && d.Created.Before(named.Created) {
		return "", unlessNoBucket(err)
	}
	return fmt.Sprintf("the name belongs to the website of bucket %q", name), nil
}

func unlessNoBucket(err error) error {
	if errors.Is(err, metadata.ErrBucketNotFound) {
		return nil
	}
	return err
}

// NameIsBound reports whether the name of a new bucket is a host name that is bound to a bucket of another user.
func (s *Service) NameIsBound(ctx context.Context, b metadata.Bucket) (bool, error) {
	name, err := s.BoundBucket(ctx, b.Name, nil)
	if err != nil || name == "" {
		return false, err
	}
	bound, err := s.cfg.Registry.Bucket(ctx, name)
	return err == nil && bound.Owner != b.Owner, unlessNoBucket(err)
}

func (s *Service) admitName(ctx context.Context, b metadata.Bucket) error {
	if bound, err := s.NameIsBound(ctx, b); !bound {
		return err
	}
	return Refuse(metadata.ErrBucketExists, "The bucket name is not available, because it is a host name that is bound to a bucket of another user.")
}

// removeConflictingBinding removes the existing binding `was`, so that its host name can be bound to `bucket`
// instead. It does nothing unless two conditions hold: the existing binding has no effect, and the owner of
// `bucket` also owns a bucket whose name is the host name.
func (s *Service) removeConflictingBinding(ctx context.Context, was metadata.Domain, bucket string) error {
	if conflict, err := s.BindingConflict(was); err != nil || conflict == "" {
		return err
	}
	named, err := s.cfg.Registry.Bucket(ctx, was.Name)
	if err != nil {
		return unlessNoBucket(err)
	}
	next, err := s.cfg.Registry.Bucket(ctx, bucket)
	if err != nil || next.Owner != named.Owner {
		return err
	}
	return s.cfg.Registry.UnbindDomain(ctx, was.Bucket, was.Name)
}
