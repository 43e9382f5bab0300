package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/object"
)

// parseBuckets reads Config.Buckets.
func parseBuckets(list []string) (buckets []admin.NewBucket, err error) {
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

func (c Config) checkBuckets() error {
	if len(c.Buckets) > c.MaxBuckets {
		return fmt.Errorf("buckets: %d are listed, but max_buckets is %d", len(c.Buckets), c.MaxBuckets)
	}
	_, err := parseBuckets(c.Buckets)
	return err
}

// provideBuckets creates the configured buckets that are missing, applies the webhooks and the
// provisioning document, and then lets clients in.
// A bucket that the registry refuses is logged, and does not keep the others from being served.
func (n *Node) provideBuckets(ctx context.Context) error {
	buckets, err := parseBuckets(n.cfg.Buckets)
	if err != nil {
		return err
	}
	for _, b := range buckets {
		err := n.provideBucket(ctx, b)
		for errors.Is(err, metadata.ErrUnavailable) && n.registry.Status().Room != "none" && tick.Sleep(ctx, startRetry) == nil {
			err = n.provideBucket(ctx, b)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			n.log.Error("cannot create a configured bucket; the next start tries again", "bucket", b.Name, "err", err)
		}
	}
	if n.provideWebhooks(ctx); ctx.Err() != nil {
		return nil
	}
	if n.cfg.Provision != nil {
		return n.provision(ctx)
	}
	n.serveClients()
	return nil
}

func (n *Node) provideBucket(ctx context.Context, b admin.NewBucket) error {
	existing, err := n.registry.Bucket(ctx, b.Name)
	if err == nil && existing.Owner != b.Owner {
		n.log.Warn("a configured bucket belongs to another user, and is left unchanged", "bucket", b.Name, "owner", existing.Owner)
	}
	if !errors.Is(err, metadata.ErrBucketNotFound) {
		return err
	}
	// A new cluster gets its version just before its groups.
	if t, _ := n.registry.LocalTopology(); b.Download && len(t.Groups) == 0 && !n.registry.Knows(metadata.Version7) {
		return errStarting
	}
	switch err := n.manager.CreateBucket(ctx, b); {
	case err == nil:
		n.log.Info("created bucket", "bucket", b.Name, "public_download", b.Download)
	case !errors.Is(err, metadata.ErrBucketExists): // else another node was first
		return err
	}
	return nil
}

// namingRegistry applies the rule of the client APIs on host names to the buckets that operators create.
type namingRegistry struct {
	*metadata.Raft
	node *Node
}

// CheckBucketName has its own object service, because configured buckets are created before the node has one.
func (r namingRegistry) CheckBucketName(ctx context.Context, b metadata.Bucket) error {
	bound, err := object.New(object.Config{Registry: r.Raft, Hosts: r.node.cfg.hosts()}).NameIsBound(ctx, b)
	if bound {
		return fmt.Errorf(`%w: %q is a host name that is bound to a bucket of another user; choose another name, or see "partctl domain unbind --help"`, admin.ErrRefused, b.Name)
	}
	return err
}
