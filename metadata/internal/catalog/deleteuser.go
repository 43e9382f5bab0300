package catalog

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// deleteUser is the command that deletes a user, together with its quota and its permissions to use targets and
// KMS keys.
//
// The root user is special: it exists even without a row (a stored key-value pair). Deleting root only removes its
// row, after which root has its default values.
type deleteUser struct {
	Request layout.RequestID
	ID      string
}

func (*deleteUser) CommandKind() txn.Kind { return txn.KindDeleteUser }
func (x *deleteUser) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.ID, txn.MaxNameSize)
}

func (x *deleteUser) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		var u access.User
		if found, err := m.Get(access.UserKey(x.ID), u.Code); err != nil || !found {
			return txn.Refuse(txn.ErrUserNotFound), err
		}
		if u.ID == access.RootUser && u.HasTail() {
			// root's row has optional settings, such as a revocation of its sessions, and deleting the row would
			// undo them
			return txn.Refuse(txn.ErrUserInUse), nil
		}
		used, err := m.userInUse(x.ID)
		if err != nil || used {
			return txn.Refuse(txn.ErrUserInUse), err
		}
		if x.ID != access.RootUser { // root continues to exist, so it keeps its quota and grants
			err = errors.Join(m.DeleteUserQuota(x.ID), m.RevokeTargets(x.ID), m.RevokeKMSKeys(x.ID))
		}
		return txn.Result{}, errors.Join(err, m.Delete(access.UserKey(x.ID)))
	})
}

// userInUse reports whether the user owns an access key or a bucket. It scans all of them, because users are
// deleted too rarely to justify an index.
func (m *Machine) userInUse(id string) (used bool, err error) {
	err = errors.Join(
		txn.Each(m.Batch, txn.RowAccess, (*access.AccessKey).Code, func(k access.AccessKey) { used = used || k.User == id }),
		txn.Each(m.Batch, txn.RowBucket, (*objects.Bucket).Code, func(b objects.Bucket) { used = used || b.Owner == id }),
	)
	return used, err
}

// DeleteUser deletes a user. It returns ErrUserInUse if the user still has access keys or buckets.
func (r *Catalog) DeleteUser(ctx context.Context, id string) error {
	return r.db.Do(ctx, &deleteUser{Request: layout.NewRequestID(), ID: id})
}
