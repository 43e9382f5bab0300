// Package configured applies the items that a node's settings declare: buckets, webhooks, and the provisioning
// document, a file that describes buckets, users and similar items. To apply an item means to create or update it
// in the registry. The node does this at every start, before it serves clients.
package configured

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/ops/manage"
	"github.com/partstore/partstore/node/ops/provision"
	"github.com/partstore/partstore/node/ops/provision/manifest"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/target"
)

// Config holds the dependencies of an Applier and the items to apply. Buckets and the fields after it are copied
// from node.Config, which documents them.
type Config struct {
	Registry    *metadata.Raft
	Manager     *manage.Operator
	IAM         *iam.Service
	Targets     *target.Directory
	Provisioner provision.Service
	Logger      *slog.Logger
	DataDir     string

	Buckets         []string
	Webhooks        []target.Webhook
	RemovedWebhooks []string
	WebhookCreated  func(name string) error
	Provision       *manifest.Document
}

// Applier applies the items that one node's settings declare.
type Applier struct {
	cfg     Config
	finding atomic.Pointer[string] // the result of Problems: a summary of how the registry differs from the provisioning document
	saved   []byte                 // the content of datadir.ProvisionNote
}

// NewApplier returns an Applier. Nothing is applied until Run is called.
func NewApplier(cfg Config) *Applier { return &Applier{cfg: cfg} }

// Empty reports whether the settings declare nothing.
func (ap *Applier) Empty() bool {
	return len(ap.cfg.Buckets)+len(ap.cfg.Webhooks)+len(ap.cfg.RemovedWebhooks) == 0 && ap.cfg.Provision == nil
}

// Run creates the configured buckets that are missing, applies the webhooks and the provisioning document, and
// then calls serveClients. If there is a provisioning document, Run does not return, but keeps comparing the
// document with the registry until ctx is done.
//
// While the registry is unavailable, Run retries, unless the registry's file system is full (Status().Room is
// "none"). If creating a bucket fails and is not retried, Run logs the error and continues, so that the node still
// serves the other buckets.
func (ap *Applier) Run(ctx context.Context, serveClients func()) error {
	buckets, err := ParseBuckets(ap.cfg.Buckets)
	if err != nil {
		return err
	}
	for _, b := range buckets {
		err := ap.ensureBucket(ctx, b)
		for errors.Is(err, metadata.ErrUnavailable) && ap.cfg.Registry.Status().Room != "none" && tick.Sleep(ctx, calls.StartRetry) == nil {
			err = ap.ensureBucket(ctx, b)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			ap.cfg.Logger.Error("cannot create a configured bucket; the next start tries again", "bucket", b.Name, "err", err)
		}
	}
	if ap.applyWebhooks(ctx); ctx.Err() != nil {
		return nil
	}
	if ap.cfg.Provision != nil {
		return ap.provision(ctx, serveClients)
	}
	serveClients()
	return nil
}
