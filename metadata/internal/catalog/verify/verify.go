package verify

import (
	"bytes"
	"errors"
	"io"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// BackupReport is what VerifyBackup found.
type BackupReport struct {
	BackupInfo
	Time     layout.RegistryTime
	Rows     RowCounts
	Problems []string // rows that contradict each other; at most maxProblems

	// IndexProblems are rows of the index that are wrong; at most maxProblems. They do not prevent a
	// restore, which builds the index again.
	IndexProblems []string

	// DerivedProblems are wrong counters and missing lookup rows; at most maxProblems. They do not
	// prevent a restore, which recomputes them.
	DerivedProblems []string

	LockBuckets []string // the buckets with object lock, sorted

	Pending Pending
}

// VerifyBackup reads a backup to its end, every row of it, and compares rows that must agree. It
// needs no registry. Damage is an error that wraps ErrDamaged; sound rows that contradict each other
// are Problems. progress hears of every row, counted from 1.
//
// Pass a file, or another io.ReaderAt and io.Seeker, if you can: some rows are read twice. With any
// other reader, the keys of versioned buckets go to a temporary file, or stay in memory if none can
// be written, and some bad rows are only counted.
func VerifyBackup(r io.Reader, progress func(rows int)) (report BackupReport, err error) {
	if report.BackupInfo, err = ReadBackupHeader(r); err != nil {
		return report, err
	}
	_, _, err = VerifyRows(r, &report, progress, nil)
	return report, err
}

// VerifyRows is VerifyBackup after the header, which report already has. It also copies the rows
// into an empty database, unless that is nil. It returns their position and Raft configuration.
func VerifyRows(r io.Reader, report *BackupReport, progress func(rows int), into *pebble.DB) (at txn.Position, servers []byte, err error) {
	rows := 0
	count := func(_, _ []byte) error {
		rows++
		progress(rows)
		return nil
	}
	check := Checker{Index: report.Index, Visit: count}
	if into != nil {
		check.Visit = nil
		check.Source = databaseSource(into)
		err = LoadRows(r, into, count)
	} else {
		check.Source, check.Stream, err = openBackupRows(r)
	}
	if err != nil {
		return at, nil, err
	}
	k, err := check.Run()
	if err != nil {
		return at, nil, err
	}
	report.Time, report.Rows, report.LockBuckets = k.meta.Time, k.Counts, k.versions.lockBuckets()
	report.Problems, report.IndexProblems, report.DerivedProblems = k.Problems, k.IndexProblems, k.DerivedProblems
	report.Pending = k.pending()
	return k.meta.Position(), k.servers, nil
}

func databaseSource(db *pebble.DB) rowSource {
	return func(prefix []byte, visit func(key, value []byte) error) error { return txn.Scan(db, prefix, visit) }
}

// maxBufferedBackup is the size up to which a stream is kept in memory, to be read like a file.
const maxBufferedBackup = 16 << 20

// openBackupRows returns the rest of r as a source if it can be read again, and else as a stream.
func openBackupRows(r io.Reader) (source rowSource, stream io.Reader, err error) {
	if file, ok := r.(interface {
		io.ReaderAt
		io.Seeker
	}); ok {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil { // a pipe is a file too
			return BackupSource(file, start), nil, nil
		}
	}
	head, err := io.ReadAll(io.LimitReader(r, maxBufferedBackup))
	switch {
	case err != nil:
		return nil, nil, disk.Damagef("backup", "frame: %w", err)
	case len(head) < maxBufferedBackup:
		return BackupSource(bytes.NewReader(head), 0), nil, nil
	}
	return nil, io.MultiReader(bytes.NewReader(head), r), nil
}

// BackupSource has the rows of a backup whose first frame is at start.
func BackupSource(file io.ReaderAt, start int64) rowSource {
	return func(prefix []byte, visit func(key, value []byte) error) error {
		err := ReadBackupRows(io.NewSectionReader(file, start, math.MaxInt64-start), func(key, value []byte) error {
			switch {
			case bytes.HasPrefix(key, prefix):
				return visit(key, value)
			case bytes.Compare(key, prefix) > 0:
				return txn.ErrStop
			}
			return nil
		})
		if errors.Is(err, txn.ErrStop) {
			return nil
		}
		return err
	}
}

// A Checker runs the rowCheck on all rows.
type Checker struct {
	Source rowSource
	Stream io.Reader // the frames of a backup, if there is no source
	Index  uint64    // the log index that the rows should have

	Visit   func(key, value []byte) error // sees each row once; may be nil
	lenient bool                          // a row that cannot be decoded is a problem, not an error
}

// Run makes one pass. If a ledger does not balance, it makes a second one to name the bad rows.
func (c Checker) Run() (*rowCheck, error) {
	first := NewRowCheck(c.Source)
	rows, err := c.pass(first)
	if err != nil || c.Source == nil {
		return first, err
	}
	second, wrong := NewRowCheck(c.Source), 0
	for i, l := range first.ledgers() {
		wrong += l.Unnamed()
		second.ledgers()[i].FocusOn(l, rows)
	}
	if wrong == 0 {
		return first, nil
	}
	c.Visit = nil
	_, err = c.pass(second)
	return second, err
}

func (k *rowCheck) ledgers() []*Ledger {
	return []*Ledger{k.uploads.sums, k.versions.byID, k.index.sums, k.stubs.rows}
}

func (c Checker) pass(k *rowCheck) (rows int, err error) {
	defer func() { err = errors.Join(err, k.cursors.Close()) }()
	visit := func(key, value []byte) error {
		rows++
		if err := k.Row(key, value); err != nil && c.lenient {
			k.unsafeProblem("%v", err)
		} else if err != nil {
			return err
		}
		if c.Visit == nil || k.cursors.err != nil {
			return k.cursors.err
		}
		return c.Visit(key, value)
	}
	if c.Source != nil {
		err = c.Source(nil, visit)
	} else {
		err = ReadBackupRows(c.Stream, visit)
	}
	if err == nil {
		k.finish(c.Index)
	}
	return rows, err
}
