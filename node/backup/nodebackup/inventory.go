package nodebackup

import (
	"context"
	"crypto/sha256"
	"io"
	"slices"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// chunk is what the directory stores under one ID: a chunk of a single node, or a whole part of a cluster.
type chunk struct {
	id      layout.ChunkID
	size    int64
	durable bool // the registry says that it exists
	intact  bool // set by a pass

	drive layout.DriveID // of a single node: where a restore puts it

	part    *backupinventory.Part // of a cluster
	failure *backuppart.Failure   // why the cluster did not send the part
}

// storedPart is a part with the chunks that the directory can have of it.
type storedPart struct {
	upload layout.UploadID
	needed int // how many of the chunks must be intact
	chunks []*chunk
	layout layout.Layout // only from scanLayouts
}

// onDrives returns the chunks that a part can have on the node's drives. That includes those not
// recorded as durable, which reads use too if they exist.
func (m *Manifest) onDrives(set backupinventory.ChunkSet) storedPart {
	p := storedPart{upload: set.Upload, needed: set.Needed}
	for _, c := range set.Chunks {
		if i := slices.IndexFunc(c.Drives, m.hasDrive); i >= 0 {
			p.chunks = append(p.chunks, &chunk{id: c.ID, size: c.Size, durable: c.Durable, drive: c.Drives[i]})
		}
	}
	return p
}

func (m *Manifest) hasDrive(id layout.DriveID) bool {
	return slices.ContainsFunc(m.Node.Drives, func(d admin.BackupDrive) bool { return d.ID == id })
}

// scanInventory ignores the function of v that is for the other kind of backup.
func (d *Dir) scanInventory(ctx context.Context, m *Manifest, v backupinventory.Visitor) error {
	if err := m.checkInventory(); err != nil {
		return err
	}
	if m.OfCluster() {
		v.Chunks = nil
	} else {
		v.Part = nil
	}
	return d.readRegistry(ctx, m, func(r io.Reader) error { return metadata.ScanInventory(r, v) })
}

// scanParts visits the parts that a backup needs.
func (d *Dir) scanParts(ctx context.Context, m *Manifest, visit func(storedPart) error) error {
	return d.scanInventory(ctx, m, backupinventory.Visitor{
		Chunks: func(set backupinventory.ChunkSet) error { return visit(m.onDrives(set)) },
		Part: func(p backupinventory.Part) error {
			whole := &chunk{id: partChunkID(p.Ref), size: p.Size + sha256.Size, durable: true, part: &p}
			return visit(storedPart{upload: p.Upload, needed: 1, chunks: []*chunk{whole}})
		},
	})
}

// scanLayouts is scanParts for the restore of a single node. It decodes the rows of the registry.
func (d *Dir) scanLayouts(ctx context.Context, m *Manifest, visit func(storedPart) error) error {
	return d.scan(ctx, m, metadata.BackupVisitor{Part: func(upload layout.UploadID, l layout.Layout, g layout.Group) error {
		p := m.onDrives(backupinventory.ChunksOf(upload, l, g))
		p.layout = l
		return visit(p)
	}})
}

// scanIDs visits everything that pruning must keep for a backup, including the chunks of drives that are gone.
func (d *Dir) scanIDs(ctx context.Context, m *Manifest, visit func(layout.ChunkID)) error {
	return d.scanInventory(ctx, m, backupinventory.Visitor{
		Chunks: func(set backupinventory.ChunkSet) error {
			for _, c := range set.Chunks {
				visit(c.ID)
			}
			return nil
		},
		Part: func(p backupinventory.Part) error {
			visit(partChunkID(p.Ref))
			return nil
		},
	})
}
