package takeover

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

// importVersion replaces c.here with a stub of the original. If the registry refuses that, the entry says why.
func (s *survey) importVersion(ctx context.Context, c *comparison) error {
	row, err := s.openMigration(ctx)
	if err == nil {
		err = s.registry.MergeVersion(ctx, row, c.Original.source(c.key), c.here, c.above)
	}
	if err != nil {
		if c.here != nil {
			c.setConflict(contentConflict)
		}
		return c.noteRefusal(ctx, err)
	}
	c.setOutcome(pending, "")
	c.setConflict(noConflict)
	c.here, err = s.lookUp(ctx, c.key, c.Original.ID)
	return err
}

// noteRefusal returns err if a later try may succeed. Otherwise it records err in the entry, so that one version does
// not hold up all others.
func (e *entry) noteRefusal(ctx context.Context, err error) error {
	if ctx.Err() != nil || isTemporary(err) {
		return err
	}
	e.Reason = err.Error()
	return nil
}

// isTemporary reports whether an error ends without a change to the version that it was about.
func isTemporary(err error) bool {
	return errors.Is(err, metadata.ErrUnavailable) || errors.Is(err, metadata.ErrNotYet) || errors.Is(err, metadata.ErrBucketRestoring)
}

// removeStub removes the stub of an original, and reports whether the bucket has a copy instead.
func (s *survey) removeStub(ctx context.Context, key string, o original) (hasCopy bool, err error) {
	here, err := s.lookUp(ctx, key, o.ID)
	if err != nil || !o.isImportedAs(here) {
		return false, err
	}
	if here.Stub == metadata.NoStub {
		return true, nil
	}
	row, _, err := s.migrationOf(ctx, s.bucket)
	if err == nil {
		err = s.registry.RemoveImport(ctx, row, o.source(key))
	}
	if errors.Is(err, metadata.ErrObjectLocked) || errors.Is(err, metadata.ErrObjectChanged) {
		return false, nil // the migration reports it as failed
	}
	if err == nil {
		s.log.Info("removed a version that is no longer in the MinIO volume, and was not copied", "bucket", s.bucket, "key", key, "version", o.ID)
	}
	return false, err
}

// sourceRequest returns the request of a migration with the present settings of the bucket in the volume.
func (s *survey) sourceRequest(ctx context.Context) (metadata.MigrationRequest, error) {
	from, err := s.cfg.Manager.Migrator.Source(ctx, admin.TakeoverTarget, s.bucket)
	if err != nil {
		return metadata.MigrationRequest{}, err
	}
	settings, err := from.Settings(ctx)
	return metadata.MigrationRequest{
		Bucket: s.bucket, Target: admin.TakeoverTarget, Notes: s.first.Notes,
		Versioning: settings.Versioning, ObjectLock: settings.ObjectLock, DefaultRetention: settings.DefaultRetention,
	}, err
}

// followVersioning takes over MinIO's changes to versioning and object lock.
func (s *survey) followVersioning(ctx context.Context) error {
	if !hasMigration(s.first) {
		return nil
	}
	// An import reports settings that cannot be read. MinIO's bucket can lose its versioning only by being created again.
	if q, err := s.sourceRequest(ctx); err != nil || q == s.first.MigrationRequest || q.Versioning == metadata.Unversioned {
		return ctx.Err()
	}
	_, err := s.openMigration(ctx)
	if err == nil || isTemporary(err) || ctx.Err() != nil {
		return err
	}
	return s.warn("bucket %q: MinIO's changes to versioning or object lock are not taken over: %v", s.bucket, err)
}

// openMigration returns a migration that accepts imports. It reopens or creates one if it must.
func (s *survey) openMigration(ctx context.Context) (metadata.Migration, error) {
	s.opening.Lock()
	defer s.opening.Unlock()
	if hasMigration(s.open) {
		return s.open, nil
	}
	q, err := s.sourceRequest(ctx)
	if err == nil && !hasMigration(s.first) && !s.copyMissing {
		err = s.refuseSharedBucket(ctx)
	}
	switch {
	case err != nil:
	case s.first.State == metadata.MigrationCopying && q == s.first.MigrationRequest:
		s.open = s.first
	default:
		s.open, err = s.registry.BeginMerge(ctx, q)
	}
	return s.open, err
}

// refuseSharedBucket returns an error if a bucket that a client created here could give others access to MinIO's objects.
func (s *survey) refuseSharedBucket(ctx context.Context) error {
	b, err := s.registry.BucketPermissions(ctx, s.bucket)
	if err == nil && (b.Owner != iam.Root || len(b.Policy) > 0 || len(b.ACL) > 0) {
		return fmt.Errorf("the bucket was created here, and its owner %q, policy or ACL could give others access", b.Owner)
	}
	return err
}
