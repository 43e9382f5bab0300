package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Errors of migrations.
var (
	ErrBucketIndexing   = fmt.Errorf("%w: the bucket is being migrated, and its index is not complete yet", ErrUnavailable)
	ErrStub             = fmt.Errorf("%w: the object has not been copied from the source of its migration yet", ErrUnavailable)
	ErrMigrating        = errors.New("the bucket has a migration that is not finished")
	ErrNoMigration      = errors.New("migration not found")
	ErrMigrationChanged = errors.New("the migration has advanced or ended")
	ErrStubGone         = errors.New("the version was copied, overwritten or deleted")
	ErrStubsLeft        = errors.New("some versions have not been copied yet")
)

// EventMigration is the kind of event for a migration that starts, completes its index or ends.
const EventMigration = "migration"

// MigrationState says how far a migration is.
type MigrationState uint8

// The states. The values are part of the formats.
const (
	MigrationIndexing  MigrationState = iota // the bucket is closed to clients
	MigrationCopying                         // the index is complete
	MigrationFinished                        // no stub is left
	MigrationCanceling                       // the incomplete index is being deleted; the bucket is still closed
)

// Amount counts versions, without delete markers, and their bytes.
type Amount struct{ Versions, Bytes int64 }

func (a *Amount) add(versions, size int64) {
	a.Versions, a.Bytes = a.Versions+versions, a.Bytes+versions*size
}

// ListPosition is where the listing of a source continues. The registry only stores it.
type ListPosition struct{ Key, Version string }

func (p *ListPosition) code(c *codec.Coder) {
	c.String(&p.Key, 2*maxKeySize) // some stores append to the key
	c.String(&p.Version, maxKeySize)
}

// MigrationRequest asks for an empty bucket to be filled from a target.
type MigrationRequest struct {
	Bucket, Target string
	Notes          string // for the operator, such as the settings that are not copied

	// The settings of the source.
	Versioning       VersioningState
	ObjectLock       bool
	DefaultRetention DefaultRetention
}

// Limits of the texts of a migration, in bytes. Longer ones are cut.
const (
	maxMigrationNotes = 4096
	maxMigrationError = 512
)

func clip(text string, size int) string {
	return strings.ToValidUTF8(text[:min(len(text), size)], "")
}

func (q *MigrationRequest) code(c *codec.Coder) {
	c.String(&q.Bucket, maxNameSize)
	c.String(&q.Target, maxNameSize)
	c.String(&q.Notes, maxMigrationNotes)
	codec.Uint(c, &q.Versioning, VersioningSuspended)
	c.Bool(&q.ObjectLock)
	q.DefaultRetention.code(c)
}

// Migration is the running or most recent migration of a bucket.
type Migration struct {
	ID layout.RequestID
	MigrationRequest
	State  MigrationState
	Paused bool   // only the worker heeds it
	Error  string // why the job as a whole does not advance; an index step clears it

	Started, Indexed, Finished time.Time
	Position                   ListPosition // of the next page of the source's listing

	// The state machine keeps these exact. Total is the sum of the four that follow it.
	Total    Amount // indexed so far
	Left     Amount // stubs
	Copied   Amount
	Replaced Amount // overwritten or deleted by clients before they were copied
	Dropped  Amount // by DropStub
	Markers  int64  // delete markers that were indexed
	SizeOnly int64  // of Copied: versions whose ETag could not be verified
	Failed   int64  // of Left: stubs with a failure

	MigrationOutcome

	step    uint64 // index steps so far
	partial bool   // a part of the page at Position is indexed
	last    indexedVersion
}

// indexedVersion is the last version that was indexed. While canceling, key is the last one deleted.
type indexedVersion struct {
	key      string
	seq      uint64
	modified time.Time
}

