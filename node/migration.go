package node

import (
	"context"
	"log/slog"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/migrate"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// newMigrator returns the Migrator, which copies buckets from another object store into this cluster. It also
// connects the object service to the Migrator, so that objects that have not been copied yet are read from the
// other store.
func (c *core) newMigrator(objects *object.Service) *migrate.Migrator {
	m := migrate.New(migrate.Config{
		Registry: c.registry, Store: objects, Source: c.migrationSource, Leads: c.registry.Leads, TellLeader: c.sendMigrationHint,
		Interval: c.cfg.FeedInterval, Logger: c.log.With("component", "migration"), Memory: c.memory, Carriers: c.carriers,
		Warn: func(reason string) {
			c.events.RecordAt(slog.LevelWarn, metadata.Event{Kind: metadata.EventKey, Reason: reason})
		},
	})
	objects.SetSource(m)
	return m
}

// migrationSource returns a client for a bucket of the other store. name identifies a target, which is an entry in
// the registry with the URL and credentials of that store.
func (c *core) migrationSource(ctx context.Context, name, bucket string) (source.Bucket, error) {
	client, err := c.targets.Source(ctx, name, bucket)
	if err != nil {
		return source.Bucket{}, err
	}
	return source.New(client, c.dir.Cluster().String(), bucket), nil
}

// openMinIOVolume opens the data directory of a stopped MinIO server with the keys in the node's configuration.
func (c *core) openMinIOVolume(dir string) (*miniovolume.Volume, error) {
	volume, err := miniovolume.Open(dir, miniovolume.Keys{
		KMSSecretKey: c.cfg.MinIOKMSSecretKey, RootUser: c.cfg.MinIORootUser, RootPassword: c.cfg.MinIORootPassword,
	})
	if err == nil {
		volume.LogLeftovers(c.log.With("component", "migration"))
	}
	return volume, err
}

// sendMigrationHint asks the Raft leader to copy the object that h names ahead of the other objects. Only the
// leader copies objects for a migration. The hint is dropped if no leader is known.
func (c *core) sendMigrationHint(ctx context.Context, h migrate.Hint) (err error) {
	if c.registry.Leads() {
		c.migrator.Prefer(h)
	} else if leader := c.registry.Status().Leader; !leader.IsZero() {
		_, err = calls.Ask[struct{}](ctx, c.calls, leader, calls.MigrationHint, h)
	}
	return err
}

// handleMigrationHint receives the hint that sendMigrationHint sent from another node.
func (c *core) handleMigrationHint(_ context.Context, _ layout.NodeID, h migrate.Hint) (struct{}, error) {
	if !c.servers.ServesClients() {
		return struct{}{}, calls.ErrStarting
	}
	c.migrator.Prefer(h)
	return struct{}{}, nil
}
