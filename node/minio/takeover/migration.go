package takeover

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/migrate"
)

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

// migrationOf returns the zero value if the bucket has no migration from the volume. gone says that there is no bucket.
func (t *Takeover) migrationOf(ctx context.Context, bucket string) (row metadata.Migration, gone bool, err error) {
	row, err = t.registry.Migration(ctx, bucket)
	gone = errors.Is(err, metadata.ErrBucketNotFound)
	if gone || errors.Is(err, metadata.ErrNoMigration) || err == nil && row.Target != admin.TakeoverTarget {
		return metadata.Migration{}, gone, nil
	}
	return row, false, err
}

func hasMigration(row metadata.Migration) bool { return row.Target != "" }

func isOpenMigration(row metadata.Migration) bool {
	return hasMigration(row) && row.State != metadata.MigrationFinished
}

func isIndexing(row metadata.Migration) bool {
	return isOpenMigration(row) && row.State != metadata.MigrationCopying
}

// isCopying reports whether there are stubs that have not failed.
func isCopying(row metadata.Migration) bool { return row.Left.Versions > row.Failed }

func waitsForSpace(row metadata.Migration) bool {
	return isCopying(row) && row.Error == migrate.ErrNoSpace.Error()
}

// progress changes whenever a stub of a migration begins or ends.
type progress struct {
	known       bool
	id          layout.RequestID
	total, left int64
}

func progressOf(row metadata.Migration) progress {
	return progress{true, row.ID, row.Total.Versions, row.Left.Versions}
}
