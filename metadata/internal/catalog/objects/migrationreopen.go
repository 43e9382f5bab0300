package objects

import (
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A migration lists a bucket in another object store, the source, and copies the listed versions. It later
// compares the bucket with the source, and adds any versions that the first listing missed. If a version is in the
// source but not in the bucket, the comparison must decide whether the migration missed it or a client has deleted
// it since.

// Reopening describes a migration that had finished and was then reopened, to copy versions that it had missed. It
// needs cluster version 9.
type Reopening struct {
	Reopened bool
	// IndexedUntil is the most recent time at which the migration finished with Added greater than zero, that is,
	// after adding versions that the first listing had missed. It is zero if that has never happened.
	//
	// MayHaveIndexed uses it. The first listing covers only the keys up to Migration.Last.Key, but added versions
	// can have any key. Any source version that is older than IndexedUntil may therefore have been copied and then
	// deleted by a client.
	IndexedUntil time.Time
}

func (r *Reopening) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.Bool(&r.Reopened)
	c.Time(&r.IndexedUntil)
}

// AsReopened returns the state that a finished migration has after it is reopened. The result has Tracked set to
// false, because clients' writes and deletes were not recorded while the migration was finished. Versions that the
// migration had given up copying (j.Dropped) are subtracted from Total, as if it had never listed them.
func (j Migration) AsReopened() Migration {
	r := Reopening{Reopened: true, IndexedUntil: j.Reopening.IndexedUntil}
	if j.Added > 0 {
		r.IndexedUntil = j.Finished
	}
	j.Total = Amount{j.Total.Versions - j.Dropped.Versions, j.Total.Bytes - j.Dropped.Bytes}
	j.State, j.Finished, j.Dropped, j.MigrationOutcome = MigrationCopying, time.Time{}, Amount{}, MigrationOutcome{Reopening: r}
	return j
}
