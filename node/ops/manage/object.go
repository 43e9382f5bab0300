package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/repair"
)

// InspectVersion reads every chunk of a version in full, or of the current one if id is empty, and reports what it found.
// It leaves the State of the parts and the object empty.
func (o *Operator) InspectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (admin.ObjectReport, error) {
	info, parts, err := o.Registry.VersionParts(ctx, bucket, key, id)
	if err != nil {
		return admin.ObjectReport{}, err
	}
	if info.DeleteMarker {
		return admin.ObjectReport{}, fmt.Errorf("%w: version %s is a delete marker, which has no chunks; give the ID of an older version", metadata.ErrObjectNotFound, info.Version())
	}
	report := admin.ObjectReport{
		Bucket: bucket, Key: key, ID: info.ID, Size: info.Size, ETag: info.ETag, Modified: info.Modified,
		VersionID: cmp.Or(id, info.VersionID), Parts: make([]admin.PartReport, len(parts)), Stub: info.Stub != metadata.NoStub,
	}
	slots := make(chan struct{}, inspections)
	var wg sync.WaitGroup
	for i, p := range parts {
		part := &report.Parts[i]
		part.Part, part.Chunks = describePart(p), make([]admin.ChunkReport, len(p.Layout.Slots))
		for j := range part.Chunks {
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				part.Chunks[j] = o.inspectSlot(ctx, p.Layout, j)
			})
		}
	}
	wg.Wait()
	return report, ctx.Err()
}

// inspections is how many chunks one InspectObject reads at a time.
const inspections = 8

func (o *Operator) inspectSlot(ctx context.Context, l layout.Layout, i int) admin.ChunkReport {
	report := admin.ChunkReport{Index: i, Slot: int(l.Slots[i]), State: admin.ChunkUnavailable}
	view := o.Holders.View()
	if layout.AwaitsData(view.Groups, l) {
		report.Detail = "not restored yet; run partctl backup repair"
		return report
	}
	group, ok := view.GroupOf(l)
	if !ok {
		report.Detail = "the placement group is not known to this node yet"
		return report
	}
	if report.Store = group.Slots[l.Slots[i]]; report.Store.IsZero() {
		report.State, report.Detail = admin.ChunkNotWritten, "the slot has no drive yet"
		return report
	}
	report.Node = o.Ref(view.Drives[report.Store].Node)
	drive, err := o.Holders.Drive(report.Store)
	if err == nil {
		report.State, err = inspectChunk(ctx, drive, l.Chunk(i), l.Scheme.ChunkSize(l.Size), l.IsDurable(i))
	}
	for _, former := range o.Holders.Formers(l, i) {
		if report.State == admin.ChunkOK {
			break
		}
		if state, formerErr := inspectChunk(ctx, former, l.Chunk(i), l.Scheme.ChunkSize(l.Size), l.IsDurable(i)); state == admin.ChunkOK {
			report.State, err, report.Detail = state, formerErr, "on the slot's previous drive"
		}
	}
	if err != nil {
		report.Detail = err.Error()
	}
	return report
}

// inspectChunk reads a chunk in full and says what it found.
func inspectChunk(ctx context.Context, s chunkstore.Store, id layout.ChunkID, want int64, durable bool) (admin.ChunkState, error) {
	err := repair.Verify(ctx, s, id, want)
	switch {
	case err == nil:
		return admin.ChunkOK, nil
	case errors.Is(err, chunkstore.ErrNotFound) && !durable:
		return admin.ChunkNotWritten, err
	case errors.Is(err, chunkstore.ErrNotFound):
		return admin.ChunkMissing, err
	case errors.Is(err, chunkstore.ErrCorrupt):
		return admin.ChunkCorrupt, err
	default:
		return admin.ChunkUnavailable, err
	}
}
