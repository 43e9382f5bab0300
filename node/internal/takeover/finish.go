package takeover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/migrate"
)

// isClean reports whether a migration has ended with a comparison that found everything.
func isClean(row metadata.Migration) bool {
	return row.State == metadata.MigrationFinished && !row.Canceled && !row.Unchecked && row.Dropped.Versions == 0 && row.Differences == 0
}

// recordContents computes the digest of each bucket that has none. With it, a later scan can tell whether MinIO has
// changed the bucket.
func (t *Takeover) recordContents(ctx context.Context) (err error) {
	buckets, changed := t.snapshot().Buckets, map[string]bucketState{}
	for _, name := range sortedKeys(buckets) {
		if b := buckets[name]; b.Contents == "" {
			c, failed := t.scan(ctx, name, nil)
			if err = errors.Join(err, failed); failed == nil {
				b.Contents, b.Versions = c.digest, c.versions
				changed[name] = b
			}
		}
	}
	if len(changed) > 0 && t.minioHasRun() { // the digests may already include its changes
		return err
	}
	return errors.Join(err, t.updateBuckets(changed))
}

// finishMigrations compares each bucket that has nothing left to copy with the volume, and ends its migration if they
// do not differ. Lifecycle rules wait for that.
func (t *Takeover) finishMigrations(ctx context.Context) error {
	rows, err := t.migrations()
	changed := map[string]bucketState{}
	for name, b := range t.snapshot().Buckets {
		row, exists := rows[name]
		if !exists || b.Contents == "" {
			continue
		}
		if t.isDue(row) && !t.minioHasRun() {
			var failed error
			if row, failed = t.finish(ctx, row, b); failed != nil {
				err = errors.Join(err, fmt.Errorf("finish the migration of bucket %q: %w", name, failed))
			}
		}
		if isClean(row) != b.Complete {
			if b.Complete = isClean(row); b.Complete {
				b.Accounted = time.Now()
			}
			changed[name] = b
		}
	}
	if len(changed) > 0 && t.minioHasRun() {
		return err
	}
	return errors.Join(err, t.updateBuckets(changed))
}

// isDue reports whether to compare a bucket now. After differences, it waits for an operator's own comparison. A
// pause stops only the copying of data, so it does not delay the comparison.
func (t *Takeover) isDue(row metadata.Migration) bool {
	last, differed := t.compared[row.Bucket]
	return row.State == metadata.MigrationCopying && row.Left.Versions == 0 && row.Dropped.Versions == 0 &&
		(!differed || !last.Equal(row.Compared))
}

func (t *Takeover) finish(ctx context.Context, row metadata.Migration, b bucketState) (metadata.Migration, error) {
	migrator := t.cfg.Manager.Migrator
	c, err := migrator.Compare(ctx, row, migrate.Options{AccountedBefore: b.Accounted, Limit: maxLogged})
	if err == nil && c.Left == 0 {
		err = migrator.End(ctx, row, metadata.ConcludeFinished)
	}
	if err != nil {
		return row, err
	}
	now, err := t.registry.Migration(ctx, row.Bucket)
	if err != nil {
		return row, err
	}
	if c.Left == 0 {
		t.log.Info("copied a bucket of the MinIO volume", "bucket", row.Bucket, "versions", now.Copied.Versions, "bytes", now.Copied.Bytes)
		return now, nil
	}
	t.compared[row.Bucket] = now.Compared
	for _, d := range c.Differences {
		t.log.Warn("a bucket differs from the MinIO volume; run: partctl migrate catch-up --bucket "+row.Bucket, "key", d.Key, "version", d.VersionID, "kind", d.Kind)
	}
	return now, nil
}
