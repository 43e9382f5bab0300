package node

import (
	"context"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/internal/redundancy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/repair"
	"github.com/partstore/partstore/node/replica"
)

// clientRegistry wraps the registry (the metadata store) for the object service and the client APIs. It delays the
// acknowledgement of two kinds of change. The embedded redundancy.Registry checks that written data is redundant
// enough, and ChangeSetting waits until every node applies a bucket's default encryption.
type clientRegistry struct {
	*redundancy.Registry
	member *membership.Member
}

// Other packages obtain these interfaces by type assertion, so a missing method would otherwise not be a compile
// error.
var _ interface {
	object.Editor
	object.ContentCommitter
	object.QuotaChecker
	replica.Registry
} = clientRegistry{}

// forClients returns the registry through which client requests must make their changes.
func (c *core) forClients() clientRegistry {
	healer := repair.HealerConfig{
		Records: c.registry, Engine: c.engine, View: c.view.Current, Stores: c.view.Holders, Attempt: c.attempts.Next, Relabel: object.Relabel, Logger: c.log,
	}
	return clientRegistry{&redundancy.Registry{Raft: c.registry, Healer: healer, SchemePaused: c.background.SchemePaused}, c.member}
}

// ChangeSetting implements object.Editor. Other nodes may use a cached copy of a bucket's encryption setting for
// up to metadata.RightsAge, so ChangeSetting waits that long after it has enabled default encryption. Otherwise
// the client's next request could reach such a node, which would store an object unencrypted, or start an
// unencrypted multipart upload whose parts are then refused.
func (r clientRegistry) ChangeSetting(ctx context.Context, bucket string, s metadata.Setting, document []byte) error {
	err := r.Raft.ChangeSetting(ctx, bucket, s, document)
	if err != nil || s != metadata.SettingEncryption || document == nil || r.member.IsAlone() {
		return err
	}
	return tick.Sleep(ctx, metadata.RightsAge)
}
