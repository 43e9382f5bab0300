package transfer

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReopenMigration is the command that makes a finished migration active again. A migration copies a bucket from
// another object store, the source. Once reopened, it can copy what has changed in the source since it finished.
// It gets a new ID, so that a delayed command from its previous run cannot affect the new run.
type ReopenMigration struct {
	Request     layout.RequestID
	Job         MigrationRef
	Differences int64 // the number of differences that a comparison with the source has just found
}

func (*ReopenMigration) CommandKind() txn.Kind { return txn.KindReopenMigration }
func (x *ReopenMigration) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Job.Code(c)
	c.Size(&x.Differences)
}

func (x *ReopenMigration) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version9, x.Request, func() (txn.Result, error) { return x.reopen(m) })
}

func (x *ReopenMigration) reopen(m *objects.Machine) (txn.Result, error) {
	var j objects.Migration
	if found, err := m.Get(objects.MigrationKey(x.Job.Bucket), j.Code); err != nil || !found || j.ID != x.Job.ID || j.State != objects.MigrationFinished {
		return txn.Refuse(txn.ErrMigrationChanged), err
	}
	b, r, err := m.OpenBucket(j.Bucket)
	switch {
	case access.Refused(r, err):
		return r, err
	case b.Replica:
		return txn.Refuse(txn.ErrReplicaBucket), nil
	case b.Restoring:
		return txn.Refuse(txn.ErrBucketRestoring), nil
	}
	j, b.Migrating = j.AsReopened(), true
	j.ID, j.Compared, j.Differences = x.Request, m.Now, x.Differences
	return saveMigration(m, &j, b.SaveBucket(), noteMigration(m, &j, "reopened with %d differences", x.Differences))
}

// ReopenMigration reopens a finished migration, and records the number of differences that a comparison has found.
// It needs cluster version 9. It returns ErrMigrationChanged unless j is the bucket's latest migration and is
// finished.
func (r *Catalog) ReopenMigration(ctx context.Context, j objects.Migration, differences int64) (now objects.Migration, err error) {
	err = r.db.ProposeFor(ctx, &ReopenMigration{layout.NewRequestID(), RefOfMigration(&j), differences}, now.Code)
	return now, err
}
