package node

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/migrate"
	"github.com/partstore/partstore/node/migrate/source"
	"github.com/partstore/partstore/node/object"
)

// newMigrator returns the Migrator from which objects reads what is not copied yet.
func (n *Node) newMigrator(objects *object.Service) *migrate.Migrator {
	m := migrate.New(migrate.Config{
		Registry: n.registry, Store: objects, Source: n.migrationSource, Leads: n.Leading, TellLeader: n.sendMigrationHint,
		Interval: n.cfg.FeedInterval, Logger: n.log.With("component", "migration"), Memory: n.memory,
	})
	objects.SetSource(m)
	return m
}

func (n *Node) runMigrations(ctx context.Context) error {
	for !n.servesClients.Load() {
		if tick.Sleep(ctx, startRetry) != nil {
			return nil
		}
	}
	return n.migrator.Run(ctx)
}

func (n *Node) migrationSource(ctx context.Context, name, bucket string) (source.Bucket, error) {
	client, err := n.targets.Source(ctx, name, bucket)
	if err != nil {
		return source.Bucket{}, err
	}
	return source.New(client, n.formation.cluster().String(), bucket), nil
}

func (n *Node) sendMigrationHint(ctx context.Context, h migrate.Hint) (err error) {
	if n.Leading() {
		n.migrator.Prefer(h)
	} else if leader := n.registry.Status().Leader; !leader.IsZero() {
		_, err = ask[struct{}](ctx, n, leader, serviceMigrate, h)
	}
	return err
}

func (n *Node) handleMigrationHint(_ context.Context, _ layout.NodeID, h migrate.Hint) (struct{}, error) {
	if !n.servesClients.Load() {
		return struct{}{}, errStarting
	}
	n.migrator.Prefer(h)
	return struct{}{}, nil
}
