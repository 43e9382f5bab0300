// Package takeover runs a node on the volume of a stopped MinIO server. It imports the identities, starts a
// migration for every bucket, finishes each migration, and deletes MinIO's files when an operator asks for that.
//
// Invariants:
//
//   - No client is served before the identities are imported and every bucket of the volume has a migration.
//   - An identity or bucket is created from the volume at most once, so one that was deleted here stays deleted.
//   - MinIO's files do not change until an operator asks to free them and the verification has passed.
//   - Only the files of verified objects are deleted, unless the operator chooses to discard the others.
//   - Before the first file is deleted, the volume is changed so that MinIO refuses to start on it.
//   - Every step can be repeated after a crash.
package takeover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/notify"
)

// Config describes a volume and the node that takes it over.
type Config struct {
	Dir     string // the volume, as an absolute path
	DataDir string // the node's data directory
	Keys    miniovolume.Keys
	Logger  *slog.Logger

	// Manager gives access to the node's registry and services. Check needs neither field.
	Manager       *manage.Operator
	Notifications *notify.Service
}

// Takeover carries out the takeover of one volume.
type Takeover struct {
	cfg      Config
	log      *slog.Logger
	registry *metadata.Raft
	volume   *miniovolume.Volume // nil once the deletion of its files has begun
	started  atomic.Bool         // Start has succeeded
	indexed  atomic.Bool         // Ready has succeeded
	wake     chan struct{}

	// Only Run uses these.
	compared map[string]time.Time // by bucket: the time of the last comparison that found differences
	reported report

	saving   sync.Mutex // orders the writes of the state file
	mu       sync.Mutex
	state    state
	problem  string       // why the last step of Run failed
	verified admin.Volume // progress of the verification
}

// New returns a Takeover. Call Start, CopySettings and Run, in that order.
func New(cfg Config) *Takeover {
	return &Takeover{
		cfg: cfg, log: cfg.Logger.With("component", "takeover"), registry: cfg.Manager.Registry,
		wake: make(chan struct{}, 1), compared: map[string]time.Time{},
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
			return fmt.Errorf("bucket %q of the MinIO volume is being indexed", row.Bucket)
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
		return t.deleteFiles(ctx)
	}
	if t.minioHasRun() {
		if err := t.findChanges(ctx); err != nil {
			return err
		}
	}
	switch s.Request {
	case requestResync:
		return t.endRequest(ctx, t.resync(ctx))
	case requestFree, requestDiscard:
		return t.endRequest(ctx, t.free(ctx, s.Request == requestDiscard))
	}
	err := t.CopySettings(ctx)
	if len(t.snapshot().Changes) > 0 {
		return err
	}
	return errors.Join(err, t.recordContents(ctx), t.finishMigrations(ctx)) // one bucket's error must not hold up the others
}

// endRequest records the result of an operator's request. A request that a shutdown interrupts stays, and the next
// start repeats it.
func (t *Takeover) endRequest(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		t.log.Error("the request for the MinIO volume failed", "request", t.snapshot().Request, "err", err)
	}
	return t.update(func(s *state) {
		if s.Request = ""; err != nil {
			s.Refusal = err.Error()
		}
	})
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

// migrations returns the migrations from the volume, by bucket.
func (t *Takeover) migrations() (map[string]metadata.Migration, error) {
	all, err := t.registry.Migrations()
	rows := map[string]metadata.Migration{}
	for _, row := range all {
		if row.Target == admin.TakeoverTarget {
			rows[row.Bucket] = row
		}
	}
	return rows, err
}
