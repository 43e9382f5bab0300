package maintenance

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MaxDamagedBackups limits BackupDamage.Numbers.
const MaxDamagedBackups = 100

// BackupRuns is what the runs of "partctl backup create" have reported besides their backups. It is only reported, and decides nothing.
type BackupRuns struct {
	OffSite bool // only a run with an off-site copy satisfies the schedule

	Began time.Time // the start of the last scheduled run, by its own clock
	Alive time.Time // when that run last said that it is running; zero once it has a result
	Ended bool      // it has reported its end

	// These are the starts of the last runs that did not count, since one has satisfied the schedule.
	Vanished    time.Time // it reported no result
	WithoutCopy time.Time // it had no off-site step

	Copy   CompletedBackup // the last complete backup that was copied off site
	Damage BackupDamage
}

// BackupDamage names the kept backups of a directory that are known to be damaged.
type BackupDamage struct {
	Directory string
	Numbers   []uint64
}

// Code encodes or decodes the row.
func (r *BackupRuns) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version12)
	c.Bool(&r.OffSite)
	c.Time(&r.Began)
	c.Time(&r.Alive)
	c.Bool(&r.Ended)
	c.Time(&r.Vanished)
	c.Time(&r.WithoutCopy)
	r.Copy.codeHead(c)
	c.String(&r.Damage.Directory, maxBackupDirectory)
	codeBackupNumbers(c, &r.Damage.Numbers)
}

func codeBackupNumbers(c *codec.Coder, numbers *[]uint64) {
	codec.List(c, numbers, MaxDamagedBackups, func(n *uint64, c *codec.Coder) { c.Uint(n) })
}

func backupRunsKey() []byte { return []byte{txn.RowBackupRuns} }

// RunStage says what a BackupRun reports.
type RunStage uint8

// The values of RunStage. They are stored in the log.
const (
	RunsPlanned RunStage = iota // the schedule was set; only OffSite applies
	RunAlive                    // a scheduled run has begun, or is still running
	RunEnded
)

// BackupRun is a report about a run.
type BackupRun struct {
	Stage   RunStage
	Began   time.Time // identifies a scheduled run; zero for any other
	OffSite bool      // the run has an off-site step

	// The rest is the result of RunEnded. Backup has only a directory unless the run has written one.
	Backup   CompletedBackup
	Complete bool
	Copied   bool     // the off-site step has succeeded
	Damaged  []uint64 // the damaged backups that stay in the directory
}

// ReportBackupRun is the command that records a BackupRun.
type ReportBackupRun struct {
	Request layout.RequestID
	Run     BackupRun
	Now     time.Time // the proposer's wall clock
}

func (*ReportBackupRun) CommandKind() txn.Kind { return txn.KindReportBackupRun }
func (x *ReportBackupRun) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.Uint(c, &x.Run.Stage, RunEnded)
	c.Time(&x.Run.Began)
	c.Bool(&x.Run.OffSite)
	x.Run.Backup.codeHead(c)
	c.Bool(&x.Run.Complete)
	c.Bool(&x.Run.Copied)
	codeBackupNumbers(c, &x.Run.Damaged)
	c.Time(&x.Now)
}

func (x *ReportBackupRun) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		var s BackupSchedule
		var runs BackupRuns
		scheduled, err := m.Get(backupScheduleKey(), s.Code)
		if err != nil {
			return txn.Result{}, err
		}
		if _, err := m.Get(backupRunsKey(), runs.Code); err != nil {
			return txn.Result{}, err
		}
		if x.Run.Stage == RunEnded {
			runs.noteResult(x.Run, x.Now)
		}
		if scheduled && runs.follow(x.Run, s.Directory, x.Now) {
			return txn.Result{}, beginInterval(m, s, runs, x.Now)
		}
		return txn.Result{}, m.Put(backupRunsKey(), runs.Code)
	})
}

// noteResult records what a run has found, whether or not it was scheduled.
func (r *BackupRuns) noteResult(run BackupRun, now time.Time) {
	b := run.Backup
	if run.Complete && run.Copied && (!r.Copy.Instant.After(b.Instant) || r.Copy.Instant.After(now)) {
		r.Copy = b
	}
	if b.Number > 0 && (len(run.Damaged) > 0 || b.Directory == r.Damage.Directory) { // drives may take turns
		r.Damage = BackupDamage{b.Directory, run.Damaged}
	}
}

// follow tracks the runs of the schedule, and reports whether this one satisfies it.
func (r *BackupRuns) follow(run BackupRun, dir string, now time.Time) (satisfies bool) {
	isLast := run.Began.Equal(r.Began)
	switch {
	case run.Stage == RunsPlanned:
		if r.OffSite = run.OffSite; !r.OffSite {
			r.WithoutCopy = time.Time{}
		}
		if r.Damage.Directory != dir {
			r.Damage = BackupDamage{}
		}
		return false
	case run.Began.IsZero():
	case run.Stage == RunAlive && isLast && r.Ended: // the report was overtaken
	default:
		if !isLast && !r.Alive.IsZero() {
			r.Vanished = r.Began
		}
		r.OffSite, r.Began, r.Alive, r.Ended = r.OffSite || run.OffSite, run.Began, now, run.Stage == RunEnded
		if r.Ended {
			r.Alive = time.Time{}
		}
		if r.Ended && r.OffSite && !run.OffSite {
			r.WithoutCopy = run.Began
		}
	}
	return run.Stage == RunEnded && run.Backup.Directory == dir && run.Complete && (run.Copied || !r.OffSite && !run.OffSite)
}

// beginInterval records that a run has satisfied the schedule.
func beginInterval(m *objects.Machine, s BackupSchedule, runs BackupRuns, now time.Time) error {
	s.Since, s.Failure = now, ""
	if err := m.Put(backupScheduleKey(), s.Code); err != nil {
		return err
	}
	runs.forgetFailures()
	return m.Put(backupRunsKey(), runs.Code)
}

// forgetFailures forgets the runs that did not count, including one that has not ended.
func (r *BackupRuns) forgetFailures() {
	r.Alive, r.Vanished, r.WithoutCopy = time.Time{}, time.Time{}, time.Time{}
}

// forgetRuns keeps only the last off-site copy. The next run reports any damage again.
func forgetRuns(m *objects.Machine) error {
	return changeRuns(m, func(r *BackupRuns) { *r = BackupRuns{Copy: r.Copy} })
}

// changeRuns changes the row, if there is one.
func changeRuns(m *objects.Machine, change func(*BackupRuns)) error {
	var runs BackupRuns
	if found, err := m.Get(backupRunsKey(), runs.Code); err != nil || !found {
		return err
	}
	change(&runs)
	return m.Put(backupRunsKey(), runs.Code)
}

// ReportBackupRun records a report. It truncates the directory and the list of damaged backups, and needs cluster version 12.
func (r *Catalog) ReportBackupRun(ctx context.Context, run BackupRun) error {
	run.Backup.Directory = txn.TruncateText(run.Backup.Directory, maxBackupDirectory)
	run.Damaged = run.Damaged[:min(len(run.Damaged), MaxDamagedBackups)]
	return r.db.Do(ctx, &ReportBackupRun{Request: layout.NewRequestID(), Run: run, Now: time.Now()})
}

// BackupRuns returns what the runs have reported, or zero. It reads one row of this node's copy, which may lag.
func (r *Catalog) BackupRuns() (runs BackupRuns, err error) {
	if err := r.db.Replica.InService(); err != nil {
		return runs, err
	}
	_, err = txn.LocalRow(r.db.Replica, backupRunsKey(), runs.Code)
	return runs, err
}
