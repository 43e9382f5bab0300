package catalog

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Verdict says how a version of the source relates to the bucket. The values are part of the formats.
type Verdict uint8

// The verdicts. All but the first two are differences.
const (
	VerdictSame     Verdict = iota // the bucket has it
	VerdictSettled                 // a client has overwritten or deleted it, or an operator has dropped it
	VerdictMissing                 // it was never indexed
	VerdictNewer                   // it has replaced the version that was indexed
	VerdictOlder                   // likewise, but it is older than that
	VerdictConflict                // it was written after a client changed the key here
	VerdictUnknown                 // it is absent, and clients' deletes were not recorded from the start
)

func sourceVersionOf(o *Object) *SourceVersion {
	return &SourceVersion{Key: o.Key, VersionID: o.VersionID, DeleteMarker: o.DeleteMarker, Size: o.Size, ETag: o.ETag, Modified: o.Modified}
}

// Version returns the ID as clients see it.
func (s SourceVersion) Version() VersionID { return cmp.Or(s.VersionID, NullVersion) }

// classify returns the verdict on a version of the source, and the bucket's version with that ID, or nil.
func (j *Migration) classify(rows pebble.Reader, s *SourceVersion) (Verdict, *versionRow, error) {
	v, err := findVersion(rows, j.Bucket, s.Key, s.Version())
	if err != nil {
		return 0, nil, err
	}
	want := s.object(j.Bucket)
	modified := want.Modified.UnixMicro() // the precision of rows
	if v != nil && v.DeleteMarker == want.DeleteMarker && v.Size == want.Size && v.ETag == want.ETag && v.Modified.UnixMicro() == modified {
		return VerdictSame, v, nil
	}
	t, err := traceOf(rows, j.Bucket, s.Key, s.Version())
	switch owned := v != nil && j.owns(&v.Object, t); {
	case owned && modified < v.Modified.UnixMicro():
		return VerdictOlder, v, err
	case owned:
		return VerdictNewer, v, err
	case t != nil && t.Ended && (want.VersionID != "" || t.ETag == want.ETag && t.Modified.UnixMicro() == modified):
		return VerdictSettled, v, err
	case t != nil && t.ByClient && s.Modified.After(t.At), t == nil && v != nil && s.Modified.After(v.Modified):
		return VerdictConflict, v, err
	case t != nil && t.ByClient, v != nil:
		return VerdictSettled, v, err
	case t == nil && j.MayHaveIndexed(*s):
		return VerdictUnknown, v, err
	}
	return VerdictMissing, v, err
}

// MayHaveIndexed reports whether a migration that is not Tracked could have had a version in its
// first index, so that a client could have deleted it without a trace.
func (j Migration) MayHaveIndexed(s SourceVersion) bool {
	return !j.Tracked && j.State != MigrationIndexing && s.Key <= j.last.key && s.Modified.Before(j.Indexed.Add(maxClockStep))
}

// readOpenMigration returns the present state of j, or ErrMigrationChanged if it has ended.
func readOpenMigration(rows pebble.Reader, j *Migration) (now Migration, err error) {
	err = find(rows, migrationKey(j.Bucket), now.code, ErrMigrationChanged)
	if err == nil && (now.ID != j.ID || now.State == MigrationFinished || now.State == MigrationCanceling) {
		err = ErrMigrationChanged
	}
	return now, err
}

// ClassifyVersions returns the verdict on each of some versions of the source, all of one instant.
func (r *Catalog) ClassifyVersions(ctx context.Context, j Migration, versions []SourceVersion) ([]Verdict, error) {
	return query(ctx, r, func(rows pebble.Reader) ([]Verdict, error) {
		now, err := readOpenMigration(rows, &j)
		verdicts := make([]Verdict, len(versions))
		for i := 0; i < len(versions) && err == nil; i++ {
			verdicts[i], _, err = now.classify(rows, &versions[i])
		}
		return verdicts, err
	})
}

// ImportCursor is where Imports continues. The zero value is the start.
type ImportCursor struct {
	key  string
	seq  uint64
	Done bool
}

// Imports reads up to limit versions of the bucket, and returns those that came from the source. It
// also works while the bucket is closed to clients.
func (r *Catalog) Imports(ctx context.Context, j Migration, at ImportCursor, limit int) (page []SourceVersion, next ImportCursor, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		now, err := readOpenMigration(rows, &j)
		if err == nil {
			page, next, err = now.imports(rows, at, limit)
		}
		return err
	})
	return page, next, err
}

