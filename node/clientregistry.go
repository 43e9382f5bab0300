package node

import (
	"context"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/storage/redundancy"
	"github.com/partstore/partstore/node/storage/repair"
)

// clientRegistry wraps the registry (the metadata store) for the object service and the client APIs. When a
// bucket's default encryption is enabled, its ChangeSetting sleeps until no other node can still be using the
// previous setting.
type clientRegistry struct {
	*metadata.Raft
	member *membership.Member
}

// forClients returns the registry through which client requests must make their changes.
func (c *core) forClients() clientRegistry { return clientRegistry{c.registry, c.member} }

// redundancyGuard returns the checks that the object service makes before it acknowledges data.
func (c *core) redundancyGuard() *redundancy.Guard {
	healer := repair.HealerConfig{
		Records: c.registry, Engine: c.engine, View: c.view.Current, Drives: c.view.Holders, Attempt: c.attempts.Next, Relabel: object.Relabel, Logger: c.log,
	}
	return &redundancy.Guard{Registry: c.registry, Healer: healer, SchemePaused: c.background.SchemePaused}
}

// ChangeSetting stores the document of a bucket setting, or deletes the setting if document is nil.
//
// If the change enables default encryption and the cluster has other nodes, ChangeSetting then sleeps for
// metadata.PermissionsAge. That is how long the other nodes may keep using an outdated copy of the setting. Without the
// sleep, the client's next request could reach such a node. The node would store an object unencrypted, or would
// start an unencrypted multipart upload whose parts are refused once the setting takes effect.
func (r clientRegistry) ChangeSetting(ctx context.Context, bucket string, s metadata.Setting, document []byte) error {
	err := r.Raft.ChangeSetting(ctx, bucket, s, document)
	if err != nil || s != metadata.SettingEncryption || document == nil || r.member.IsAlone() {
		return err
	}
	return tick.Sleep(ctx, metadata.PermissionsAge)
}
