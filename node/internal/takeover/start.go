package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/miniovolume"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/target"
)

const startRetry = 50 * time.Millisecond

// Start imports the identities and starts the migrations, as far as earlier starts have not. The node must not serve
// clients unless it succeeds. It waits while the registry is unavailable.
func (t *Takeover) Start(ctx context.Context) error {
	s, err := loadState(t.cfg.DataDir)
	if err != nil {
		return err
	}
	if s.Phase == "" && isRetired(t.cfg.Dir) { // the state is from a backup that was made before the volume was freed
		s.Phase = phaseFreed
	}
	t.mu.Lock()
	t.state = s
	t.mu.Unlock()
	if s.Phase != phaseFreed && !isRetired(t.cfg.Dir) {
		if t.volume, err = miniovolume.Open(t.cfg.Dir, t.cfg.Keys); err != nil {
			return err
		}
		for err = t.start(ctx); errors.Is(err, metadata.ErrUnavailable) && tick.Sleep(ctx, startRetry) == nil; {
			err = t.start(ctx)
		}
		if err != nil {
			t.closeVolume()
			return err
		}
		t.log.Info("running on a MinIO volume. MinIO's files are not changed, so you can go back to the old image until you run "+
			"\"partctl migrate free\". MinIO will not see what clients have written or deleted here", "volume", t.cfg.Dir)
	}
	t.started.Store(true)
	return nil
}

func (t *Takeover) start(ctx context.Context) error {
	// A new cluster raises its version before it creates its first placement groups.
	if topology, err := t.registry.Topology(ctx); err != nil || len(topology.Groups) == 0 {
		return cmp.Or(err, metadata.ErrUnavailable)
	}
	if t.snapshot().Started.IsZero() {
		if err := t.update(func(s *state) { s.Started, s.Activity = time.Now(), activity(t.cfg.Dir) }); err != nil {
			return err
		}
	}
	if err := t.ensureTarget(ctx); err != nil {
		return fmt.Errorf("add the target %s: %w", admin.TakeoverTarget, err)
	}
	if t.snapshot().Identities == "" {
		if err := t.importFirstIdentities(ctx); err != nil {
			return fmt.Errorf("import MinIO's users: %w", err)
		}
	}
	return t.startNewBuckets(ctx)
}

// ensureTarget also follows a volume that is mounted at another path than before.
func (t *Takeover) ensureTarget(ctx context.Context) error {
	targets, url := t.cfg.Manager.TargetDirectory, target.VolumeURL(t.cfg.Dir)
	old, err := t.registry.Target(ctx, admin.TakeoverTarget)
	switch {
	case errors.Is(err, metadata.ErrTargetNotFound):
		_, err = targets.Add(ctx, admin.TakeoverTarget, metadata.TargetS3, target.Settings{URL: &url})
	case err == nil && old.URL != url:
		_, err = targets.Update(ctx, admin.TakeoverTarget, target.Settings{URL: &url})
	}
	return err
}

// startNewBuckets starts a migration for each bucket of the volume that has never had one.
func (t *Takeover) startNewBuckets(ctx context.Context) error {
	buckets, err := t.volume.Buckets()
	if err != nil {
		return err
	}
	known, started := t.snapshot().Buckets, map[string]bucketState{}
	for _, b := range buckets {
		if _, ok := known[b.Name]; ok {
			continue
		}
		err := t.startBucket(ctx, b)
		switch {
		case err == nil:
			started[b.Name] = bucketState{Settings: digestSettings(b), Pending: quotaOf(b) > 0 || len(notificationRules(b)) > 0}
			continue
		case len(known) > 0 && !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil:
			// The bucket appeared after the first start. It must not take the node's other buckets out of service.
			err = t.warn("bucket %q is new in the MinIO volume, and cannot be copied: %v", b.Name, err)
		}
		if err != nil {
			return fmt.Errorf("start the migration of bucket %q: %w", b.Name, err)
		}
	}
	return t.updateBuckets(started)
}

func (t *Takeover) startBucket(ctx context.Context, b miniovolume.Bucket) error {
	manager := t.cfg.Manager
	m, err := manager.Migration(ctx, b.Name, 0)
	if errors.Is(err, admin.ErrNotFound) {
		m, err = t.startMigration(ctx, b.Name)
	}
	switch {
	case err != nil:
		return err
	case m.Target != admin.TakeoverTarget:
		return fmt.Errorf("it has a migration from target %q", m.Target)
	}
	for _, setting := range m.NotCopied {
		if !isCopiedLater(b, setting) {
			err = errors.Join(err, t.warn("bucket %q: this setting is not copied: %s", b.Name, setting))
		}
	}
	for _, warning := range m.Warnings {
		err = errors.Join(err, t.warn("bucket %q: %s", b.Name, warning))
	}
	return err
}

// startMigration leaves out settings that cannot be copied. The bucket is then private and expires nothing.
func (t *Takeover) startMigration(ctx context.Context, bucket string) (admin.Migration, error) {
	start := admin.MigrationStart{Bucket: bucket, From: admin.TakeoverTarget}
	m, err := t.cfg.Manager.StartMigrationFor(ctx, start)
	if !errors.Is(err, admin.ErrRefused) {
		return m, err
	}
	start.SkipSettings = true
	m, errAgain := t.cfg.Manager.StartMigrationFor(ctx, start)
	if errAgain == nil {
		m.Warnings = append(m.Warnings, "it was started without its policy, lifecycle rules, tags and default encryption; set them yourself. The cause: "+err.Error())
	}
	return m, errAgain
}
