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

// A merge brings a source's changes into a bucket that clients have changed too. Unlike in a catch-up, the caller
// knows the earlier state of the source, and so decides itself which version replaces which.

// BeginMerge is the command that gives a bucket an open migration with the present settings of its source. It
// reopens an ended migration, and creates one without an index if the bucket has none.
type BeginMerge struct {
	Request layout.RequestID
	objects.MigrationRequest
}

func (*BeginMerge) CommandKind() txn.Kind { return txn.KindBeginMerge }
func (x *BeginMerge) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.MigrationRequest.Code(c)
}

func (x *BeginMerge) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version10, x.Request, func() (txn.Result, error) { return x.begin(m) })
}

func (x *BeginMerge) begin(m *objects.Machine) (txn.Result, error) {
	b, r, err := m.OpenBucket(x.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	var j objects.Migration
	found, err := m.Get(objects.MigrationKey(x.Bucket), j.Code)
	switch {
	case err != nil:
		return txn.Result{}, err
	case x.Target == "", found && j.Target != x.Target:
		return txn.Refuse(txn.ErrInvalid), nil
	case b.Replica:
		return txn.Refuse(txn.ErrReplicaBucket), nil
	case b.Closed() != nil:
		return txn.Refuse(b.Closed()), nil
	case !found: // every object in the bucket is a client's
		j = objects.Migration{Started: b.Created, Indexed: b.Created}.AsReopened()
	case j.State == objects.MigrationFinished:
		ended := j.Finished
		j = j.AsReopened()
		j.Compared = ended
	}
	if r, err := b.Configure(x.bucketChange(b.Bucket, j.MigrationRequest)); access.Refused(r, err) {
		return r, err
	}
	b.Migrating = true
	b.Imported = b.Imported || x.Versioning != objects.Unversioned
	j.ID, j.MigrationRequest = x.Request, x.MigrationRequest
	j.Compared = txn.Later(j.Compared, j.Indexed)
	return saveMigration(m, &j, b.SaveBucket(), noteMigration(m, &j, "opened for the source's changes"))
}

// bucketChange repeats what the source has changed in its settings. It neither suspends enabled versioning nor
// replaces a default retention that was set here.
func (x *BeginMerge) bucketChange(b objects.Bucket, before objects.MigrationRequest) objects.BucketChange {
	change := objects.BucketChange{EnableLock: x.ObjectLock}
	if b.Versioning != objects.VersioningEnabled && (x.Versioning != before.Versioning || x.ObjectLock) {
		change.Versioning = x.Versioning
	}
	if x.ObjectLock && b.DefaultRetention == before.DefaultRetention {
		change.DefaultRetention = &x.DefaultRetention
	}
	return change
}

// BeginMerge prepares a bucket for MergeVersion, and returns its migration, which has a new ID. It returns ErrInvalid
// if the bucket has a migration from another target. It needs cluster version 10.
func (r *Catalog) BeginMerge(ctx context.Context, q objects.MigrationRequest) (j objects.Migration, err error) {
	err = r.db.ProposeFor(ctx, &BeginMerge{layout.NewRequestID(), q}, j.Code)
	return j, err
}

// MergeVersion is the command that imports a version if the bucket's version with that ID is as the caller saw it.
type MergeVersion struct {
	Request  layout.RequestID
	Job      MigrationRef
	Version  objects.SourceVersion
	Replaces *objects.SourceVersion // nil if the bucket has no version with the ID
	Above    objects.VersionID      // as in CatchUp
}

func (*MergeVersion) CommandKind() txn.Kind { return txn.KindMergeVersion }
func (x *MergeVersion) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Job.Code(c)
	x.Version.Code(c)
	txn.CodePointer(c, &x.Replaces, (*objects.SourceVersion).Code)
	x.Above.Code(c)
}

func (x *MergeVersion) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version10, x.Request, func() (txn.Result, error) { return x.merge(m) })
}

func (x *MergeVersion) merge(m *objects.Machine) (txn.Result, error) {
	b, j, r, err := openMigrationIn(m, x.Job, objects.MigrationCopying)
	if access.Refused(r, err) {
		return r, err
	}
	valid := checkSourceVersion(&x.Version, "", j.Versioning) == nil
	if !valid || j.Total.Bytes+x.Version.Size > MaxIndexedBytes {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	old, err := objects.FindVersion(m.Batch, b.Name, x.Version.Key, x.Version.Version())
	if err != nil {
		return txn.Result{}, err
	}
	if r, err := x.mayReplace(b, old); access.Refused(r, err) {
		return r, err
	}
	o := objectOf(&x.Version, b.Name)
	superseded, r, err := placeImport(b, &o, old, x.Above)
	if access.Refused(r, err) {
		return r, err
	}
	switch {
	case old == nil:
	case old.Stub != objects.NoStub:
		err = removeImport(b, j, old)
	default:
		err = errors.Join(b.Release(old), unlinkVersion(b, old))
	}
	return txn.Result{}, errors.Join(err, insertImport(b, j, &o, superseded), saveCatchUp(b, j))
}

func (x *MergeVersion) mayReplace(b *objects.BucketState, old *objects.VersionRow) (txn.Result, error) {
	switch {
	case old == nil && x.Replaces == nil:
		return txn.Result{}, nil
	case old == nil, x.Replaces == nil, !isSameVersion(&old.Object, x.Replaces):
		return txn.Refuse(txn.ErrObjectChanged), nil
	case old.Stub != objects.NoStub:
		return b.MayDropStub(old)
	}
	return b.MayDestroy(old, false)
}

// MergeVersion imports s as a stub, and places it like ImportVersion. It permanently removes `replaces`, the bucket's
// version with the same ID, even if a client wrote that. Quotas do not apply, because the source has accepted s.
//
// It returns ErrObjectChanged if the bucket has another version with the ID, and ErrObjectLocked if `replaces` is locked.
func (r *Catalog) MergeVersion(ctx context.Context, j objects.Migration, s objects.SourceVersion, replaces *objects.Object, newerID objects.VersionID) error {
	if err := checkSourceVersion(&s, "", j.Versioning); err != nil {
		return err
	}
	var seen *objects.SourceVersion
	if replaces != nil {
		seen = objects.SourceVersionOf(replaces)
	}
	for {
		err := r.db.Do(ctx, &MergeVersion{layout.NewRequestID(), RefOfMigration(&j), s, seen, newerID})
		if !errors.Is(err, txn.ErrNoSlot) {
			return err
		}
	}
}

// ImportHistory is what an open migration has recorded about a version of its source.
type ImportHistory struct {
	Ended    bool // the bucket had exactly this version, until it was deleted, overwritten or dropped
	ByClient bool // a client has written or deleted a version with its ID
}

// ImportHistory returns the zero value once the migration has ended, because that deletes the traces.
func (r *Catalog) ImportHistory(ctx context.Context, bucket string, s objects.SourceVersion) (ImportHistory, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (ImportHistory, error) {
		t, err := objects.TraceOf(rows, bucket, s.Key, s.Version())
		if t == nil {
			return ImportHistory{}, err
		}
		same := t.ETag == s.ETag && t.Modified.UnixMicro() == s.Modified.UnixMicro()
		return ImportHistory{Ended: t.Ended && same, ByClient: t.ByClient}, nil
	})
}
