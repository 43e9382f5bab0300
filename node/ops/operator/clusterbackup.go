package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// StartBackupEndpoint returns the route that starts the backup of a cluster of any size.
func (o *Operator) StartBackupEndpoint() admin.Binding {
	return admin.StartBackup.Handle(o.startBackup)
}

// BackupSnapshotEndpoint returns the route that sends the registry to a backup.
func (o *Operator) BackupSnapshotEndpoint() admin.Binding {
	return admin.ReadBackupSnapshot.HandleDownload(o.backupSnapshot)
}

// BackupPartsEndpoint returns the route that sends parts to a backup.
func (o *Operator) BackupPartsEndpoint() admin.Binding {
	return admin.ReadBackupParts.HandleDownload(o.backupParts)
}

// ReportBackupEndpoint returns the route that records a complete backup.
func (o *Operator) ReportBackupEndpoint() admin.Binding {
	return admin.ReportBackup.Handle(o.reportBackup)
}

var errRestoreUnfinished = fmt.Errorf(`%w: the restore is not finished, so a backup would lack data; run "partctl backup repair" first. `+
	`If no backup has the remaining objects, run "partctl registry release"`, admin.ErrRefused)

// awaitsData reports whether a restore has left parts without data. It refuses until the operator has accepted that.
func (o *Operator) awaitsData(ctx context.Context, t metadata.Topology) (bool, error) {
	if !layout.RestoredElsewhere(t.Groups) {
		return false, nil
	}
	awaiting, err := o.open.Registry.AwaitingData(ctx)
	if layout.AwaitsGroups(t.Groups) || awaiting.Parts > 0 && o.cfg.Dir.Identity().RestoreHold {
		return true, errRestoreUnfinished
	}
	return awaiting.Parts > 0, err
}

func (o *Operator) startBackup(ctx context.Context, _ admin.None) (b admin.BackupStart, err error) {
	topology, err := o.open.Registry.Topology(ctx) // a node that has just started may not know all members yet
	if err != nil {
		return b, err
	}
	if b.AwaitsData, err = o.awaitsData(ctx, topology); err != nil {
		return b, err
	}
	b.Version = o.open.Registry.Version()
	if b.Cluster = !o.open.Member.IsAlone(); !b.Cluster {
		b.NodeBackup, err = o.beginBackup(ctx, admin.None{})
		return b, err
	}
	if err := o.describeMembers(ctx, &b); err != nil {
		return b, err
	}
	b.HoldSeconds = int(nodebackup.HoldTime.Seconds())
	b.Hold, err = o.open.Holds.Begin(ctx)
	return b, err
}

func (o *Operator) backupSnapshot(ctx context.Context, q admin.BackupSnapshotRequest, w io.Writer) error {
	if q.Reads < 0 {
		return fmt.Errorf("%w: reads must be a cluster version, or 0 for none", admin.ErrInvalid)
	}
	if err := o.open.Holds.Establish(ctx, q.Hold); err != nil {
		return err
	}
	switch {
	case q.Reads == int(metadata.Known):
		return o.open.Registry.Backup(ctx, w)
	case nodebackup.IsClusterHold(q.Hold):
		return o.open.Registry.BackupWithInventory(ctx, w, backupinventory.Parts)
	}
	return o.open.Registry.BackupWithInventory(ctx, w, backupinventory.Chunks)
}

func (o *Operator) backupParts(ctx context.Context, q admin.BackupPartsRequest, w io.Writer) error {
	if len(q.Parts) > admin.MaxBackupParts {
		return fmt.Errorf("%w: a request can name at most %d parts", admin.ErrInvalid, admin.MaxBackupParts)
	}
	if err := o.cfg.Holds.Backups.Renew(q.Hold); err != nil {
		return err
	}
	if !o.cfg.Servers.Hold() { // keeps the drives open
		return fmt.Errorf("%w: the node is stopping", admin.ErrUnavailable)
	}
	defer o.cfg.Servers.Release()
	return o.open.BackupSender.Send(ctx, w, q.Parts)
}

func (o *Operator) reportBackup(ctx context.Context, r admin.BackupReport) (none admin.None, _ error) {
	if r.Created.Unix() <= 0 || r.Directory == "" || r.Number < 1 {
		return none, fmt.Errorf("%w: the report of a backup needs its time, its directory and its number", admin.ErrInvalid)
	}
	if r.Incomplete && !r.Exposed {
		return none, fmt.Errorf("%w: an incomplete backup is reported only if it is exposed", admin.ErrInvalid)
	}
	if r.Exposed && !o.open.Registry.Knows(metadata.Version12) {
		return none, fmt.Errorf(`%w: the report of an exposed backup needs a finished upgrade; see "partctl upgrade status"`, admin.ErrRefused)
	}
	if own := o.cfg.Dir.Cluster(); r.Cluster != own {
		return none, fmt.Errorf("%w: the backup is of cluster %s, but this is cluster %s", admin.ErrRefused, r.Cluster, own)
	}
	admin.AuditDetail(ctx, "directory", r.Directory)
	admin.AuditDetail(ctx, "number", strconv.Itoa(r.Number))
	if now := o.cfg.Now(); r.Created.After(now) { // a time in the future would hide that later backups fail
		r.Created = now
	}
	var b metadata.CompletedBackup
	if !r.Incomplete {
		b = metadata.CompletedBackup{Instant: r.Created, Directory: r.Directory, Number: uint64(r.Number)}
	}
	if r.Exposed {
		b.Exposed = r.Directory
	}
	err := o.open.Registry.RecordBackup(ctx, b)
	if errors.Is(err, metadata.ErrNotYet) { // the registry has no row for it until the upgrade is finished
		return none, nil
	}
	return none, err
}
