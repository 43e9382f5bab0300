package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// repairRounds limits how often a repair stores parts and then looks for more that need data.
const repairRounds = 3

// RepairOptions configures Repair. All fields are optional.
type RepairOptions struct {
	Scheme   layout.Scheme // for a restored cluster that has none yet
	DryRun   bool
	RetryFor time.Duration // how long the cluster may be unavailable; default: 2 minutes

	Planned  func(Repaired) // called with the plan, before anything changes, and again if a hold begins
	Progress Progress
}

// Repaired is the result of a repair.
type Repaired struct {
	Plan   admin.BackupRepairPlan `json:"plan"`
	DryRun bool                   `json:"dry_run"`

	NeededParts int64 `json:"needed_parts"` // when the run began
	NeededBytes int64 `json:"needed_bytes"`
	StoredParts int64 `json:"stored_parts"` // that the cluster has confirmed to this run
	StoredBytes int64 `json:"stored_bytes"`
	// UnneededParts no longer needed data when they were sent. A request whose response was lost may have stored them.
	UnneededParts int64 `json:"unneeded_parts,omitempty"`

	// Complete says that the last check found no part that needs data.
	Complete bool `json:"complete"`
	// MissingParts still need data. In a dry run, they are those that the directory lacks.
	MissingParts int64           `json:"missing_parts"`
	Missing      []MissingObject `json:"missing"`
	Warnings     []string        `json:"warnings,omitempty"`
}

// repairRun is the state of one call of Repair.
type repairRun struct {
	RepairOptions
	client    *admin.Client
	source    *repairSource
	connected atomic.Bool      // the cluster has responded
	cluster   layout.ClusterID // zero until it has listed its parts

	drive sync.Mutex // held by the stream that reads from the directory

	mu     sync.Mutex // guards the following while parts are stored
	status Status
	result Repaired
	stop   error // why no further request is started
	held   bool  // the last response reported a hold
}

// Repair stores the parts that a running cluster awaits or cannot read, from any backup in the directory at path. It
// keeps no state and writes only pins to the directory: the cluster says what is left, so another call continues.
func Repair(ctx context.Context, c *admin.Client, path string, o RepairOptions) (_ Repaired, err error) {
	o.RetryFor = cmp.Or(o.RetryFor, 2*time.Minute)
	if o.Progress == nil {
		o.Progress = func(Status) {}
	}
	d, err := Open(path)
	if err != nil {
		return Repaired{}, err
	}
	if err := d.Lock(); err != nil {
		return Repaired{}, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	source, err := newRepairSource(d)
	if err != nil {
		return Repaired{}, err
	}
	defer func() { err = errors.Join(err, source.engine.Close()) }()

	r := &repairRun{RepairOptions: o, client: c, source: source, result: Repaired{DryRun: o.DryRun}}
	err = r.runWatched(ctx)
	r.result.Warnings = slices.Concat(source.warnings, r.unpinBackups(err))
	if failed := d.readFailure(); failed != nil && !r.result.Complete {
		r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("a read of the backup drive failed; check it and try again: %v", failed))
	}
	return r.result, err
}

func (r *repairRun) run(ctx context.Context) error {
	r.Progress(Status{Stage: "Finding the parts that need data"})
	needs, err := r.survey(ctx, true)
	if err != nil {
		return err
	}
	if needs.storableBytes > 0 && !r.DryRun {
		r.pinBackups()
	}
	if err := r.begin(ctx, needs); err != nil {
		return err
	}
	for round := 1; needs.storableBytes > 0 && !r.DryRun; round++ {
		if err := r.storeWithinSpace(ctx, needs); err != nil {
			return err
		}
		r.Progress(Status{Stage: "Checking the result"})
		if needs, err = r.survey(ctx, round < repairRounds); err != nil {
			return err
		}
	}
	r.result.Complete = needs.parts == 0 && !(r.DryRun && r.result.Plan.Restore)
	r.result.MissingParts = needs.missingParts
	r.result.Missing, err = r.nameMissing(ctx, needs.missing)
	return err
}

// begin reports the plan, and lets the cluster prepare unless there is nothing to do.
func (r *repairRun) begin(ctx context.Context, needs repairNeeds) (err error) {
	r.result.NeededParts, r.result.NeededBytes = needs.parts, needs.bytes
	q := admin.BackupRepairRequest{Scheme: r.Scheme, Bytes: needs.storableBytes, RemnantBytes: needs.remnantBytes, DryRun: true}
	if r.result.Plan, err = callCluster(ctx, r, admin.BeginBackupRepair, q); err != nil {
		return err
	}
	if r.Planned != nil {
		r.Planned(r.result)
	}
	r.held = r.result.Plan.Hold != ""
	switch plan := r.result.Plan; {
	case plan.Problem != "":
		return fmt.Errorf("%w: %s", admin.ErrRefused, plan.Problem)
	case r.DryRun, q.Bytes == 0 && !plan.Restore:
		return nil
	}
	q.DryRun = false
	r.result.Plan, err = callCluster(ctx, r, admin.BeginBackupRepair, q)
	return err
}
