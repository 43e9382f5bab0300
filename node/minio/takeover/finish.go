package takeover

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
)

// followMigrations keeps the inventories up to date, and ends the migrations that are complete. Lifecycle rules wait
// for that. An error in one bucket does not hold up the others.
func (t *Takeover) followMigrations(ctx context.Context) (err error) {
	for _, bucket := range t.bucketNames() {
		if t.minioHasRun() || t.snapshot().Request != "" {
			break
		}
		err = errors.Join(err, t.followMigration(ctx, bucket))
	}
	return err
}

func (t *Takeover) followMigration(ctx context.Context, bucket string) error {
	row, _, err := t.migrationOf(ctx, bucket)
	if err != nil || isIndexing(row) {
		return err
	}
	if s := t.summaryOf(bucket); s == nil || !isCopying(row) && !s.describes(row) {
		if err := t.surveyBucket(ctx, bucket, surveyOptions{}); err != nil {
			return err
		}
		if row, _, err = t.migrationOf(ctx, bucket); err != nil {
			return err
		}
	}
	s := t.summaryOf(bucket)
	switch {
	case !isOpenMigration(row), !s.describes(row), row.Left.Versions > 0:
	case row.Dropped.Versions > 0: // the operator's command ends it
	case s.findings == 0:
		err = t.finish(ctx, row)
	case s.findings != row.Differences:
		_, err = t.registry.ConcludeMigration(ctx, row, metadata.ConcludeCompared, s.findings)
	}
	return err
}

// endMigrations ends the migrations that are still open when no original is left.
func (t *Takeover) endMigrations(ctx context.Context) error {
	rows, err := t.migrations()
	if err != nil {
		return err
	}
	for _, row := range rows {
		if isOpenMigration(row) {
			err = errors.Join(err, t.finish(ctx, row))
		}
	}
	return err
}

func (t *Takeover) finish(ctx context.Context, row metadata.Migration) error {
	if err := t.cfg.Manager.Migrator.End(ctx, row, metadata.ConcludeFinished); err != nil {
		return fmt.Errorf("finish the migration of bucket %q: %w; see \"partctl migrate status --bucket %[1]s\"", row.Bucket, err)
	}
	t.log.Info("copied a bucket of the MinIO volume", "bucket", row.Bucket, "versions", row.Copied.Versions, "bytes", row.Copied.Bytes)
	return nil
}
