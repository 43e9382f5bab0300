// Package takeover runs a node on the volume of a stopped MinIO server. It imports the identities, starts a
// migration for every bucket, finishes each migration, and deletes MinIO's files when an operator asks for that.
//
// Invariants:
//
//   - No client is served before the identities are imported, every bucket of the volume has a migration, and what
//     MinIO has changed since the last start is taken over.
//   - An identity or bucket is created from the volume at most once, so one that was deleted here stays deleted.
//   - MinIO's files do not change until an operator asks to free them.
//   - An original is deleted only if this run has verified its copy, or this registry once had it, or the operator was
//     shown it and agreed. See DESIGN.md.
//   - Before the first file is deleted, the volume is changed so that MinIO refuses to start on it.
//   - Every step can be repeated after a crash.
package takeover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/manage"
	"github.com/partstore/partstore/node/transfer/notify"
)

// Config describes a volume and the node that takes it over.
type Config struct {
	Dir     string // the volume, as an absolute path
	DataDir string // the node's data directory
	Keys    miniovolume.Keys
	Logger  *slog.Logger

	// Drives returns the directories in which the node stores chunks.
	Drives func() []string

	// Check needs none of the following fields. Manager gives access to the node's registry and services.
	Manager       *manage.Operator
	Notifications *notify.Service
	// RaiseVersion raises the cluster version now, unless an operator holds the upgrade.
	RaiseVersion func(context.Context)
	// BackUp backs up the registry. It is nil if backups are turned off.
	BackUp func(context.Context) (file string, err error)
}

// Takeover carries out the takeover of one volume.
type Takeover struct {
	cfg       Config
	log       *slog.Logger
	registry  *metadata.Raft
	volume    *miniovolume.Volume // nil once its objects are deleted
	started   atomic.Bool         // Start has succeeded
	indexed   atomic.Bool         // Ready has succeeded
	wake      chan struct{}
	space     spaceGuard
	indexTime indexTime
	reported  report // only Run uses it

	saving    sync.Mutex // orders the writes of the state file
	mu        sync.Mutex
	state     state
	problem   string              // why the last step of Run failed
	verified  admin.Volume        // progress of the verification
	inVolume  []string            // the buckets of the volume
	summaries map[string]*summary // by bucket
}

// New returns a Takeover. Call Start, CopySettings and Run, in that order.
func New(cfg Config) *Takeover {
	return &Takeover{
		cfg: cfg, log: cfg.Logger.With("component", "takeover"), registry: cfg.Manager.Registry,
		wake: make(chan struct{}, 1), space: spaceGuard{drives: cfg.Drives}, summaries: map[string]*summary{},
	}
}

// Started reports whether Start has succeeded.
func (t *Takeover) Started() bool { return t.started.Load() }

// Ready returns an error while a bucket is being indexed, during which its clients get 503. A bucket whose index
// cannot advance does not count, because it would keep the other buckets out of service.
func (t *Takeover) Ready() error {
	if t.indexed.Load() {
		return nil
	}
	rows, err := t.migrations()
	for _, row := range rows {
		if row.State == metadata.MigrationIndexing && !row.Paused && row.Error == "" {
			return fmt.Errorf("bucket %q of the MinIO volume is being indexed; %s", row.Bucket, admin.DescribeIndexTime(t.indexTime.secondsLeft()))
		}
	}
	t.indexed.Store(err == nil && t.Started())
	return err
}

// The pauses between two steps of Run.
const (
	busyInterval = 500 * time.Millisecond // while a migration is open
	idleInterval = 10 * time.Second
)

// Run finishes migrations, watches for changes by MinIO and carries out the operator's requests. It returns when
// the volume is freed or ctx ends.
func (t *Takeover) Run(ctx context.Context) error {
	defer t.closeVolume()
	for t.snapshot().Phase != phaseFreed {
		err := t.step(ctx)
		if ctx.Err() != nil {
			break
		}
		t.setProblem(err)
		pause := idleInterval
		if s := t.logProgress(ctx); err == nil && s.State == admin.TakeoverCopying {
			pause = busyInterval
		}
		select {
		case <-ctx.Done():
			return nil
		case <-t.wake:
		case <-time.After(pause):
		}
	}
	return nil
}

func (t *Takeover) step(ctx context.Context) error {
	s := t.snapshot()
	if s.Phase == phaseDeleting {
		return t.cleanUp(ctx)
	}
	if t.minioHasRun() {
		if err := t.findChanges(ctx); err != nil {
			return err
		}
	}
	if err := t.loadSummaries(ctx); err != nil {
		return err
	}
	if s.Request != "" {
		return t.carryOut(ctx, s.request)
	}
	rows, err := t.migrations()
	if err != nil {
		return err
	}
	t.indexTime.observe(ctx, t.volume, rows, time.Now())
	err = t.CopySettings(ctx)
	if len(t.snapshot().Changes) > 0 || t.Ready() != nil { // clients are waiting for the index
		return err
	}
	return errors.Join(err, t.followMigrations(ctx))
}

func (t *Takeover) setProblem(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.problem = ""; err != nil {
		t.problem = err.Error()
	}
}

func (t *Takeover) closeVolume() {
	if t.volume != nil {
		_ = t.volume.Close() // it was only read
		t.volume = nil
	}
}

// bucketNames returns the buckets that the volume has or had.
func (t *Takeover) bucketNames() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	names := append(sortedKeys(t.state.Buckets), t.inVolume...)
	slices.Sort(names)
	return slices.Compact(names)
}
