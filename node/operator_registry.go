package node

import (
	"context"
	"io"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// RegistryBackup implements admin.Service.
func (o operator) RegistryBackup(ctx context.Context, w io.Writer) error {
	return o.registry.Backup(ctx, w)
}

// RegistryCapacity implements admin.Service.
func (o operator) RegistryCapacity(ctx context.Context) (admin.RegistryCapacity, error) {
	c, err := o.registry.Capacity(ctx)
	return admin.RegistryCapacity{
		Node: o.ref(o.id), Rows: c.Rows, Estimated: c.Estimated, MaxParts: metadata.MaxParts, PercentFull: c.PercentOfParts,
		RowsBytes: c.RowsBytes, LogBytes: c.LogBytes, LogEntries: c.LogEntries, Snapshots: c.SnapshotsKept,
		SnapshotBytes: c.SnapshotBytes, MemoryBytes: c.MemoryBytes, AppliedIndex: c.AppliedIndex,
	}, err
}

// Reindex implements admin.IndexService.
func (o operator) Reindex(ctx context.Context) error {
	return o.registry.Reindex(ctx)
}

// indexBuild is nil unless the index is being built.
func (o operator) indexBuild() *admin.IndexBuild {
	s, err := o.registry.IndexStatus()
	if err != nil || s.Complete || !o.registry.Knows(metadata.Version7) {
		return nil
	}
	return &admin.IndexBuild{Rows: s.Rows}
}
