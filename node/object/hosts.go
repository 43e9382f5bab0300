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

// Each host name has one owner. The settings, a bucket's name and a binding can all claim it, so a new
// claim that conflicts is refused. Conflicts can still be stored, by concurrent requests, a change of
// the settings or an earlier release. Lookups resolve them in the same way on every node and listener.

// Hosts are the host names in a node's settings.
type Hosts struct {
	API     front.Domains // BUCKET.DOMAIN is a bucket in the client APIs
	Website front.Domains // BUCKET.DOMAIN is the site of a bucket
	Custom  front.Domains // users may bind names below these
	Own     []string      // of the console and the S3 API, as front.NormalHost has them
}

// Reserved reports whether a host belongs to the cluster, so that only a bucket of root can serve it.
func (h Hosts) Reserved(host string) bool {
	_, api := h.API.Split(host)
	_, website := h.Website.Split(host)
	return len(api) > len(website) || host == website || host == "localhost" || slices.Contains(h.Custom, host) || slices.Contains(h.Own, host)
}

// SiteLabel returns the BUCKET of a host BUCKET.DOMAIN below a website domain or localhost, or "".
func (h Hosts) SiteLabel(host string) string {
	label, _ := h.Website.For(host).Split(host)
	return label
}

// Bindable reports whether the settings leave a host to a binding. A parent of one of the cluster's
// names is refused too, because it can set cookies for that name.
func (h Hosts) Bindable(host string) bool {
	return !h.Reserved(host) && h.SiteLabel(host) == "" &&
		!slices.ContainsFunc(slices.Concat(h.API, h.Website, h.Custom, h.Own), front.Domains{host}.Cover)
}

// Hosts returns the host names in the node's settings.
func (s *Service) Hosts() Hosts { return s.cfg.Hosts }

// hostRegistry has the claims on a host name. Neither method waits for another node unless this one lags.
type hostRegistry interface {
	RecentDomain(ctx context.Context, name string) (metadata.Domain, error)
	LocalBucketRights(name string) (*metadata.BucketRights, error)
}

var _ hostRegistry = (*metadata.Raft)(nil)

// BindingConflict returns why a stored binding has no effect, or "" if it is in effect.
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

// removeLoser removes a binding that has no effect, if it is in the way of one by the name's owner.
func (s *Service) removeLoser(ctx context.Context, was metadata.Domain, bucket string) error {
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
