package objects

import (
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Reopening describes a migration that had finished and was then reopened, to copy versions that it had missed. It
// needs cluster version 9.
type Reopening struct {
	Reopened bool
	// IndexedUntil is the time at which the migration last finished. It is set only if a comparison with the
	// source had added versions that the first listing missed. In that case, any version of the source that is
	// older than IndexedUntil may once have been in the bucket, even if its key sorts after the end of the first
	// listing.
	IndexedUntil time.Time
}

func (r *Reopening) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.Bool(&r.Reopened)
	c.Time(&r.IndexedUntil)
}

// AsReopened returns the state of a finished migration after it is reopened. The result is not Tracked, because
// changes by clients were not recorded while the migration was finished. Versions that the migration had dropped
// are subtracted from Total, as if it had never listed them.
func (j Migration) AsReopened() Migration {
	r := Reopening{Reopened: true, IndexedUntil: j.Reopening.IndexedUntil}
	if j.Added > 0 {
		r.IndexedUntil = j.Finished
	}
	j.Total = Amount{j.Total.Versions - j.Dropped.Versions, j.Total.Bytes - j.Dropped.Bytes}
	j.State, j.Finished, j.Dropped, j.MigrationOutcome = MigrationCopying, time.Time{}, Amount{}, MigrationOutcome{Reopening: r}
	return j
}
