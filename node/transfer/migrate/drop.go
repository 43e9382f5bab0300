package migrate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Drop gives up one page of the failed stubs or, with all, of any stubs. It keeps those that a
// client has locked, and returns metadata.ErrObjectLocked if there are no others.
func (m *Migrator) Drop(ctx context.Context, bucket string, all bool) error {
	row, err := m.Registry.Migration(ctx, bucket)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var locked error
	dropped := false
	for q := (metadata.StubQuery{Failed: !all, Limit: stubsPerPage}); ; {
		page, err := m.forEach(ctx, bucket, q, func(ctx context.Context, stub metadata.Object) error {
			err := m.drop(ctx, row, stub)
			mu.Lock()
			defer mu.Unlock()
			if errors.Is(err, metadata.ErrObjectLocked) {
				locked = fmt.Errorf("version %s of %.200q: %w", stub.Version(), stub.Key, err)
				return nil
			}
			dropped = true
			return err
		})
		switch {
		case err != nil || dropped:
			return err
		case len(page) < q.Limit:
			return locked
		}
		q.After = &page[len(page)-1].Object
	}
}

func (m *Migrator) drop(ctx context.Context, row metadata.Migration, stub metadata.Object) error {
	locked := stub.Lock.Hold == metadata.HoldOn || stub.Lock.Until.After(time.Now())
	// The registry knows who set a lock only in a tracked migration.
	if !row.Tracked && locked && !m.lockedAtSource(ctx, row, stub) {
		return metadata.ErrObjectLocked
	}
	err := m.Registry.DropStub(ctx, stub)
	if err == nil {
		m.Logger.WarnContext(ctx, "dropped a version that was not copied",
			"bucket", row.Bucket, "key", stub.Key, "version", stub.Version(), "locked", locked)
	}
	return err
}

// lockedAtSource reports whether the source confirms that the lock of a stub is its own.
func (m *Migrator) lockedAtSource(ctx context.Context, row metadata.Migration, stub metadata.Object) bool {
	from, err := m.sourceOf(ctx, row.MigrationRequest)
	if err != nil {
		return false
	}
	stub.Stub = metadata.StubListed
	f, err := from.Describe(ctx, stub)
	return err == nil && f.Lock.Hold == stub.Lock.Hold && f.Lock.Mode == stub.Lock.Mode && f.Lock.Until.UnixMicro() == stub.Lock.Until.UnixMicro()
}
