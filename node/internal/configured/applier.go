// Package configured applies what a node's settings declare, before the node serves clients: buckets,
// webhooks and the provisioning document.
package configured

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/provision"
	"github.com/partstore/partstore/node/provision/manifest"
	"github.com/partstore/partstore/node/target"
)

// Config is what an Applier needs. The declarations are those of node.Config.
type Config struct {
	Registry    *metadata.Raft
	Manager     *manage.Operator
	IAM         *iam.Service
	Targets     *target.Directory
	Provisioner provision.Service
	Logger      *slog.Logger

	Buckets         []string
	Webhooks        []target.Webhook
	RemovedWebhooks []string
	WebhookCreated  func(name string) error
	Provision       *manifest.Document
}

// Applier applies the declarations of one node.
type Applier struct {
	cfg     Config
	finding atomic.Pointer[string] // how the provisioning document differs from the registry
}

// NewApplier returns an Applier. Run does the work.
func NewApplier(cfg Config) *Applier { return &Applier{cfg: cfg} }

// Empty reports whether the settings declare nothing.
func (ap *Applier) Empty() bool {
	return len(ap.cfg.Buckets)+len(ap.cfg.Webhooks)+len(ap.cfg.RemovedWebhooks) == 0 && ap.cfg.Provision == nil
}

// Run creates the configured buckets that are missing, applies the webhooks and the
// provisioning document, and then lets clients in.
// A bucket that the registry refuses is logged, and does not keep the others from being served.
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