func (j *Migration) imports(rows pebble.Reader, at ImportCursor, limit int) (page []SourceVersion, next ImportCursor, err error) {
	c, err := newVersionCursor(rows, j.Bucket, "")
	if err != nil {
		return nil, at, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	ok := c.seek(at.key)
	if ok && c.key == at.key {
		if current, err := c.version(); err != nil {
			return nil, at, err
		} else if current.Seq >= at.seq {
			ok = at.seq > 0 && c.seekOlder(at.seq-1) || c.nextKey()
		}
	}
	for ; ok && limit > 0; ok, limit = c.next(), limit-1 {
		v, err := c.version()
		var t *versionTrace
		if err == nil && v.Seq == 0 {
			t, err = traceOf(rows, j.Bucket, v.Key, NullVersion)
		}
		if err != nil {
			return nil, at, err
		}
		if next = (ImportCursor{key: v.Key, seq: v.Seq}); j.owns(&v.Object, t) {
			page = append(page, *sourceVersionOf(&v.Object))
		}
	}
	next.Done = !ok
	return page, next, nil
}

// MigrationOutcome is what a migration knows about its own completeness. It needs Version8.
type MigrationOutcome struct {
	Tracked bool // every change by a client has left a trace

	Compared    time.Time // when the bucket was last compared with the source
	Differences int64     // that this comparison left

	Added int64 // versions and delete markers that ImportVersion has indexed

	Canceled  bool
	Unchecked bool // it was finished without a comparison
}

func (o *MigrationOutcome) code(c *codec.Coder) {
	needs(c, Version8)
	c.Bool(&o.Tracked)
	c.Time(&o.Compared)
	for _, n := range []*int64{&o.Differences, &o.Added} {
		c.Size(n)
	}
	c.Bool(&o.Canceled)
	c.Bool(&o.Unchecked)
}

// Conclusion is a step that changes a MigrationOutcome. The values are part of the formats.
type Conclusion uint8

// The conclusions. All but the first end the migration, which must have no stubs.
const (
	ConcludeCompared  Conclusion = iota // records a comparison; the first one completes the index
	ConcludeFinished                    // a comparison has just found no difference
	ConcludeUnchecked                   // the operator has skipped the comparison
	ConcludeCanceled
)

type concludeMigration struct {
	Request     layout.RequestID
	Job         migrationRef
	State       MigrationState // in which the comparison began
	Conclusion  Conclusion
	Differences int64
}

func (*concludeMigration) kind() commandKind { return kindConcludeMigration }
func (x *concludeMigration) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Job.code(c)
	codec.Uint(c, &x.State, MigrationCanceling)
	codec.Uint(c, &x.Conclusion, ConcludeCanceled)
	c.Size(&x.Differences)
}

func (x *concludeMigration) apply(m *Machine) (Result, error) {
	return m.onceSince(Version8, x.Request, func() (Result, error) {
		b, j, r, err := m.openMigrationIn(x.Job, x.State)
		if refused(r, err) {
			return r, err
		}
		if x.Conclusion == ConcludeCompared || x.Conclusion == ConcludeFinished {
			j.Compared, j.Differences, j.Error = m.now, x.Differences, ""
		}
		if x.Conclusion != ConcludeCompared {
			j.Unchecked, j.Canceled = x.Conclusion == ConcludeUnchecked, x.Conclusion == ConcludeCanceled
			return b.finishMigration(j)
		}
		if j.State == MigrationIndexing {
			j.Tracked, err = true, b.completeIndex(j)
		}
		return m.saveMigration(j, err)
	})
}

// openMigrationIn is openMigration for a step that was decided in a state. The worker may change an
// incomplete index freely, but not a bucket that has been opened to clients since.
func (m *Machine) openMigrationIn(ref migrationRef, state MigrationState) (*bucketState, *Migration, Result, error) {
	b, j, r, err := m.openMigration(ref)
	if !refused(r, err) && (j.State != state || state == MigrationCanceling) {
		r = refuse(ErrMigrationChanged)
	}
	return b, j, r, err
}

// ConcludeMigration records a comparison that left so many differences, or ends a migration. It
// returns ErrMigrationChanged if j is no longer in its state, and ErrStubsLeft if it cannot end yet.
func (r *Catalog) ConcludeMigration(ctx context.Context, j Migration, c Conclusion, differences int64) (now Migration, err error) {
	err = r.proposeFor(ctx, &concludeMigration{layout.NewRequestID(), j.ref(), j.State, c, differences}, now.code)
	return now, err
}
