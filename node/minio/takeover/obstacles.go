package takeover

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate"
)

// maxInRefusal limits the names in each part of a refusal.
const maxInRefusal = 10

// refuseObstacles reads every original, and returns an error if a run with AsCopied would have to keep one.
func (r *freeRun) refuseObstacles(ctx context.Context) error {
	r.log.Info("checking that every object of the MinIO volume can be copied, which reads all data")
	if err := r.pass(ctx); err != nil {
		return err
	}
	refusal := r.refuseStuckMigrations(ctx)
	if r.kept > 0 {
		refusal = errors.Join(refusal, r.refuse("nothing was deleted"))
	}
	if refusal == nil {
		return nil // beginDeleting checks the space, once the registry backup has taken its share
	}
	return errors.Join(refusal, r.refuseLargeKeys(ctx))
}

// checkPending reads the originals of a key's stubs, which takes no space. It marks the stub of an unreadable one as
// failed, so that the operator can drop it, and removes the mark once the original is repaired.
func (s *survey) checkPending(ctx context.Context, it *item) error {
	for i, there := range it.versions {
		if it.after.Entries[i].Outcome != pending {
			continue
		}
		if err := s.run.reads.Acquire(ctx, 1); err != nil {
			return err
		}
		_, errRead := s.digestOriginal(ctx, there)
		s.run.reads.Release(1)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errRead == nil && s.first.Failed == 0 {
			continue
		}
		if err := s.noteRead(ctx, it.object.Key, originalOf(there), errRead); err != nil && !errors.Is(err, metadata.ErrStubGone) {
			return err
		}
	}
	return nil
}

// noteRead records in the stub of an original whether that can be read. It keeps failures that have other causes.
func (s *survey) noteRead(ctx context.Context, key string, o original, errRead error) error {
	here, err := s.lookUp(ctx, key, o.ID)
	if err != nil || !o.isImportedAs(here) {
		return err
	}
	found, err := s.registry.Stubs(ctx, s.bucket, metadata.StubQuery{After: &metadata.Object{Key: key, Seq: here.Seq + 1}, Limit: 1})
	if err != nil || len(found) == 0 || found[0].Key != key || found[0].Seq != here.Seq {
		return err
	}
	switch stub := found[0]; {
	case errRead != nil && stub.Failure == "":
		text := fmt.Sprintf("%s: %v", miniovolume.CodeUnreadable, errRead)
		return s.registry.FailStub(ctx, stub.Object, metadata.StubFailure{Failure: text, Cause: metadata.FailureUnreadable})
	case errRead == nil && migrate.IsUnreadable(stub.StubFailure):
		return s.registry.FailStub(ctx, stub.Object, metadata.StubFailure{})
	}
	return nil
}

// refuseStuckMigrations returns an error for each migration that has stubs which it will not copy.
func (t *Takeover) refuseStuckMigrations(ctx context.Context) error {
	var refusals []error
	for _, bucket := range t.bucketNames() {
		row, _, err := t.migrationOf(ctx, bucket)
		switch {
		case err != nil:
			return err
		case row.Failed > 0:
			refusals = append(refusals, t.refuseFailed(ctx, row))
		case row.Paused && row.Left.Versions > 0:
			refusals = append(refusals, fmt.Errorf(`nothing was deleted, because the migration of bucket %q is paused; `+
				`resume it with "partctl migrate start --bucket %[1]s"`, bucket))
		}
		if len(refusals) == maxInRefusal {
			break
		}
	}
	return errors.Join(refusals...)
}

func (t *Takeover) refuseFailed(ctx context.Context, row metadata.Migration) error {
	stubs, err := t.registry.Stubs(ctx, row.Bucket, metadata.StubQuery{Failed: true, Limit: maxInRefusal})
	if err != nil {
		return err
	}
	var names []string
	for _, stub := range stubs {
		names = append(names, fmt.Sprintf("%q", row.Bucket+"/"+stub.Key))
	}
	return fmt.Errorf(`nothing was deleted, because bucket %q has versions that cannot be copied (%d), including %s. `+
		`"partctl migrate status --bucket %[1]s" shows why. Repair them, or download them from MinIO and upload them here. `+
		`To give them up, run "partctl migrate finish --bucket %[1]s --drop-failed", and then free with --discard-uncopied`,
		row.Bucket, row.Failed, strings.Join(names, ", "))
}
