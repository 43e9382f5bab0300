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

// correction is what a derived row should be.
type correction struct {
	key  []byte
	code func(*codec.Coder) // nil: the row should not exist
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

// derivedProblem is a wrong counter or a missing lookup row that follows from the other rows.
func (k *rowCheck) derivedProblem(fix correction, format string, args ...any) {
	k.corrections = append(k.corrections, fix)
	if len(k.DerivedProblems) < maxProblems {
		k.DerivedProblems = append(k.DerivedProblems, fmt.Sprintf(format, args...))
	}
}

// unsafeDerivedProblem is a derivedProblem that puts in doubt which chunks are in use.
func (k *rowCheck) unsafeDerivedProblem(fix correction, format string, args ...any) {
	k.unsafe = true
	k.derivedProblem(fix, format, args...)
}

// Recompute corrects the DerivedProblems of a database that no registry has open, and checks all
// rows again. If any still contradict each other, the error wraps ErrDamaged.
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

// Contradiction returns an error that wraps ErrDamaged, or nil if there are no problems.
func Contradiction(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	return disk.Damagef("backup", "rows contradict each other: %s", strings.Join(problems, "; "))
}
