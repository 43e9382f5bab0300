package objects

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// CreateUploadWithin is the command CreateUpload on the condition that the bucket has fewer than Limit open uploads.
type CreateUploadWithin struct {
	Limit  int64
	Create CreateUpload
}

func (*CreateUploadWithin) CommandKind() txn.Kind { return txn.KindCreateUploadWithin }
func (x *CreateUploadWithin) Code(c *codec.Coder) {
	c.Size(&x.Limit)
	x.Create.Code(c)
}

func (x *CreateUploadWithin) Apply(m *Machine) (txn.Result, error) {
	return x.Create.applyWithin(m, x.Limit)
}

// CreateUploadWithin is CreateUpload, but returns ErrTooManyUploads if the bucket already has limit open uploads. It needs
// cluster version 12.
func (r *Catalog) CreateUploadWithin(ctx context.Context, u Upload, limit int) error {
	return r.db.Do(ctx, &CreateUploadWithin{int64(limit), CreateUpload{Upload: u}})
}
