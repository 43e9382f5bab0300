package transfer

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// RefillVersion is the command that replaces the data of a migrated version with a new copy from its source.
type RefillVersion struct {
	Request layout.RequestID
	Version StubRef
	Upload  layout.UploadID // of the data that is replaced
	Content objects.Content
}

func (*RefillVersion) CommandKind() txn.Kind { return txn.KindRefillVersion }
func (x *RefillVersion) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Version.Code(c)
	c.Fixed(x.Upload[:])
	x.Content.Code(c)
}

func (x *RefillVersion) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version10, x.Request, func() (txn.Result, error) { return x.refill(m) })
}

func (x *RefillVersion) refill(m *objects.Machine) (txn.Result, error) {
	ref := x.Version
	b, r, err := m.AvailableBucket(ref.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	old, err := objects.FindVersion(m.Batch, ref.Bucket, ref.Key, ref.ID)
	seen := &objects.SourceVersion{Size: ref.Size, ETag: ref.ETag, Modified: ref.Modified}
	if old == nil || old.Stub != objects.NoStub || old.Appendable || old.ID != x.Upload || !isSameVersion(&old.Object, seen) {
		return txn.Refuse(txn.ErrObjectChanged), err
	}
	return replaceContent(b, old, &x.Content)
}

// replaceContent replaces the data of a damaged version. The version itself is not deleted, so object lock does not
// prevent this.
func replaceContent(b *objects.BucketState, old *objects.VersionRow, content *objects.Content) (txn.Result, error) {
	v := *old
	if r, err := b.M.CheckContent(content, &v.Object); access.Refused(r, err) {
		return r, err
	}
	if v.Size != old.Size {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	v.Checksum, v.Damaged = old.Checksum, false
	return txn.Result{}, errors.Join(b.AdoptContent(content), b.Release(old), b.Remove(old, false), b.Insert(&v), b.Save())
}

// RefillVersion gives o new data, which the caller has verified, and keeps all its metadata. It returns
// ErrObjectChanged if the bucket no longer has o. It needs cluster version 10.
func (r *Catalog) RefillVersion(ctx context.Context, o objects.Object, content objects.Content) error {
	x := &RefillVersion{layout.NewRequestID(), refOfStub(&o), o.ID, content}
	return objects.ProposeAdoption(ctx, r.db, x, x.Request, &x.Content)
}
