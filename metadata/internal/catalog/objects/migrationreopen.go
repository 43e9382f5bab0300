package objects

import (
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Reopening describes a migration that had ended and is open again. It needs Version9.
type Reopening struct {
	Reopened bool
	// IndexedUntil is when the migration last ended, if a comparison had added to its first index.
	// Any older version of the source may then have been in the bucket, whatever its key.
	IndexedUntil time.Time
}

func (r *Reopening) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.Bool(&r.Reopened)
	c.Time(&r.IndexedUntil)
}

// AsReopened returns a finished migration as it is once it has been reopened. It is not Tracked,
// because clients have left no traces since its end. What it has dropped counts as never indexed.
func (j Migration) AsReopened() Migration {
	r := Reopening{Reopened: true, IndexedUntil: j.Reopening.IndexedUntil}
	if j.Added > 0 {
		r.IndexedUntil = j.Finished
	}
	j.Total = Amount{j.Total.Versions - j.Dropped.Versions, j.Total.Bytes - j.Dropped.Bytes}
	j.State, j.Finished, j.Dropped, j.MigrationOutcome = MigrationCopying, time.Time{}, Amount{}, MigrationOutcome{Reopening: r}
	return j
}
