package catalog

import (
	"bytes"
	"errors"
	"io"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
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

	LockBuckets []string // the buckets with object lock, sorted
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
func VerifyRows(r io.Reader, report *BackupReport, progress func(rows int), into *pebble.DB) (at Position, servers []byte, err error) {
	rows := 0
	count := func(_, _ []byte) error {
		rows++
		progress(rows)
		return nil
	}
	check := checker{index: report.Index, visit: count}
	if into != nil {
		check.visit = nil
		check.source = func(prefix []byte, visit func(key, value []byte) error) error { return scan(into, prefix, visit) }
		err = loadRows(r, into, count)
	} else {
		check.source, check.stream, err = openBackupRows(r)
	}
	if err != nil {
		return at, nil, err
	}
	k, err := check.run()
	if err != nil {
		return at, nil, err
	}
	report.Time, report.Rows, report.LockBuckets = k.meta.time, k.counts, k.versions.lockBuckets()
	report.Problems, report.IndexProblems = k.problems, k.indexProblems
	return k.meta.position(), k.servers, nil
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
			return backupSource(file, start), nil, nil
		}
	}
	head, err := io.ReadAll(io.LimitReader(r, maxBufferedBackup))
	switch {
	case err != nil:
		return nil, nil, disk.Damagef("backup", "frame: %w", err)
	case len(head) < maxBufferedBackup:
		return backupSource(bytes.NewReader(head), 0), nil, nil
	}
	return nil, io.MultiReader(bytes.NewReader(head), r), nil
}

// backupSource has the rows of a backup whose first frame is at start.
func backupSource(file io.ReaderAt, start int64) rowSource {
	return func(prefix []byte, visit func(key, value []byte) error) error {
		err := readBackupRows(io.NewSectionReader(file, start, math.MaxInt64-start), func(key, value []byte) error {
			switch {
			case bytes.HasPrefix(key, prefix):
				return visit(key, value)
			case bytes.Compare(key, prefix) > 0:
				return errStop
			}
			return nil
		})
		if errors.Is(err, errStop) {
			return nil
		}
		return err
	}
}

// A checker runs the rowCheck on all rows.
type checker struct {
	source rowSource
	stream io.Reader // the frames of a backup, if there is no source
	index  uint64    // the log index that the rows should have

	visit   func(key, value []byte) error // sees each row once; may be nil
	lenient bool                          // a row that cannot be decoded is a problem, not an error
}

// run makes one pass. If a ledger does not balance, it makes a second one to name the bad rows.
func (c checker) run() (*rowCheck, error) {
	first := newRowCheck(c.source)
	rows, err := c.pass(first)
	if err != nil || c.source == nil {
		return first, err
	}
	second, wrong := newRowCheck(c.source), 0
	for i, l := range first.ledgers() {
		wrong += l.unnamed()
		second.ledgers()[i].focusOn(l, rows)
	}
	if wrong == 0 {
		return first, nil
	}
	c.visit = nil
	_, err = c.pass(second)
	return second, err
}

func (k *rowCheck) ledgers() []*ledger {
	return []*ledger{k.uploads.sums, k.versions.byID, k.index.sums, k.stubs.rows}
}

func (c checker) pass(k *rowCheck) (rows int, err error) {
	defer func() { err = errors.Join(err, k.cursors.close()) }()
	visit := func(key, value []byte) error {
		rows++
		if err := k.row(key, value); err != nil && c.lenient {
			k.unsafeProblem("%v", err)
		} else if err != nil {
			return err
		}
		if c.visit == nil || k.cursors.err != nil {
			return k.cursors.err
		}
		return c.visit(key, value)
	}
	if c.source != nil {
		err = c.source(nil, visit)
	} else {
		err = readBackupRows(c.stream, visit)
	}
	if err == nil {
		k.finish(c.index)
	}
	return rows, err
}
