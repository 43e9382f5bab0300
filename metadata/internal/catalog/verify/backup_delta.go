package verify

import (
	"bytes"
	"cmp"
	"io"
	"iter"
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// A delta is an incremental backup of the registry. It holds the rows (key-value pairs) in which a backup differs
// from an earlier backup, called the base. A delta consists of:
//
//   - the magic "PSBD"
//   - the header of the base
//   - the differences, in the backup format of backup.go, with the header of the later backup
//
// In the differences, a row with an empty value means that the row of the base was deleted. Any other value is the
// byte deltaSet followed by the value of a new or changed row.
const (
	deltaMagic = "PSBD"
	deltaSet   = 1
)

// WriteBackupDelta writes a delta with the differences between base and backup.
func WriteBackupDelta(w io.Writer, base, backup io.Reader) error {
	from, err := ReadBackupHeader(base)
	if err != nil {
		return err
	}
	to, err := ReadBackupHeader(backup)
	if err != nil {
		return err
	}
	if _, err := w.Write(append([]byte(deltaMagic), from.header()...)); err != nil {
		return err
	}
	return writeBackupRows(w, to, func(add rowVisitor) error {
		return mergeRows(base, backup, func(key []byte, old, now mergedRow) error {
			switch {
			case !now.exists:
				return add(key, nil)
			case old.exists && bytes.Equal(old.value, now.value):
				return nil
			}
			return add(key, slices.Concat([]byte{deltaSet}, now.value))
		})
	})
}

// readDeltaStart reads the header of base and the start of delta, and checks that the delta was made from this
// base.
func readDeltaStart(base, delta io.Reader) error {
	from, err := ReadBackupHeader(base)
	if err != nil {
		return err
	}
	want := append([]byte(deltaMagic), from.header()...)
	got := make([]byte, len(want))
	if _, err := io.ReadFull(delta, got); err != nil {
		return disk.Damagef("backup", "delta header: %w", disk.Unexpected(err))
	}
	if !bytes.Equal(got, want) {
		return disk.Damagef("backup", "the delta does not belong to this base")
	}
	return nil
}

// CheckBackupDelta verifies the checksums of a delta, and that it belongs to base. It reads only the header of base.
func CheckBackupDelta(base, delta io.Reader) error {
	if err := readDeltaStart(base, delta); err != nil {
		return err
	}
	return CheckBackup(delta)
}

// ApplyBackupDelta reconstructs the later backup from base and delta, and writes it to w.
func ApplyBackupDelta(w io.Writer, base, delta io.Reader) error {
	if err := readDeltaStart(base, delta); err != nil {
		return err
	}
	to, err := ReadBackupHeader(delta)
	if err != nil {
		return err
	}
	return writeBackupRows(w, to, func(add rowVisitor) error {
		return mergeRows(base, delta, func(key []byte, old, change mergedRow) error {
			switch {
			case !change.exists:
				return add(key, old.value)
			case len(change.value) == 0 && old.exists:
				return nil
			case len(change.value) == 0 || change.value[0] != deltaSet:
				return disk.Damagef("backup", "invalid change of row %q", key)
			}
			return add(key, change.value[1:])
		})
	})
}

type mergedRow struct {
	value  []byte
	exists bool
}

// mergeRows visits each key that occurs in either of two backups once, in key order. The caller must have read
// both headers.
func mergeRows(left, right io.Reader, visit func(key []byte, left, right mergedRow) error) error {
	var leftErr error
	next, stop := iter.Pull2(func(yield func(key, value []byte) bool) {
		leftErr = readAllRows(left, func(key, value []byte) error {
			if !yield(key, value) {
				return txn.ErrStop
			}
			return nil
		})
	})
	defer stop()
	leftKey, leftValue, more := next()
	err := readAllRows(right, func(key, value []byte) error {
		for ; more && bytes.Compare(leftKey, key) < 0; leftKey, leftValue, more = next() {
			if err := visit(leftKey, mergedRow{leftValue, true}, mergedRow{}); err != nil {
				return err
			}
		}
		if !more || !bytes.Equal(leftKey, key) {
			return cmp.Or(leftErr, visit(key, mergedRow{}, mergedRow{value, true}))
		}
		err := visit(key, mergedRow{leftValue, true}, mergedRow{value, true})
		leftKey, leftValue, more = next()
		return err
	})
	for ; err == nil && more; leftKey, leftValue, more = next() {
		err = visit(leftKey, mergedRow{leftValue, true}, mergedRow{})
	}
	return cmp.Or(err, leftErr)
}
