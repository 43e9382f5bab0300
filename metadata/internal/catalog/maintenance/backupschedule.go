package maintenance

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// maxBackupFailure limits BackupSchedule.Failure, in bytes.
const maxBackupFailure = 1024

// BackupSchedule says how often the cluster expects a complete backup. It is only reported, and decides nothing.
type BackupSchedule struct {
	Every     time.Duration // 0 if no backups are expected
	Machine   string        // the host name of the machine that makes them
	Directory string
	Since     time.Time // when the last successful run ended, or else when the schedule began
	Failure   string    // the error of the last run that has failed since then
}

func (s *BackupSchedule) Code(c *codec.Coder) {
	c.Size((*int64)(&s.Every))
	c.String(&s.Machine, txn.MaxNameSize)
	c.String(&s.Directory, maxBackupDirectory)
	c.Time(&s.Since)
	c.String(&s.Failure, maxBackupFailure)
}

func backupScheduleKey() []byte { return []byte{txn.RowBackupSchedule} }

// ExpectBackups is the command that records or removes the backup schedule.
type ExpectBackups struct {
	Request  layout.RequestID
	Schedule BackupSchedule
}

func (*ExpectBackups) CommandKind() txn.Kind { return txn.KindExpectBackups }
func (x *ExpectBackups) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Schedule.Code(c)
}

func (x *ExpectBackups) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		next := x.Schedule
		if next.Every == 0 {
			return txn.Result{}, errors.Join(m.Delete(backupScheduleKey()), forgetRuns(m))
		}
		if !txn.ValidDate(next.Since) {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		var last BackupSchedule
		found, err := m.Get(backupScheduleKey(), last.Code)
		if err != nil {
			return txn.Result{}, err
		}
		if found && last.Since.Before(next.Since) {
			next.Since = last.Since
		}
		if found && last.Directory != next.Directory && m.Meta.Version() >= txn.Version12 {
			return txn.Result{}, errors.Join(m.Put(backupScheduleKey(), next.Code), changeRuns(m, (*BackupRuns).forgetFailures))
		}
		if next.Failure == "" {
			next.Failure = last.Failure
		}
		return txn.Result{}, m.Put(backupScheduleKey(), next.Code)
	})
}

// satisfySchedule begins the next interval of the schedule, if there is one for that directory that expects no off-site copy.
func satisfySchedule(m *objects.Machine, directory string, now time.Time) error {
	var s BackupSchedule
	if found, err := m.Get(backupScheduleKey(), s.Code); err != nil || !found || s.Directory != directory {
		return err
	}
	var runs BackupRuns
	switch found, err := m.Get(backupRunsKey(), runs.Code); {
	case err != nil || runs.OffSite:
		return err
	case found:
		return beginInterval(m, s, runs, now)
	}
	s.Since, s.Failure = now, ""
	return m.Put(backupScheduleKey(), s.Code)
}

// ExpectBackups records the schedule, or removes it if s.Every is 0. Only a successful run advances Since. That, or
// another directory, also clears a failure. Long texts are truncated. ExpectBackups needs cluster version 11.
func (r *Catalog) ExpectBackups(ctx context.Context, s BackupSchedule) error {
	s.Machine = txn.TruncateText(s.Machine, txn.MaxNameSize)
	s.Directory = txn.TruncateText(s.Directory, maxBackupDirectory)
	s.Failure = txn.TruncateText(s.Failure, maxBackupFailure)
	return r.db.Do(ctx, &ExpectBackups{Request: layout.NewRequestID(), Schedule: s})
}

// BackupSchedule returns the schedule, or zero. It reads one row of this node's copy, which may lag.
func (r *Catalog) BackupSchedule() (s BackupSchedule, err error) {
	if err := r.db.Replica.InService(); err != nil {
		return s, err
	}
	_, err = txn.LocalRow(r.db.Replica, backupScheduleKey(), s.Code)
	return s, err
}
