package node

import (
	"context"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// warnOfPlainReplication names the replications that default_encryption stops: encrypted objects
// are sent only over HTTPS.
func (n *Node) warnOfPlainReplication(ctx context.Context) error {
	targets, err := n.registry.Targets(ctx)
	for err != nil && tick.Sleep(ctx, startRetry) == nil {
		targets, err = n.registry.Targets(ctx)
	}
	consumers, _ := n.registry.Consumers() // the replication itself reports each object that fails
	for _, c := range consumers {
		plain := func(t metadata.Target) bool { return t.Name == c.Target && strings.HasPrefix(t.URL, "http://") }
		if c.Kind == metadata.ConsumerReplication && c.Deleted.IsZero() && slices.ContainsFunc(targets, plain) {
			n.log.Warn("new objects will not be replicated, because default_encryption (MINIO_KMS_AUTO_ENCRYPTION) encrypts them and the target does not use HTTPS; "+
				"give the target an https URL", "bucket", c.Bucket, "target", c.Target)
		}
	}
	return nil
}
