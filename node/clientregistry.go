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

// clientRegistry is the registry as the object service and the client APIs use it.
type clientRegistry struct {
	*redundancy.Registry
	member *membership.Member
}

// Other packages find these methods by type assertion.
var _ interface {
	object.Editor
	object.ContentCommitter
	object.QuotaChecker
	replica.Registry
} = clientRegistry{}

func (c *core) forClients() clientRegistry {
	healer := repair.HealerConfig{
		Records: c.registry, Engine: c.engine, View: c.view.Current, Stores: c.view.Holders, Attempt: c.attempts.Next, Relabel: object.Relabel, Logger: c.log,
	}
	return clientRegistry{&redundancy.Registry{Raft: c.registry, Healer: healer, SchemePaused: c.background.SchemePaused}, c.member}
}

// ChangeSetting implements object.Editor. Other nodes may act on the previous default encryption
// for metadata.RightsAge, so enabling it is acknowledged only after that time. Otherwise the
// client's next write could be stored as plaintext, or start an upload whose parts are refused.
func (r clientRegistry) ChangeSetting(ctx context.Context, bucket string, s metadata.Setting, document []byte) error {
	err := r.Raft.ChangeSetting(ctx, bucket, s, document)
	if err != nil || s != metadata.SettingEncryption || document == nil || r.member.IsAlone() {
		return err
	}
	return tick.Sleep(ctx, metadata.RightsAge)
}
