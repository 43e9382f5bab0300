package operator

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// ExpectBackupsEndpoint returns the route that records the backup schedule, and the failure of a run.
func (o *Operator) ExpectBackupsEndpoint() admin.Binding {
	return admin.ExpectBackups.Handle(o.expectBackups)
}

// ExpectNoBackupsEndpoint returns the route that removes the backup schedule.
func (o *Operator) ExpectNoBackupsEndpoint() admin.Binding {
	return admin.ExpectNoBackups.Handle(o.expectNoBackups)
}

func (o *Operator) expectBackups(ctx context.Context, b admin.ExpectedBackups) (none admin.None, _ error) {
	const maxSeconds = int64(admin.MaxBackupInterval / time.Second)
	if b.EverySeconds < 1 || b.EverySeconds > maxSeconds || b.Directory == "" {
		return none, fmt.Errorf("%w: a backup schedule needs a directory, and every_seconds between 1 and %d", admin.ErrInvalid, maxSeconds)
	}
	every := time.Duration(b.EverySeconds) * time.Second
	admin.AuditDetail(ctx, "directory", b.Directory)
	admin.AuditDetail(ctx, "every", every.String())
	err := o.open.Registry.ExpectBackups(ctx, metadata.BackupSchedule{
		Every: every, Machine: b.Machine, Directory: b.Directory, Since: o.cfg.Now(), Failure: b.Failure,
	})
	if errors.Is(err, metadata.ErrNotYet) {
		err = fmt.Errorf(`%w: a backup schedule needs a finished upgrade; see "partctl upgrade status"`, admin.ErrRefused)
	}
	return none, err
}

func (o *Operator) expectNoBackups(ctx context.Context, none admin.None) (admin.None, error) {
	err := o.open.Registry.ExpectBackups(ctx, metadata.BackupSchedule{})
	if errors.Is(err, metadata.ErrNotYet) { // so none is recorded
		return none, nil
	}
	return none, err
}

var runStages = map[admin.BackupRunStage]metadata.RunStage{
	admin.BackupsPlanned: metadata.RunsPlanned, admin.BackupRunning: metadata.RunAlive, admin.BackupEnded: metadata.RunEnded,
}

func (o *Operator) reportBackupRun(ctx context.Context, r admin.BackupRun) (none admin.None, _ error) {
	stage, known := runStages[r.Stage]
	hasBackup := r.Number > 0 && r.Number <= math.MaxInt32 && r.Directory != "" && r.Created.Unix() > 0
	if !known || stage == metadata.RunAlive && r.Began.IsZero() || (r.Number > 0 || r.Complete) && !hasBackup {
		return none, fmt.Errorf("%w: the stage must be planned, running with began, or ended; a backup needs created, directory and number",
			admin.ErrInvalid)
	}
	if now := o.cfg.Now(); r.Created.After(now) { // a time in the future would hide that later copies fail
		r.Created = now
	}
	admin.AuditDetail(ctx, "stage", string(r.Stage))
	err := o.open.Registry.ReportBackupRun(ctx, metadata.BackupRun{
		Stage: stage, Began: r.Began, OffSite: r.OffSite, Complete: r.Complete, Copied: r.Copied, Damaged: r.Damaged,
		Backup: metadata.CompletedBackup{Instant: r.Created, Directory: r.Directory, Number: r.Number},
	})
	if errors.Is(err, metadata.ErrNotYet) { // the registry has no row for it until the upgrade is finished
		return none, nil
	}
	return none, err
}
