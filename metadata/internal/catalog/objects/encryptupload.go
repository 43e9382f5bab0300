package objects

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// EncryptUpload is the command that gives a data key to an upload that was created without one. The first key stays,
// so a duplicate or a concurrent command changes nothing.
type EncryptUpload struct {
	Ref     UploadRef
	DataKey []byte
}

func (*EncryptUpload) CommandKind() txn.Kind { return txn.KindEncryptUpload }
func (x *EncryptUpload) Code(c *codec.Coder) {
	x.Ref.Code(c)
	CodeDataKey(c, &x.DataKey)
}

func (x *EncryptUpload) Apply(m *Machine) (txn.Result, error) {
	if len(x.DataKey) == 0 || x.Ref.Hidden() {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	var u UploadRow
	if open, err := m.Get(UploadKey(x.Ref.ID), u.Code); err != nil || !open || u.UploadRef != x.Ref {
		return txn.Refuse(txn.ErrUploadNotFound), err
	}
	if len(u.DataKey) > 0 {
		return txn.Result{}, nil
	}
	if r, err := m.CheckKMSKey(x.DataKey); access.Refused(r, err) {
		return r, err
	}
	u.DataKey, u.lateKey = x.DataKey, true
	return txn.Result{}, errors.Join(m.noteKMSKeyUse(&u.Optional), m.Put(UploadKey(u.ID), u.Code))
}

// EncryptUpload gives an open upload a data key, unless it has one, and returns the upload with the key that is in
// effect. From then on, CompleteUpload returns ErrPartChanged if it lists a part that is not encrypted.
func (r *Catalog) EncryptUpload(ctx context.Context, ref UploadRef, dataKey []byte) (Upload, error) {
	if err := r.db.Do(ctx, &EncryptUpload{Ref: ref, DataKey: dataKey}); err != nil {
		return Upload{}, err
	}
	return r.Upload(ctx, ref)
}
