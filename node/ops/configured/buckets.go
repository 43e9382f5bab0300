package configured

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/ops/manage"
	"github.com/partstore/partstore/node/peer/calls"
)

// ParseBuckets parses the "buckets" setting. Each item is NAME, or NAME:download for a bucket that allows
// anonymous downloads. The buckets belong to the root user.
func ParseBuckets(list []string) (buckets []admin.NewBucket, err error) {
	for _, item := range list {
		name, option, hasOption := strings.Cut(item, ":")
		if err := manage.CheckBucketName(name); err != nil {
			return nil, fmt.Errorf("buckets: %w", err)
		}
		if hasOption && option != "download" {
			return nil, fmt.Errorf("buckets: unknown option %q of %q: write %[2]s, or %[2]s:download for public downloads", option, name)
		}
		if slices.ContainsFunc(buckets, func(b admin.NewBucket) bool { return b.Name == name }) {
			return nil, fmt.Errorf("buckets: %q is listed twice", name)
		}
		buckets = append(buckets, admin.NewBucket{Name: name, Owner: iam.Root, Download: hasOption})
	}
	return buckets, nil
}

// ensureBucket creates the bucket b if it does not exist. It never changes an existing bucket.
func (ap *Applier) ensureBucket(ctx context.Context, b admin.NewBucket) error {
	existing, err := ap.cfg.Registry.Bucket(ctx, b.Name)
	if err == nil && existing.Owner != b.Owner {
		ap.cfg.Logger.Warn("a configured bucket belongs to another user, and is left unchanged", "bucket", b.Name, "owner", existing.Owner)
	}
	if !errors.Is(err, metadata.ErrBucketNotFound) {
		return err
	}
	// Anonymous downloads need cluster version 7. A new cluster starts at a lower version, and raises it just
	// before it creates its first placement groups. If there are no groups yet, the version is therefore about to
	// rise, so ask the caller to retry.
	if t, _ := ap.cfg.Registry.LocalTopology(); b.Download && len(t.Groups) == 0 && !ap.cfg.Registry.Knows(metadata.Version7) {
		return calls.ErrStarting
	}
	switch err := ap.cfg.Manager.CreateBucket(ctx, b); {
	case err == nil:
		ap.cfg.Logger.Info("created bucket", "bucket", b.Name, "public_download", b.Download)
	case !errors.Is(err, metadata.ErrBucketExists): // ErrBucketExists means that another node has just created it
		return err
	}
	return nil
}