func (j *Migration) code(c *codec.Coder) {
	c.Fixed(j.ID[:])
	j.MigrationRequest.code(c)
	codec.Uint(c, &j.State, MigrationCanceling)
	c.Bool(&j.Paused)
	c.String(&j.Error, maxMigrationError)
	for _, t := range []*time.Time{&j.Started, &j.Indexed, &j.Finished} {
		c.Time(t)
	}
	j.Position.code(c)
	for _, a := range []*Amount{&j.Total, &j.Left, &j.Copied, &j.Replaced, &j.Dropped} {
		c.Size(&a.Versions)
		c.Size(&a.Bytes)
	}
	for _, n := range []*int64{&j.Markers, &j.SizeOnly, &j.Failed} {
		c.Size(n)
	}
	c.Uint(&j.step)
	c.Bool(&j.partial)
	c.String(&j.last.key, maxKeySize)
	c.Uint(&j.last.seq)
	c.Time(&j.last.modified)
	codeEnd(c, &j.MigrationOutcome, (*MigrationOutcome).code)
}

func migrationKey(bucket string) []byte { return rowKey(rowMigration, []byte(bucket)) }

// migrationRef names a migration, so that a late command cannot change its successor.
type migrationRef struct {
	Bucket string
	ID     layout.RequestID
}

func (j *Migration) ref() migrationRef { return migrationRef{j.Bucket, j.ID} }

func (r *migrationRef) code(c *codec.Coder) {
	c.String(&r.Bucket, maxNameSize)
	c.Fixed(r.ID[:])
}

// openMigration returns a migration that is not finished, and its bucket.
func (m *Machine) openMigration(ref migrationRef) (*bucketState, *Migration, Result, error) {
	j := &Migration{}
	if found, err := m.get(migrationKey(ref.Bucket), j.code); err != nil || !found || j.ID != ref.ID || j.State == MigrationFinished {
		return nil, nil, refuse(ErrMigrationChanged), err
	}
	b, r, err := m.openBucket(ref.Bucket)
	return b, j, r, err
}

// saveMigration writes the job, and returns it as the result of the command.
func (m *Machine) saveMigration(j *Migration, errs ...error) (Result, error) {
	payload, err := codec.Encode(j.code)
	return Result{Payload: payload}, errors.Join(err, errors.Join(errs...), m.put(migrationKey(j.Bucket), j.code))
}

func (m *Machine) noteMigration(j *Migration, format string, args ...any) error {
	return m.note(Event{Kind: EventMigration, At: m.now, Reason: fmt.Sprintf("migration of bucket %q from target %q: ", j.Bucket, j.Target) + fmt.Sprintf(format, args...)})
}

type startMigration struct {
	Request layout.RequestID
	MigrationRequest
}

func (*startMigration) kind() commandKind { return kindStartMigration }
func (x *startMigration) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.MigrationRequest.code(c)
}

func (x *startMigration) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) { return x.start(m) })
}

func (x *startMigration) start(m *Machine) (Result, error) {
	b, r, err := m.openBucket(x.Bucket)
	switch {
	case refused(r, err):
		return r, err
	case x.Target == "" || b.Replica:
		return refuse(ErrInvalid), nil
	case b.Migrating:
		return refuse(ErrMigrating), nil
	case b.Restoring:
		return refuse(ErrBucketRestoring), nil
	}
	if none, err := m.bucketIsEmpty(b.Name); err != nil || !none {
		return refuse(ErrBucketNotEmpty), err
	}
	change := BucketChange{Versioning: x.Versioning, EnableLock: x.ObjectLock}
	if b.ObjectLock {
		change.Versioning = VersioningEnabled
	}
	if x.DefaultRetention.Mode != 0 {
		change.DefaultRetention = &x.DefaultRetention
	}
	if r, err := b.configure(change); refused(r, err) {
		return r, err
	}
	b.Migrating, b.Indexing = true, true
	b.Imported = b.Imported || x.Versioning != Unversioned
	j := &Migration{ID: x.Request, MigrationRequest: x.MigrationRequest, Started: m.now}
	return m.saveMigration(j, b.saveBucket(), m.forgetTraces(b.Name), m.noteMigration(j, "started"))
}

// changeMigration pauses, resumes or finishes a migration, or records its error.
type changeMigration struct {
	Request layout.RequestID
	Job     migrationRef
	Paused  *bool
	Error   *string
	Finish  bool
}

