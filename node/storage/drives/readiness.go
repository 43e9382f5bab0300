package drives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/object"
)

// CheckWritable is the part of the node's readiness check that tests the drives. It returns nil if at least one
// drive stores data, or refuses a test write only because the drive is full; see tryWrites.
//
// Frequent readiness checks must not keep idle drives from spinning down. CheckWritable therefore skips the write
// if all of these hold:
//
//   - The previous test write passed.
//   - The registry is idle, or its first write after an idle period is still waiting for a drive to spin up. The
//     registry is idle if the cluster has a single node and no command has been applied recently.
//   - drivesLookHealthy finds no problem.
func (dm *Manager) CheckWritable(ctx context.Context) error {
	if dm.trialPassed.Load() && (dm.open.Registry.Idle() || dm.open.Registry.Waking()) && dm.drivesLookHealthy() {
		return nil
	}
	err := dm.tryWrites(ctx)
	dm.trialPassed.Store(err == nil)
	return err
}

// drivesLookHealthy reports whether at least one drive responds and no drive has failed. It reads only the small
// file that holds each drive's ID. That file stays in the page cache, so reading it does not spin up a drive.
func (dm *Manager) drivesLookHealthy() (responds bool) {
	for _, d := range dm.List() {
		_, err := d.probes.identity.Start(func() (struct{}, error) {
			_, _, err := chunkstore.Identify(cmp.Or[vfs.FS](dm.cfg.FS, vfs.OS{}), d.Dir)
			return struct{}{}, err
		}).Result()
		if err != nil && !errors.Is(err, vfs.ErrPending) || d.Fenced() != nil {
			return false
		}
		responds = responds || err == nil
	}
	return responds
}

// tryWrites makes a test write to the open drives, and returns nil as soon as one drive has stored it durably or
// reports that it is full. A node with full drives is still ready, because clients can read and delete, and other
// nodes may have free space.
//
// A test write waits behind the clients' I/O. While it does, the I/O that the drive has recently completed counts instead.
func (dm *Manager) tryWrites(ctx context.Context) error {
	open := dm.List()
	if len(open) == 0 {
		return errors.New(`no drive is open; "partctl node list" shows why`)
	}
	trials := make([]*vfs.ProbeCall[struct{}], len(open))
	for {
		var errs error
		for i, d := range open {
			// Concurrent callers share one write per drive, so the end of this caller's ctx must not cancel the
			// write.
			if trials[i] == nil {
				trials[i] = d.probes.trial.Start(func() (struct{}, error) {
					err := dm.trialWrite(context.WithoutCancel(ctx), d)
					d.probes.trialFailed.Store(err != nil && !errors.Is(err, chunkstore.ErrFull))
					return struct{}{}, err
				})
			}
			_, err := trials[i].Result()
			if err == nil || errors.Is(err, chunkstore.ErrFull) {
				return nil
			}
			if errors.Is(err, vfs.ErrPending) && d.trialIsOnlyQueued(trials[i].Age()) && d.Fenced() == nil {
				return nil
			}
			errs = errors.Join(errs, fmt.Errorf("drive at %s: %w", d.Dir, err))
		}
		if !errors.Is(errs, vfs.ErrPending) || tick.Sleep(ctx, PollInterval) != nil {
			return errs
		}
	}
}

// trialIsOnlyQueued reports whether other I/O explains why a test write is still running after the given time.
func (d *Drive) trialIsOnlyQueued(age time.Duration) bool {
	p := d.pace()
	writesFinish := p.syncedFor > 0 || age < OfflineTimeout // reads alone can keep a drive busy
	return p.working() && writesFinish && !d.probes.trialFailed.Load()
}

// PollInterval is how often a caller that waits for a slow drive checks for the result.
const PollInterval = 50 * time.Millisecond

func (dm *Manager) trialWrite(ctx context.Context, d *Drive) error {
	if err := d.Fenced(); err != nil {
		return err
	}
	id, err := dm.open.Attempts.Next()
	if err != nil {
		return err
	}
	return object.TrialWrite(ctx, d, id)
}
