package node

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/clusterconfig"
	"github.com/partstore/partstore/node/datadir"
)

func (c *core) newClusterConfig() *clusterconfig.Service {
	s := clusterconfig.New(clusterconfig.Config{
		RootKey:  c.cfg.secrets().RootKeyDigests(),
		Follower: c.follower, Calls: c.calls, Nodes: c.view.Nodes, IsAlone: c.member.IsAlone, PlainReplication: c.plainReplication,
		SettingsFile: c.cfg.SettingsFile, Installation: c.cfg.installation(), Preview: c.newPreviewer().Preview,
		EncryptedBefore: c.noteEncryption(), OutOfRange: c.cfg.SettingsOutOfRange,
	})
	c.objects.ConfirmPlaintextWith(s.AwaitPeers)
	return s
}

// noteEncryption reports whether an earlier run or a restored backup had default_encryption in its own settings. It notes this
// run's, which may end before the cluster can have the value.
func (c *core) noteEncryption() (before bool) {
	before = datadir.LoadNotes(c.cfg.DataDir)[datadir.EncryptionNote] != ""
	if !before && c.cfg.DefaultEncryption {
		if err := datadir.SaveNote(c.cfg.DataDir, datadir.EncryptionNote, "true\n"); err != nil {
			c.log.Warn("cannot note default_encryption in the data directory", "err", err)
		}
	}
	return before
}

// catchUpSettings implements servers.Config.CatchUp. A node that serves clients has a core.
func (n *Node) catchUpSettings(ctx context.Context) error {
	return n.core.Load().follower.CatchUp(ctx)
}

// promoteSettings implements membership.Config.BeforeJoin. Neither seeds nor the token that a new cluster prints need an invite.
func (n *Node) promoteSettings(ctx context.Context) error {
	c := n.core.Load()
	if !c.member.IsAlone() || len(n.settings.Explicit()) == 0 {
		return c.clusterConfig.ShareEncryption(ctx)
	}
	c.upgrade.AwaitFirstRaise(ctx)
	shared, err := c.clusterConfig.Promote(ctx, "join of a new node")
	for _, key := range slices.Sorted(maps.Keys(shared.Skipped)) {
		reason := "a joining node does not get this node's " + key + ": " + shared.Skipped[key]
		if _, told := c.joinWarnings.LoadOrStore(reason, true); !told {
			n.events.RecordAt(slog.LevelWarn, metadata.Event{Kind: metadata.EventSettings, Node: n.id, Reason: reason})
		}
	}
	return err
}
