package transfer

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Verdict is the result of comparing one object version in the source of a migration with the local bucket. The
// values are stored and must not change.
//
// A migration first indexes the source, which imports the metadata of each version while the bucket is closed to
// clients. It then opens the bucket and copies the data. Comparisons find the versions that the index missed or
// that have changed at the source.
type Verdict uint8

// These are the verdicts. All except VerdictSame and VerdictSettled count as differences.
const (
	VerdictSame     Verdict = iota // the bucket has the version
	VerdictSettled                 // a client has overwritten or deleted the version locally, or an operator chose not to copy it
	VerdictMissing                 // the version was never indexed
	VerdictNewer                   // the source has overwritten the indexed version with this one, under the same key and ID
	VerdictOlder                   // like VerdictNewer, but this version has an earlier modification time than the indexed one
	VerdictConflict                // the source wrote this version after a client had already changed the same key in the local bucket
	// the bucket lacks the version, either because it was never indexed or because a client deleted it while the
	// migration was not recording deletes
	VerdictUnknown
)

// classifyVersion returns the verdict on a version of the source. It also returns the bucket's version with the
// same key and ID, or nil if there is none.
func classifyVersion(j *objects.Migration, rows pebble.Reader, s *objects.SourceVersion) (Verdict, *objects.VersionRow, error) {
	v, err := objects.FindVersion(rows, j.Bucket, s.Key, s.Version())
	if err != nil {
		return 0, nil, err
	}
	want := objectOf(s, j.Bucket)
	modified := want.Modified.UnixMicro() // rows store times in microseconds
	if v != nil && isSameVersion(&v.Object, s) {
		return VerdictSame, v, nil
	}
	t, err := objects.TraceOf(rows, j.Bucket, s.Key, s.Version())
	switch owned := v != nil && j.Owns(&v.Object, t); {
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

// isSameVersion reports whether o has the kind, size, ETag and time of s.
func isSameVersion(o *objects.Object, s *objects.SourceVersion) bool {
	want := objectOf(s, o.Bucket)
	return o.DeleteMarker == want.DeleteMarker && o.Size == want.Size && o.ETag == want.ETag && o.Modified.UnixMicro() == want.Modified.UnixMicro()
}

// readOpenMigration returns the current state of j, or ErrMigrationChanged if j has ended since the caller read
// it.
//
// If j had already finished when the caller read it, readOpenMigration returns the state that the migration would
// have if it were reopened (see ReopenMigration). An operator can thus compare the bucket with the source before
// deciding whether to reopen the migration.
func readOpenMigration(rows pebble.Reader, j *objects.Migration) (now objects.Migration, err error) {
	err = txn.Find(rows, objects.MigrationKey(j.Bucket), now.Code, txn.ErrMigrationChanged)
	if j.State == objects.MigrationFinished && now.State == objects.MigrationFinished {
		now = now.AsReopened()
	}
	if err == nil && (now.ID != j.ID || now.State == objects.MigrationFinished || now.State == objects.MigrationCanceling) {
		err = txn.ErrMigrationChanged
	}
	return now, err
}

// ClassifyVersions returns the verdict on each of the given source versions, from one snapshot of the registry.
func (r *Catalog) ClassifyVersions(ctx context.Context, j objects.Migration, versions []objects.SourceVersion) ([]Verdict, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) ([]Verdict, error) {
		now, err := readOpenMigration(rows, &j)
		verdicts := make([]Verdict, len(versions))
		for i := 0; i < len(versions) && err == nil; i++ {
			verdicts[i], _, err = classifyVersion(&now, rows, &versions[i])
		}
		return verdicts, err
	})
}

// ImportCursor is the position at which Imports continues. The zero value is the start of the bucket.
type ImportCursor struct {
	key  string
	seq  uint64
	Done bool
}

// Imports reads up to limit versions of the bucket, starting at the cursor, and returns those that were imported
// from the source. The page may therefore be short or empty even if more imported versions follow; next.Done marks
// the end. Imports also works while the bucket is closed to clients.
func (r *Catalog) Imports(ctx context.Context, j objects.Migration, at ImportCursor, limit int) (page []objects.SourceVersion, next ImportCursor, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		now, err := readOpenMigration(rows, &j)
		if err == nil {
			page, next, err = importsOf(&now, rows, at, limit)
		}
		return err
	})
	return page, next, err
}

