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

// BackupReport is the result of verifying a backup of the registry. A backup consists of the registry's rows,
// which are the key-value pairs of its database.
type BackupReport struct {
	BackupInfo
	Time     layout.RegistryTime
	Rows     RowCounts
	Problems []string // descriptions of rows that contradict each other; at most maxProblems

	// IndexProblems describes up to maxProblems wrong rows in the secondary index. They do not prevent a restore,
	// because the index is rebuilt afterwards.
	IndexProblems []string

	// DerivedProblems describes up to maxProblems other wrong or missing rows that can be recomputed, such as
	// counters. They do not prevent a restore, which recomputes them.
	DerivedProblems []string

	LockBuckets []string // the buckets with object lock, sorted

	Pending Pending
}

// VerifyBackup reads a whole backup and checks that its rows are consistent with each other. It needs no running
// registry. A corrupt file results in an error that wraps disk.ErrDamaged. Rows that are intact but contradict
// each other are listed in the report instead. progress is called after each row with the number of rows read so
// far.
//
// If possible, pass a file or another reader that implements io.ReaderAt and io.Seeker, because some rows are read
// twice. Any other reader is treated as a stream, which can be read only once. A small stream is buffered in
// memory. A stream of maxBufferedBackup bytes or more has two drawbacks. First, the object keys of versioned
// buckets must be saved in a temporary file, or in memory if no file can be written. Second, for some kinds of
// problem, the report says only how many rows are bad, and not which.
func VerifyBackup(r io.Reader, progress func(rows int)) (report BackupReport, err error) {
	if report.BackupInfo, err = ReadBackupHeader(r); err != nil {
		return report, err
	}
	_, _, err = VerifyRows(r, &report, progress, nil)
	return report, err
}

// VerifyRows is like VerifyBackup, but the caller has already read the header into report. If dest is not nil, it
// must be an empty database, and the rows are copied to it. VerifyRows returns two values that are stored in the
// backup: the position of the last applied Raft log entry, and the encoded Raft configuration.
func VerifyRows(r io.Reader, report *BackupReport, progress func(rows int), dest *pebble.DB) (at txn.Position, servers []byte, err error) {
	rows := 0
	count := func(_, _ []byte) error {
		rows++
		progress(rows)
		return nil
	}
	check := Checker{Index: report.Index, Visit: count}
	if dest != nil {
		check.Visit = nil
		check.Source = databaseSource(dest)
		err = LoadRows(r, dest, count)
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

// maxBufferedBackup is the size below which a stream is buffered in memory, so that it can be reread like a file.
const maxBufferedBackup = 16 << 20

// openBackupRows returns the rest of r as a rowSource if it can be reread, and otherwise as a stream.
func openBackupRows(r io.Reader) (source rowSource, stream io.Reader, err error) {
	if file, ok := r.(interface {
		io.ReaderAt
		io.Seeker
	}); ok {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil { // Seek fails if the file is a pipe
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

// BackupSource returns a rowSource for a backup in file. start is the offset at which the backup's header ends.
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

// A Checker runs the consistency check (rowCheck) on all rows of a registry or backup.
type Checker struct {
	Source rowSource
	Stream io.Reader // a backup without its header; used only if Source is nil
	Index  uint64    // the index of the last Raft log entry that the rows are expected to include

	Visit   func(key, value []byte) error // called once for each row; may be nil
	lenient bool                          // report a row that cannot be decoded as a problem, instead of failing
}

// Run checks all rows. To save memory, the first pass compares most rows only through sums of their hashes (see
// Ledger), which show that rows are bad but not which. If a sum is wrong and c.Source is set, Run makes a second
// pass to identify the bad rows.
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
