package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A migration copies a bucket from another object store, the source. It first builds an index: for each version in
// the source's listing, it stores a stub, which is an object version without data. It then opens the bucket to
// clients and copies the data of the stubs. See "Migration" in DESIGN.md.

// EventMigration is the kind of event that is recorded when a migration starts, completes its index or ends.
const EventMigration = "migration"

// MigrationRef identifies a migration. It includes the ID so that a delayed command cannot change a later
// migration of the same bucket.
type MigrationRef struct {
	Bucket string
	ID     layout.RequestID
}

func RefOfMigration(j *objects.Migration) MigrationRef { return MigrationRef{j.Bucket, j.ID} }

func (r *MigrationRef) Code(c *codec.Coder) {
	c.String(&r.Bucket, txn.MaxNameSize)
	c.Fixed(r.ID[:])
}

// openMigration reads a migration and its bucket. It returns a result with ErrMigrationChanged if the migration
// has finished, or if the bucket's current migration has another ID.
func openMigration(m *objects.Machine, ref MigrationRef) (*objects.BucketState, *objects.Migration, txn.Result, error) {
	j := &objects.Migration{}
	if found, err := m.Get(objects.MigrationKey(ref.Bucket), j.Code); err != nil || !found || j.ID != ref.ID || j.State == objects.MigrationFinished {
		return nil, nil, txn.Refuse(txn.ErrMigrationChanged), err
	}
	b, r, err := m.OpenBucket(ref.Bucket)
	return b, j, r, err
}

// saveMigration stores j and returns it as the result of the command. The returned error includes errs.
func saveMigration(m *objects.Machine, j *objects.Migration, errs ...error) (txn.Result, error) {
	payload, err := codec.Encode(j.Code)
	return txn.Result{Payload: payload}, errors.Join(err, errors.Join(errs...), m.Put(objects.MigrationKey(j.Bucket), j.Code))
}

func noteMigration(m *objects.Machine, j *objects.Migration, format string, args ...any) error {
	return m.Note(topology.Event{Kind: EventMigration, At: m.Now, Reason: fmt.Sprintf("migration of bucket %q from target %q: ", j.Bucket, j.Target) + fmt.Sprintf(format, args...)})
}

type StartMigration struct {
	Request layout.RequestID
	objects.MigrationRequest
}

func (*StartMigration) CommandKind() txn.Kind { return txn.KindStartMigration }
func (x *StartMigration) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.MigrationRequest.Code(c)
}

func (x *StartMigration) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) { return x.start(m) })
}

func (x *StartMigration) start(m *objects.Machine) (txn.Result, error) {
	b, r, err := m.OpenBucket(x.Bucket)
	switch {
	case access.Refused(r, err):
		return r, err
	case x.Target == "" || b.Replica:
		return txn.Refuse(txn.ErrInvalid), nil
	case b.Migrating:
		return txn.Refuse(txn.ErrMigrating), nil
	case b.Restoring:
		return txn.Refuse(txn.ErrBucketRestoring), nil
	}
	if none, err := m.BucketIsEmpty(b.Name); err != nil || !none {
		return txn.Refuse(txn.ErrBucketNotEmpty), err
	}
	change := objects.BucketChange{Versioning: x.Versioning, EnableLock: x.ObjectLock}
	if b.ObjectLock {
		change.Versioning = objects.VersioningEnabled
	}
	if x.DefaultRetention.Mode != 0 {
		change.DefaultRetention = &x.DefaultRetention
	}
	if r, err := b.Configure(change); access.Refused(r, err) {
		return r, err
	}
	b.Migrating, b.Indexing = true, true
	b.Imported = b.Imported || x.Versioning != objects.Unversioned
	j := &objects.Migration{ID: x.Request, MigrationRequest: x.MigrationRequest, Started: m.Now}
	return saveMigration(m, j, b.SaveBucket(), m.ForgetTraces(b.Name), noteMigration(m, j, "started"))
}

// ChangeMigration is the command that pauses, resumes or finishes a migration, or records why the migration is
// stuck. A nil field leaves that value unchanged.
type ChangeMigration struct {
	Request layout.RequestID
	Job     MigrationRef
	Paused  *bool
	Error   *string
	Finish  bool
}

func (*ChangeMigration) CommandKind() txn.Kind { return txn.KindChangeMigration }
func (x *ChangeMigration) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Job.Code(c)
	txn.CodePointer(c, &x.Paused, func(paused *bool, c *codec.Coder) { c.Bool(paused) })
	txn.CodePointer(c, &x.Error, func(text *string, c *codec.Coder) { c.String(text, objects.MaxMigrationError) })
	c.Bool(&x.Finish)
}

