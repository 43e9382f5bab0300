package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/target"
)

// The pauses between two tries to start.
const (
	startRetry   = 50 * time.Millisecond // while the registry is unavailable
	blockedRetry = 2 * time.Second       // while it is full, a bucket is being restored, or an operator holds the upgrade
)

// summaryTime limits how long clients wait so that the status has the findings from the beginning.
const summaryTime = 2 * time.Second

// Start imports the identities, starts the migrations, and takes over what MinIO has changed since the last start. The
// node must not serve clients unless it succeeds. It waits while the registry does not accept the changes.
func (t *Takeover) Start(ctx context.Context) error {
	s, err := loadState(t.cfg.DataDir)
	if err != nil {
		return err
	}
	t.mu.Lock()
	t.state = s
	t.mu.Unlock()
	if err := t.resumePhase(); err != nil {
		return err
	}
	if t.snapshot().Phase == "" {
		err = t.startOnVolume(ctx)
	} else {
		err = t.noteRestore(ctx)
	}
	t.started.Store(err == nil)
	return err
}

func (t *Takeover) startOnVolume(ctx context.Context) (err error) {
	if t.volume, err = miniovolume.Open(t.cfg.Dir, t.cfg.Keys); err != nil {
		return err
	}
	for err = t.start(ctx); isTemporary(err) && ctx.Err() == nil; err = t.start(ctx) {
		pause := startRetry
		if errors.Is(err, metadata.ErrNotYet) {
			err = fmt.Errorf(`%w. If you hold the upgrade, run "partctl upgrade --release"`, err)
		}
		if errors.Is(err, metadata.ErrNotYet) || errors.Is(err, metadata.ErrFull) || errors.Is(err, metadata.ErrBucketRestoring) {
			t.setProblem(fmt.Errorf("clients are not served until MinIO's changes are taken over: %w", err))
			t.logProgress(ctx)
			pause = blockedRetry
		}
		_ = tick.Sleep(ctx, pause) // the loop checks ctx
	}
	if t.setProblem(err); err != nil {
		t.closeVolume()
		return err
	}
	if !miniovolume.IsPartlyFreed(t.cfg.Dir) {
		t.log.Info("running on a MinIO volume. MinIO's files are not changed, so you can go back to the old image until you run "+
			"\"partctl migrate free\". MinIO will not see what clients have written or deleted here", "volume", t.cfg.Dir)
	}
	return nil
}

func (t *Takeover) start(ctx context.Context) error {
	// A new cluster raises its version before it creates its first placement groups.
	if topology, err := t.registry.Topology(ctx); err != nil || len(topology.Groups) == 0 {
		return cmp.Or(err, metadata.ErrUnavailable)
	}
	if err := t.noteRestore(ctx); err != nil {
		return err
	}
	if t.snapshot().Started.IsZero() {
		if err := t.update(func(s *state) { s.Started = time.Now() }); err != nil {
			return err
		}
	}
	if err := t.ensureTarget(ctx); err != nil {
		return fmt.Errorf("add the target %s: %w", admin.TakeoverTarget, err)
	}
	if t.snapshot().Identities == "" { // this precedes the first migration, because a migration is the sign of an earlier import
		if err := t.catchUpIdentities(ctx); err != nil {
			return fmt.Errorf("import MinIO's users: %w", err)
		}
	}
	if s := t.snapshot(); t.minioHasRun() || len(s.Changes) > 0 {
		if len(s.Buckets) > 0 && t.Status().Problem == "" {
			t.log.Warn("MinIO has run on the volume, or the registry was restored; comparing the two before clients are served")
		}
		return t.catchUp(ctx, surveyOptions{})
	}
	if err := t.startNewBuckets(ctx); err != nil {
		return err
	}
	loading, cancel := context.WithTimeout(ctx, summaryTime)
	defer cancel()
	_ = t.loadSummaries(loading) // Run loads the others, and reports an error
	return t.catchUpAccess(ctx)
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
	t.mu.Lock()
	t.inVolume = nil
	for _, b := range buckets {
		t.inVolume = append(t.inVolume, b.Name)
	}
	t.mu.Unlock()
	known, started := t.snapshot().Buckets, map[string]bucketState{}
	for _, b := range buckets {
		if _, ok := known[b.Name]; ok {
			continue
		}
		err := t.startBucket(ctx, b)
		switch {
		case errors.Is(err, metadata.ErrBucketNotEmpty):
			started[b.Name] = bucketState{Settings: digestSettings(b)}
			err = t.startMerge(b.Name)
		case err == nil:
			started[b.Name] = bucketState{Settings: digestSettings(b), Pending: quotaOf(b) > 0 || len(notificationRules(b)) > 0}
			continue
		case len(known) > 0 && !isTemporary(err) && ctx.Err() == nil:
			// The bucket appeared after the first start. It must not take the node's other buckets out of service.
			err = t.warn("bucket %q is new in the MinIO volume, and cannot be copied: %v", b.Name, err)
		}
		if err != nil {
			return fmt.Errorf("start the migration of bucket %q: %w", b.Name, err)
		}
	}
	return t.updateBuckets(started)
}

// startMerge prepares a bucket that both sides have created. Its empty inventory makes every original a new one.
func (t *Takeover) startMerge(bucket string) error {
	_, err := os.Stat(t.inventoryPath(bucket))
	if errors.Is(err, fs.ErrNotExist) {
		err = t.writeInventory(bucket, func(func(record) error) error { return nil })
	}
	if err != nil {
		return err
	}
	return t.warn("bucket %q was created both here and in MinIO; compare its policy and other settings yourself", bucket)
}

// restartMissingBuckets makes the next catch-up copy the buckets that do not exist here and have findings.
func (t *Takeover) restartMissingBuckets(ctx context.Context) error {
	for _, name := range t.bucketNames() {
		if s := t.summaryOf(name); s == nil || s.findings == 0 {
			continue
		}
		_, gone, err := t.migrationOf(ctx, name)
		if err == nil && gone {
			t.mu.Lock()
			delete(t.summaries, name)
			t.mu.Unlock()
			err = t.update(func(s *state) { delete(s.Buckets, name) })
		}
		if err != nil {
			return err
		}
	}
	return nil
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
