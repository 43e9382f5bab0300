// Package rollback carries out point-in-time restores of buckets. All state is in the registry, so
// a new leader continues where the previous one stopped.
package rollback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// pollInterval is how often the leader looks for new restores and retries stalled ones.
const pollInterval = time.Second

// Registry is the part of the registry that a Worker uses.
type Registry interface {
	RunningRestores() ([]metadata.BucketRestore, error)
	PlanRestore(ctx context.Context, req metadata.RestoreRequest, after string) (metadata.RestorePlan, error)
	StepRestore(ctx context.Context, r metadata.BucketRestore, p metadata.RestorePlan) error
	StallRestore(ctx context.Context, r metadata.BucketRestore, problem string) error
}

// Worker advances the running restores while its node is the leader. It is safe for two nodes to
// believe that they lead, because the registry accepts each step only once.
type Worker struct {
	Registry Registry
	Leads    func() bool
	Ring     sealing.Ring
	Logger   *slog.Logger
}

// Run works until ctx ends.
func (w *Worker) Run(ctx context.Context) error {
	tick.WhileLeading(ctx, pollInterval, w.Leads, w.work)
	return nil
}

// work gives the restores one step each in turn, until none can proceed.
func (w *Worker) work(ctx context.Context) {
	retryAt := map[string]time.Time{}
	for progress := true; progress && ctx.Err() == nil && w.Leads(); {
		restores, err := w.Registry.RunningRestores()
		if err != nil {
			return // this copy of the registry is out of service, which the node reports
		}
		progress = false
		for _, r := range restores {
			if time.Now().Before(retryAt[r.Bucket]) {
				continue
			}
			if err := w.step(ctx, r); err != nil {
				retryAt[r.Bucket] = time.Now().Add(pollInterval)
				w.report(ctx, r, err)
			} else {
				progress = true
			}
		}
	}
}

func (w *Worker) step(ctx context.Context, r metadata.BucketRestore) error {
	plan, err := w.Registry.PlanRestore(ctx, r.RestoreRequest, r.Cursor)
	if err != nil {
		return err
	}
	for i := range plan.Changes {
		if err := w.renewSeal(r, &plan.Changes[i]); err != nil {
			return err
		}
	}
	return w.Registry.StepRestore(ctx, r, plan)
}

// renewSeal encrypts the data key of a new version with the newest key-encryption key, as a copy
// does. A key rotation that has already passed this object would otherwise miss the new version.
func (w *Worker) renewSeal(r metadata.BucketRestore, c *metadata.RestoreChange) error {
	if sse.Of(c.DataKey).Algorithm != sse.S3 { // a KMS key keeps all its versions
		return nil
	}
	switch sealed, err := w.Ring.ResealDataKey(c.Upload, c.DataKey); {
	case err != nil && !r.Inexact:
		return fmt.Errorf("the leader cannot decrypt the data key of %.200q: %w. Add the missing key to sealing_keys on every node. "+
			"If that key is lost, abort the restore and repeat it with --inexact", c.Key, err)
	case sealed != nil:
		c.DataKey = sealed
	}
	return nil
}

// report stores why a restore cannot proceed, so that every node can show it.
func (w *Worker) report(ctx context.Context, r metadata.BucketRestore, cause error) {
	// A step that timed out, as in a leader change, is only repeated.
	transient := errors.Is(cause, metadata.ErrUnavailable) && !errors.Is(cause, metadata.ErrFull) && !errors.Is(cause, metadata.ErrOneCopy)
	if transient || ctx.Err() != nil || errors.Is(cause, metadata.ErrRestoreChanged) {
		return
	}
	if err := w.Registry.StallRestore(ctx, r, cause.Error()); err != nil && !errors.Is(err, metadata.ErrRestoreChanged) {
		w.Logger.WarnContext(ctx, "cannot record why a bucket restore is stalled", "bucket", r.Bucket, "cause", cause, "err", err)
	}
}