func importsOf(j *objects.Migration, rows pebble.Reader, at ImportCursor, limit int) (page []objects.SourceVersion, next ImportCursor, err error) {
	c, err := objects.NewVersionCursor(rows, j.Bucket, "")
	if err != nil {
		return nil, at, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	ok := c.Seek(at.key)
	if ok && c.Key == at.key {
		if current, err := c.Version(); err != nil {
			return nil, at, err
		} else if current.Seq >= at.seq {
			ok = at.seq > 0 && c.SeekOlder(at.seq-1) || c.NextKey()
		}
	}
	for ; ok && limit > 0; ok, limit = c.Next(), limit-1 {
		v, err := c.Version()
		var t *objects.VersionTrace
		if err == nil && v.Seq == 0 {
			t, err = objects.TraceOf(rows, j.Bucket, v.Key, objects.NullVersion)
		}
		if err != nil {
			return nil, at, err
		}
		if next = (ImportCursor{key: v.Key, seq: v.Seq}); j.Owns(&v.Object, t) {
			page = append(page, *objects.SourceVersionOf(&v.Object))
		}
	}
	next.Done = !ok
	return page, next, nil
}

// Conclusion selects what ConcludeMigration does. The values are stored and must not change.
type Conclusion uint8

// These are the conclusions. All except ConcludeCompared end the migration, which requires that no version is
// still waiting for its data.
const (
	ConcludeCompared  Conclusion = iota // records a comparison; during indexing, it also completes the index and opens the bucket
	ConcludeFinished                    // the migration ends because a comparison has just found no difference
	ConcludeUnchecked                   // the migration ends without a final comparison, at the operator's request
	ConcludeCanceled
)

type ConcludeMigration struct {
	Request     layout.RequestID
	Job         MigrationRef
	State       objects.MigrationState // the state that the migration had when the comparison began
	Conclusion  Conclusion
	Differences int64
}

func (*ConcludeMigration) CommandKind() txn.Kind { return txn.KindConcludeMigration }
func (x *ConcludeMigration) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Job.Code(c)
	codec.Uint(c, &x.State, objects.MigrationCanceling)
	codec.Uint(c, &x.Conclusion, ConcludeCanceled)
	c.Size(&x.Differences)
}

func (x *ConcludeMigration) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version8, x.Request, func() (txn.Result, error) {
		b, j, r, err := openMigrationIn(m, x.Job, x.State)
		if access.Refused(r, err) {
			return r, err
		}
		if x.Conclusion == ConcludeCompared || x.Conclusion == ConcludeFinished {
			j.Compared, j.Differences, j.Error = m.Now, x.Differences, ""
		}
		if x.Conclusion != ConcludeCompared {
			j.Unchecked, j.Canceled = x.Conclusion == ConcludeUnchecked, x.Conclusion == ConcludeCanceled
			return finishMigration(b, j)
		}
		if j.State == objects.MigrationIndexing {
			j.Tracked, err = true, completeIndex(b, j)
		}
		return saveMigration(m, j, err)
	})
}

// openMigrationIn reads a migration and its bucket, like openMigration. It also rejects the command unless the
// migration is still in the given state, which is the state that it had when the caller decided to propose the
// command. A command that was proposed during indexing assumes that clients cannot use the bucket, so it must not
// be applied after the bucket has opened.
func openMigrationIn(m *objects.Machine, ref MigrationRef, state objects.MigrationState) (*objects.BucketState, *objects.Migration, txn.Result, error) {
	b, j, r, err := openMigration(m, ref)
	if !access.Refused(r, err) && (j.State != state || state == objects.MigrationCanceling) {
		r = txn.Refuse(txn.ErrMigrationChanged)
	}
	return b, j, r, err
}

// ConcludeMigration records a comparison and the number of differences that remain, or ends a migration. It
// returns ErrMigrationChanged if the migration is no longer in the state j.State, and ErrStubsLeft if it cannot
// end because data remains to be copied.
func (r *Catalog) ConcludeMigration(ctx context.Context, j objects.Migration, c Conclusion, differences int64) (now objects.Migration, err error) {
	err = r.db.ProposeFor(ctx, &ConcludeMigration{layout.NewRequestID(), RefOfMigration(&j), j.State, c, differences}, now.Code)
	return now, err
}