func (x *ChangeMigration) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		b, j, r, err := openMigration(m, x.Job)
		if access.Refused(r, err) {
			return r, err
		}
		if x.Finish {
			return finishMigration(b, j)
		}
		if x.Paused != nil {
			j.Paused = *x.Paused
		}
		if x.Error != nil {
			j.Error = *x.Error
		}
		return saveMigration(m, j)
	})
}

func finishMigration(b *objects.BucketState, j *objects.Migration) (txn.Result, error) {
	if j.State != objects.MigrationCopying || j.Left.Versions > 0 {
		return txn.Refuse(txn.ErrStubsLeft), nil
	}
	b.Migrating = false
	j.State, j.Finished, j.Paused, j.Error = objects.MigrationFinished, b.M.Now, false, ""
	how := "finished"
	switch {
	case j.Canceled:
		how = "canceled"
	case j.Unchecked:
		how = "ended without a comparison"
	case j.Dropped.Versions > 0 && b.M.Meta.Version() >= txn.Version8:
		how = "ended incomplete"
	}
	return saveMigration(b.M, j, b.SaveBucket(), feeds.Rescan(b), b.M.ForgetTraces(b.Name, objects.TraceChange),
		noteMigration(b.M, j, "%s; %d versions copied, %d replaced by clients, %d dropped", how, j.Copied.Versions, j.Replaced.Versions, j.Dropped.Versions))
}

// StartMigration starts a migration into an empty bucket, and closes the bucket to clients until the index is
// complete. The bucket gets the versioning and object lock settings of the source, except that versioning and
// object lock are never removed from a bucket that already has them.
//
// StartMigration returns ErrMigrating if a migration is already running, and ErrInvalid if the bucket is a
// read-only replica of another bucket.
func (r *Catalog) StartMigration(ctx context.Context, q objects.MigrationRequest) (j objects.Migration, err error) {
	q.Notes = objects.Clip(q.Notes, objects.MaxMigrationNotes)
	err = r.db.ProposeFor(ctx, &StartMigration{layout.NewRequestID(), q}, j.Code)
	return j, err
}

func (r *Catalog) changeMigration(ctx context.Context, j *objects.Migration, x ChangeMigration) (now objects.Migration, err error) {
	x.Request, x.Job = layout.NewRequestID(), RefOfMigration(j)
	err = r.db.ProposeFor(ctx, &x, now.Code)
	return now, err
}

// PauseMigration pauses or resumes a migration. Like ReportMigration and FinishMigration, it returns
// ErrMigrationChanged if j has ended.
func (r *Catalog) PauseMigration(ctx context.Context, j objects.Migration, paused bool) (objects.Migration, error) {
	return r.changeMigration(ctx, &j, ChangeMigration{Paused: &paused})
}

// ReportMigration sets the migration's Error to problem, which may be empty. It proposes no command if j already
// has that text.
func (r *Catalog) ReportMigration(ctx context.Context, j objects.Migration, problem string) (objects.Migration, error) {
	if problem = objects.Clip(problem, objects.MaxMigrationError); problem == j.Error {
		return j, nil
	}
	return r.changeMigration(ctx, &j, ChangeMigration{Error: &problem})
}

// FinishMigration ends a migration. It returns ErrStubsLeft unless the index is complete and no stub is left.
func (r *Catalog) FinishMigration(ctx context.Context, j objects.Migration) (objects.Migration, error) {
	return r.changeMigration(ctx, &j, ChangeMigration{Finish: true})
}

// Migration returns the running or most recent migration of a bucket, or ErrNoMigration.
func (r *Catalog) Migration(ctx context.Context, bucket string) (j objects.Migration, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		return cmp.Or(txn.Find(rows, txn.BucketKey(bucket), nil, txn.ErrBucketNotFound), txn.Find(rows, objects.MigrationKey(bucket), j.Code, txn.ErrNoMigration))
	})
	return j, err
}

// Migrations returns all migrations, including finished ones. It reads this node's copy of the registry, which may
// lag.
func (r *Catalog) Migrations() (all []objects.Migration, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		return txn.Each(rows, txn.RowMigration, (*objects.Migration).Code, func(j objects.Migration) { all = append(all, j) })
	})
	return all, err
}
