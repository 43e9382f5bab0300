package manage

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// restoreStall is how long a restore may go without a step before it is reported as stalled.
const restoreStall = time.Minute

func restoreRequest(req admin.RestoreRequest) metadata.RestoreRequest {
	return metadata.RestoreRequest{Bucket: req.Bucket, Prefix: req.Prefix, To: req.To.UTC().Truncate(time.Microsecond), Inexact: req.Inexact}
}

// PlanRestore returns what a restore would do to the next keys after the given one.
func (o *Operator) PlanRestore(ctx context.Context, req admin.RestoreRequest, after string) (page admin.RestorePlan, err error) {
	if err := o.Registry.CheckRestore(ctx, restoreRequest(req), o.ClusterTime()); err != nil {
		return page, o.explainRestore(ctx, req.Bucket, err)
	}
	plan, err := o.Registry.PlanRestore(ctx, restoreRequest(req), after)
	if err != nil {
		return page, err
	}
	page.Checked, page.Skipped, page.Next = plan.Checked, int64(len(plan.Skipped)), plan.Next
	for _, c := range plan.Changes {
		if c.Delete {
			page.Deleted++
			page.Keys = append(page.Keys, admin.RestoreKey{Key: c.Key, Action: admin.ActionDelete})
		} else {
			page.Restored++
			page.Keys = append(page.Keys, admin.RestoreKey{Key: c.Key, Action: admin.ActionRestore, VersionID: string(c.Version)})
		}
	}
	for _, key := range plan.Skipped {
		page.Keys = append(page.Keys, admin.RestoreKey{Key: key, Action: admin.ActionSkip})
	}
	slices.SortFunc(page.Keys, func(a, b admin.RestoreKey) int { return strings.Compare(a.Key, b.Key) })
	page.EarliestExact, err = o.Registry.RestoreHorizon(ctx, req.Bucket)
	return page, err
}

// BeginRestore closes the bucket to clients and starts a restore, which the leader carries out.
func (o *Operator) BeginRestore(ctx context.Context, req admin.RestoreRequest) (admin.BucketRestore, error) {
	if err := checkBucketArgument(req.Bucket); err != nil {
		return admin.BucketRestore{}, err
	}
	r, err := o.Registry.BeginRestore(ctx, restoreRequest(req))
	return o.describeRestore(r), o.explainRestore(ctx, req.Bucket, err)
}

// AbortRestore reopens the bucket. Keys that are already restored stay restored.
func (o *Operator) AbortRestore(ctx context.Context, bucket string) (admin.BucketRestore, error) {
	r, err := o.Registry.AbortRestore(ctx, bucket)
	if errors.Is(err, metadata.ErrNoRestore) {
		err = fmt.Errorf("%w: no restore of %q is running", admin.ErrNotFound, bucket)
	}
	return o.describeRestore(r), o.explainRestore(ctx, bucket, err)
}

// BucketRestore returns the running or most recent restore of a bucket.
func (o *Operator) BucketRestore(ctx context.Context, bucket string) (admin.BucketRestore, error) {
	r, err := o.Registry.BucketRestore(ctx, bucket)
	return o.describeRestore(r), o.explainRestore(ctx, bucket, err)
}

// explainRestore adds to a refusal what the operator can do about it.
func (o *Operator) explainRestore(ctx context.Context, bucket string, err error) error {
	switch {
	case errors.Is(err, metadata.ErrNoRestore):
		return fmt.Errorf("%w: %q has never been restored", admin.ErrNotFound, bucket)
	case errors.Is(err, metadata.ErrFutureRestore):
		return fmt.Errorf("%w: %w; check its time zone and your clock", admin.ErrInvalid, err)
	case errors.Is(err, metadata.ErrBucketRestoring):
		return fmt.Errorf("%w: a restore of %q is running; see \"partctl bucket restore %[2]s --status\"", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrMigrating), errors.Is(err, metadata.ErrBucketIndexing):
		return fmt.Errorf("%w: the migration of %q is not finished; see \"partctl migrate status\"", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrReplicaBucket):
		return fmt.Errorf("%w: %q is a replica; restore its source, or run \"partctl bucket promote %[2]s\" first", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrBucketState):
		return fmt.Errorf("%w: versioning is not enabled on %q. If it is suspended, enable it with \"partctl bucket set %[2]s --versioning enabled\". "+
			"A bucket that never had it has no history to restore", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrBeforeHorizon):
		horizon, readErr := o.Registry.RestoreHorizon(ctx, bucket)
		if readErr != nil {
			return err
		}
		return fmt.Errorf("%w, which is %s. Earlier history is incomplete, because versions were deleted permanently, objects were undeleted, versioning was not yet enabled, "+
			"or a wrong clock was corrected. Choose that time or a later one, or add --inexact", err, horizon.Format(time.RFC3339Nano))
	}
	return namingBucket(err, bucket)
}

func (o *Operator) describeRestore(r metadata.BucketRestore) admin.BucketRestore {
	d := admin.BucketRestore{
		ID: hex.EncodeToString(r.ID[:]), State: admin.RestoreRunning, Problem: r.Problem, Started: r.Stamp, UndoTo: r.UndoTo(),
		RestoreRequest: admin.RestoreRequest{Bucket: r.Bucket, To: r.To, Prefix: r.Prefix, Inexact: r.Inexact},
		RestoreCounts:  admin.RestoreCounts{Checked: r.Checked, Restored: r.Restored, Deleted: r.Deleted, Skipped: r.Skipped},
	}
	switch idle := time.Duration(int64(o.Registry.RunningTime())-int64(r.Advanced)) * time.Millisecond; {
	case r.State == metadata.RestoreDone:
		d.State = admin.RestoreDone
	case r.State == metadata.RestoreAborted:
		d.State = admin.RestoreAborted
	case r.Problem != "":
		d.State = admin.RestoreStalled
	case idle > restoreStall:
		d.State, d.Problem = admin.RestoreStalled, fmt.Sprintf("no progress for %s", idle.Round(time.Second))
	}
	return d
}

// runningRestores returns none if the registry is unusable, which other findings report.
func (o *Operator) runningRestores() (all []admin.RunningRestore) {
	running, _ := o.Registry.RunningRestores()
	for _, r := range running {
		all = append(all, admin.RunningRestore{Bucket: r.Bucket, Checked: r.Checked, Problem: o.describeRestore(r).Problem})
	}
	return all
}
