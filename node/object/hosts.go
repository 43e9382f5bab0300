package object

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/front"
)

// This file decides which user controls a host name. A name can be claimed in three ways: by the node's settings,
// by a website bucket whose name matches it, and by a binding, which assigns the name to a bucket as a custom
// domain. A new claim that conflicts with an existing one is refused. Conflicts can still arise from concurrent
// requests, a change of the settings, or data from an earlier release. BindingConflict resolves them in the same
// way on every node and listener.

// Hosts are the host names in a node's settings.
type Hosts struct {
	API     front.Domains // BUCKET.DOMAIN addresses a bucket in the client APIs
	Website front.Domains // BUCKET.DOMAIN is the website of a bucket
	Custom  front.Domains // users may bind subdomains of these
	Own     []string      // host names of the console and the S3 API, normalized with front.NormalHost
}

// Reserved reports whether a host name belongs to the cluster. A binding of such a name takes effect only for a
// bucket of the root user.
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

// Bindable reports whether the node's settings allow users to bind host. A parent domain of one of the cluster's
// names is refused too, because a site there could set cookies for that name.
func (h Hosts) Bindable(host string) bool {
	return !h.Reserved(host) && h.SiteLabel(host) == "" &&
		!slices.ContainsFunc(slices.Concat(h.API, h.Website, h.Custom, h.Own), front.Domains{host}.Cover)
}

// Hosts returns the host names in the node's settings.
func (s *Service) Hosts() Hosts { return s.cfg.Hosts }

// hostRegistry looks up the claims on a host name. Both methods read this node's copy of the registry, and wait
// for another node only if that copy is out of date.
type hostRegistry interface {
	RecentDomain(ctx context.Context, name string) (metadata.Domain, error)
	LocalBucketRights(name string) (*metadata.BucketRights, error)
}

var _ hostRegistry = (*metadata.Raft)(nil)

// BindingConflict returns why a stored binding has no effect, or "" if it is in effect. A binding loses to the
// cluster's own names, and to another user's website bucket for the same host. The exception is a bucket that is
// named after the whole host and was created later than the binding.
func (s *Service) BindingConflict(d metadata.Domain) (string, error) {
	registry, ok := s.cfg.Registry.(hostRegistry)
	if !ok {
		return "", nil
	}
	bound, err := registry.LocalBucketRights(d.Bucket)
	if err != nil {
		return "", unlessNoBucket(err)
	}
	if s.cfg.Hosts.Reserved(d.Name) && bound.Owner != metadata.RootUser {
		return "the name belongs to the cluster", nil
	}
	label := s.cfg.Hosts.SiteLabel(d.Name)
	name := cmp.Or(label, d.Name)
	if !IsBucketName(name) {
		return "", nil
	}
	named, err := registry.LocalBucketRights(name)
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

// removeConflictingBinding removes an existing binding, so that its host name can be bound to bucket instead. It
// does so only if the existing binding has no effect, and the owner of bucket also owns the bucket that is named
// after the host.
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
	return s.editor().UnbindDomain(ctx, was.Bucket, was.Name)
}
