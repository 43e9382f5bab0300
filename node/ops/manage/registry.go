package manage

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// RegistryCapacity counts the rows of this node's copy of the registry.
func (o *Operator) RegistryCapacity(ctx context.Context) (admin.RegistryCapacity, error) {
	c, err := o.Registry.Capacity(ctx)
	return admin.RegistryCapacity{
		Node: o.Ref(o.Self), Rows: c.Rows, Estimated: c.Estimated, MaxParts: metadata.MaxParts, PercentFull: c.PercentOfParts,
		RowsBytes: c.RowsBytes, LogBytes: c.LogBytes, LogEntries: c.LogEntries, Snapshots: c.SnapshotsKept,
		SnapshotBytes: c.SnapshotBytes, MemoryBytes: c.MemoryBytes, AppliedIndex: c.AppliedIndex,
	}, err
}

// Reindex deletes the index on every node. The leader then builds it again in the background.
func (o *Operator) Reindex(ctx context.Context) error {
	return o.Registry.Reindex(ctx)
}

// indexBuild is nil unless the index is being built.
func (o *Operator) indexBuild() *admin.IndexBuild {
	s, err := o.Registry.IndexStatus()
	if err != nil || s.Complete || !o.Registry.Knows(metadata.Version7) {
		return nil
	}
	return &admin.IndexBuild{Rows: s.Rows}
}
