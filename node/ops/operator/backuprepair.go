package operator

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/backuprepair"
	"github.com/partstore/partstore/node/storage/lost"
)

var errStopping = fmt.Errorf("%w: the node is stopping", admin.ErrUnavailable)

// NeededPartsEndpoint returns the route that lists the parts that need their data from a backup.
func (o *Operator) NeededPartsEndpoint() admin.Binding {
	return admin.ListNeededParts.Handle(o.listNeededParts)
}

// BeginBackupRepairEndpoint returns the route that prepares the cluster to store those parts.
func (o *Operator) BeginBackupRepairEndpoint() admin.Binding {
	return admin.BeginBackupRepair.Handle(o.beginBackupRepair)
}

// StorePartsEndpoint returns the route that stores parts from a backup.
func (o *Operator) StorePartsEndpoint() admin.Binding {
	return admin.StoreParts.HandleUpload(o.storeParts)
}

// PartOwnersEndpoint returns the route that names the objects that parts belong to.
func (o *Operator) PartOwnersEndpoint() admin.Binding {
	return admin.ListPartOwners.Handle(o.listPartOwners)
}

func (o *Operator) backupRepair() *backuprepair.Service {
	return &backuprepair.Service{
		Registry:       o.open.Registry,
		Objects:        o.open.Manager.Objects,
		View:           o.open.View,
		Locate:         o.open.Background.Locate,
		Nodes:          o.open.Status.Nodes,
		Readable:       o.open.Background.Readable,
		PrepareRestore: o.open.Groups.PrepareRestore,
		Remnants:       &o.remnants,
		Logger:         o.cfg.Logger,
		KnownHold:      o.open.Gate.KnownHold,
		Freeing:        o.open.Background.Freeing,
		FreeAttempts:   o.open.Background.FreeAttempts,
	}
}

func (o *Operator) listNeededParts(ctx context.Context, q admin.NeededPartQuery) (admin.NeededPartList, error) {
	if !o.cfg.Servers.Hold() {
		return admin.NeededPartList{}, errStopping
	}
	defer o.cfg.Servers.Release()
	page, err := o.backupRepair().List(ctx, q, o.lostUploads(ctx))
	id := o.cfg.Dir.Identity()
	page.Lineage = append(slices.Clone(id.Predecessors), id.Cluster)
	return page, err
}

// lostUploads returns the uploads in which the online nodes have found lost parts.
func (o *Operator) lostUploads(ctx context.Context) map[layout.UploadID]bool {
	var online []layout.NodeID
	for id, node := range o.open.View.Current().Nodes {
		if node.Alive {
			online = append(online, id)
		}
	}
	uploads := map[layout.UploadID]bool{}
	for _, report := range fanout.Map(online, func(id layout.NodeID) lostReport { return o.lostOn(ctx, id) }) {
		for _, id := range report.uploads {
			uploads[id] = true
		}
	}
	return uploads
}

func (o *Operator) beginBackupRepair(ctx context.Context, q admin.BackupRepairRequest) (admin.BackupRepairPlan, error) {
	if q.DryRun {
		admin.AuditDryRun(ctx)
	}
	p, err := o.backupRepair().Begin(ctx, q)
	admin.AuditDetail(ctx, "scheme", p.Scheme.String())
	admin.AuditDetail(ctx, "bytes", strconv.FormatInt(q.Bytes, 10))
	return p, err
}

func (o *Operator) storeParts(ctx context.Context, _ admin.None, body io.Reader) (admin.PartResults, error) {
	if !o.cfg.Servers.Hold() {
		return admin.PartResults{}, errStopping
	}
	defer o.cfg.Servers.Release()
	results, err := o.backupRepair().Store(ctx, body)
	stored := 0
	for _, r := range results.Results {
		if r.Outcome == admin.PartStored {
			stored++
		}
	}
	admin.AuditDetail(ctx, "stored", strconv.Itoa(stored))
	return results, err
}

func (o *Operator) listPartOwners(ctx context.Context, q admin.PartOwnerQuery) (admin.LostList, error) {
	if len(q.Uploads) > admin.MaxRepairParts {
		return admin.LostList{}, fmt.Errorf("%w: a request can name at most %d uploads", admin.ErrInvalid, admin.MaxRepairParts)
	}
	return lost.List(ctx, o.open.Registry, q.Uploads, q.After, admin.MaxLostLimit)
}
