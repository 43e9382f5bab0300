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
	"github.com/partstore/partstore/node/internal/probe"
	"github.com/partstore/partstore/node/object"
)

// CheckWritable is tryStores, except on an idle node whose last trial passed. A probe must not keep
// its drives awake, so there it only looks for a reason to doubt that result.
func (dm *Manager) CheckWritable(ctx context.Context) error {
	if dm.trialPassed.Load() && (dm.open.Registry.Idle() || dm.open.Registry.Waking()) && dm.drivesLookHealthy() {
		return nil
	}
	err := dm.tryStores(ctx)
	dm.trialPassed.Store(err == nil)
	return err
}

// drivesLookHealthy reports whether a drive responds and none has failed. It reads only their
// identities, which stay in the page cache.
func (dm *Manager) drivesLookHealthy() (responds bool) {
	for _, s := range dm.List() {
		_, err := s.probes.identity.Start(func() (struct{}, error) {
			_, _, err := chunkstore.Identify(cmp.Or[vfs.FS](dm.cfg.FS, vfs.OS{}), s.Dir)
			return struct{}{}, err
		}).Result()
		if err != nil && !errors.Is(err, probe.ErrPending) || s.Fenced() != nil {
			return false
		}
		responds = responds || err == nil
	}
	return responds
}

// tryStores returns nil if a store of this node makes things durable, or would if it
// had room: clients can still read and delete, and other nodes may have some.
func (dm *Manager) tryStores(ctx context.Context) error {
	open := dm.List()
	if len(open) == 0 {
		return errors.New(`no drive is open; "partctl node list" shows why`)
	}
	trials := make([]*probe.Call[struct{}], len(open))
	for {
		var errs error
		for i, s := range open {
			if trials[i] == nil { // other callers may share it
				trials[i] = s.probes.trial.Start(func() (struct{}, error) { return struct{}{}, dm.trialWrite(context.WithoutCancel(ctx), s) })
			}
			_, err := trials[i].Result()
			if err == nil || errors.Is(err, chunkstore.ErrFull) {
				return nil
			}
			errs = errors.Join(errs, fmt.Errorf("drive at %s: %w", s.Dir, err))
		}
		if !errors.Is(errs, probe.ErrPending) || tick.Sleep(ctx, PollInterval) != nil {
			return errs
		}
	}
}

// PollInterval is how often tryStores checks on slow drives.
const PollInterval = 50 * time.Millisecond

func (dm *Manager) trialWrite(ctx context.Context, s *Drive) error {
	if err := s.Fenced(); err != nil {
		return err
	}
	id, err := dm.open.Attempts.Next()
	if err != nil {
		return err
	}
	return object.TrialWrite(ctx, s, id)
}