func (*changeMigration) kind() commandKind { return kindChangeMigration }
func (x *changeMigration) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Job.code(c)
	codePointer(c, &x.Paused, func(paused *bool, c *codec.Coder) { c.Bool(paused) })
	codePointer(c, &x.Error, func(text *string, c *codec.Coder) { c.String(text, maxMigrationError) })
	c.Bool(&x.Finish)
}

func (x *changeMigration) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		b, j, r, err := m.openMigration(x.Job)
		if refused(r, err) {
			return r, err
		}
		if x.Finish {
			return b.finishMigration(j)
		}
		if x.Paused != nil {
			j.Paused = *x.Paused
		}
		if x.Error != nil {
			j.Error = *x.Error
		}
		return m.saveMigration(j)
	})
}

func (b *bucketState) finishMigration(j *Migration) (Result, error) {
	if j.State != MigrationCopying || j.Left.Versions > 0 {
		return refuse(ErrStubsLeft), nil
	}
	b.Migrating = false
	j.State, j.Finished, j.Paused, j.Error = MigrationFinished, b.m.now, false, ""
	how := "finished"
	switch {
	case j.Canceled:
		how = "canceled"
	case j.Unchecked:
		how = "ended without a comparison"
	case j.Dropped.Versions > 0 && b.m.meta.version() >= Version8:
		how = "ended incomplete"
	}
	return b.m.saveMigration(j, b.saveBucket(), b.rescan(), b.m.forgetTraces(b.Name, traceChange),
		b.m.noteMigration(j, "%s; %d versions copied, %d replaced by clients, %d dropped", how, j.Copied.Versions, j.Replaced.Versions, j.Dropped.Versions))
}

// StartMigration closes an empty bucket to clients until its index is complete, and gives it the
// versioning and lock settings of the source. It never turns object lock or versioning off. It
// returns ErrMigrating if the bucket has a migration, and ErrInvalid if it is a replica.
func (r *Catalog) StartMigration(ctx context.Context, q MigrationRequest) (j Migration, err error) {
	q.Notes = clip(q.Notes, maxMigrationNotes)
	err = r.proposeFor(ctx, &startMigration{layout.NewRequestID(), q}, j.code)
	return j, err
}

func (r *Catalog) changeMigration(ctx context.Context, j *Migration, x changeMigration) (now Migration, err error) {
	x.Request, x.Job = layout.NewRequestID(), j.ref()
	err = r.proposeFor(ctx, &x, now.code)
	return now, err
}

// PauseMigration sets or clears Paused. Like every change of a migration, it returns
// ErrMigrationChanged if j has ended.
func (r *Catalog) PauseMigration(ctx context.Context, j Migration, paused bool) (Migration, error) {
	return r.changeMigration(ctx, &j, changeMigration{Paused: &paused})
}

// ReportMigration sets or clears Error. It proposes nothing if j already has that text.
func (r *Catalog) ReportMigration(ctx context.Context, j Migration, problem string) (Migration, error) {
	if problem = clip(problem, maxMigrationError); problem == j.Error {
		return j, nil
	}
	return r.changeMigration(ctx, &j, changeMigration{Error: &problem})
}

// FinishMigration ends a migration. It returns ErrStubsLeft unless the index is complete and no stub is left.
func (r *Catalog) FinishMigration(ctx context.Context, j Migration) (Migration, error) {
	return r.changeMigration(ctx, &j, changeMigration{Finish: true})
}

// Migration returns the running or most recent migration of a bucket, or ErrNoMigration.
func (r *Catalog) Migration(ctx context.Context, bucket string) (j Migration, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		return cmp.Or(find(rows, bucketKey(bucket), nil, ErrBucketNotFound), find(rows, migrationKey(bucket), j.code, ErrNoMigration))
	})
	return j, err
}

// Migrations returns all migrations in this node's copy, which may lag, including finished ones.
func (r *Catalog) Migrations() (all []Migration, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		return each(rows, rowMigration, (*Migration).code, func(j Migration) { all = append(all, j) })
	})
	return all, err
}
