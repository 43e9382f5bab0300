package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

const (
	// spacePatience is how long drives get to release the space of deleted chunks.
	spacePatience = 10 * time.Second
	// maxSpacePause limits the pause between two tries on full drives.
	maxSpacePause = 30 * time.Second
)

// These errors end a pass over the parts, so that the space is checked again.
var (
	errHoldBegan  = errors.New("a hold has begun")
	errRepairFull = fmt.Errorf("%w: the drives are full", admin.ErrRefused)
)

// storeWithinSpace is like storeAll, but plans again when a hold begins or the drives are full. It waits for the space
// that the cluster is about to free.
func (r *repairRun) storeWithinSpace(ctx context.Context, needs repairNeeds) error {
	var deadline time.Time
	for {
		stored := r.result.StoredParts
		stopped := r.storeAll(ctx, needs.storableBytes)
		if !errors.Is(stopped, errHoldBegan) && !errors.Is(stopped, errRepairFull) {
			return stopped
		}
		var err error
		if needs, err = r.planAgain(ctx); err != nil || needs.storableBytes == 0 {
			return err
		}
		if errors.Is(stopped, errHoldBegan) {
			continue
		}
		if deadline.IsZero() || r.result.StoredParts > stored {
			deadline = time.Now().Add(timeToFree(r.result.Plan))
		}
		if err := r.awaitSpace(ctx, deadline, stopped); err != nil {
			return err
		}
	}
}

// planAgain checks that the remaining parts fit, and reports the plan if it has a new hold.
func (r *repairRun) planAgain(ctx context.Context) (repairNeeds, error) {
	needs, err := r.survey(ctx, true)
	if err != nil || needs.storableBytes == 0 {
		return needs, err
	}
	q := admin.BackupRepairRequest{Bytes: needs.storableBytes, RemnantBytes: needs.remnantBytes, DryRun: true}
	plan, err := callCluster(ctx, r, admin.BeginBackupRepair, q)
	if err != nil {
		return needs, err
	}
	if plan.Hold != "" && r.result.Plan.Hold == "" && r.Planned != nil {
		r.Planned(Repaired{Plan: plan, NeededParts: needs.parts, NeededBytes: needs.bytes})
	}
	plan.Restore = r.result.Plan.Restore
	r.result.Plan = plan
	if plan.Problem != "" {
		return needs, fmt.Errorf("%w: %s", admin.ErrRefused, plan.Problem)
	}
	return needs, nil
}

func timeToFree(p admin.BackupRepairPlan) time.Duration {
	if p.Freeing.Bytes == 0 {
		return spacePatience
	}
	return time.Duration(p.Freeing.LastSeconds)*time.Second + maxSpacePause
}

// awaitSpace pauses before the next try. If waiting cannot help, it returns `full` with advice.
func (r *repairRun) awaitSpace(ctx context.Context, deadline time.Time, full error) error {
	plan := r.result.Plan
	switch {
	case plan.Hold != "":
		return fmt.Errorf("%w. Space is on hold: %s. Run this command again once the hold has ended", full, plan.Hold)
	case time.Now().After(deadline):
		return fmt.Errorf(`%w. Add drives with "partctl drive add", or upgrade any nodes of 0.6, which need more space for a repair. `+
			"Then run this command again to continue", full)
	case plan.Freeing.Bytes > 0:
		r.Progress(Status{Stage: "Waiting for space: " + plan.Freeing.String()})
	}
	return tick.Sleep(ctx, min(time.Second+time.Until(deadline)/20, maxSpacePause))
}
