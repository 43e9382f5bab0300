package verify

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// correction is the correct content of a derived row. A row is a key-value pair of the registry. A derived row is
// a row that can be recomputed from other rows, such as a counter or an entry for looking up a version by its ID.
type correction struct {
	key  []byte
	code func(*codec.Coder) // encodes the row's value; nil if the row must be deleted
}

func (c correction) apply(db *pebble.DB) error {
	if c.code == nil {
		return db.Delete(c.key, pebble.NoSync)
	}
	value, err := codec.Encode(c.code)
	if err != nil {
		return err
	}
	return db.Set(c.key, value, pebble.NoSync)
}

// derivedProblem records that the consistency check has found a wrong or missing derived row. fix is the
// correction for that row.
func (k *rowCheck) derivedProblem(fix correction, format string, args ...any) {
	k.corrections = append(k.corrections, fix)
	if len(k.DerivedProblems) < maxProblems {
		k.DerivedProblems = append(k.DerivedProblems, fmt.Sprintf(format, args...))
	}
}

// unsafeDerivedProblem is like derivedProblem, for a row on which garbage collection relies. It also sets
// k.unsafe, which means that no chunks may be deleted, because chunks that are in use could appear to be unused.
func (k *rowCheck) unsafeDerivedProblem(fix correction, format string, args ...any) {
	k.unsafe = true
	k.derivedProblem(fix, format, args...)
}

// Recompute checks all rows in db, corrects the derived rows that are wrong, and then checks all rows again. db
// must not be in use by a running registry. If the check finds a problem that has no correction, Recompute returns
// an error that wraps disk.ErrDamaged.
func Recompute(db *pebble.DB) error {
	at, err := txn.ReadPosition(db)
	if err != nil {
		return err
	}
	check := Checker{Index: at.Index, Source: databaseSource(db)}
	k, err := check.Run()
	if err == nil && len(k.Problems) == 0 {
		for _, fix := range k.corrections {
			if err := fix.apply(db); err != nil {
				return fmt.Errorf("recompute row %q: %w", fix.key, err)
			}
		}
		k, err = check.Run()
	}
	if err != nil {
		return err
	}
	return Contradiction(slices.Concat(k.Problems, k.DerivedProblems))
}

// Contradiction returns an error that lists the problems and wraps disk.ErrDamaged, or nil if there are none.
func Contradiction(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	return disk.Damagef("backup", "rows contradict each other: %s", strings.Join(problems, "; "))
}
