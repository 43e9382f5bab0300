package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// VersionChange is a request to change the tags, ACL or lock of an object version. The version keeps its ID and
// modification time. A nil field leaves that property unchanged.
type VersionChange struct {
	Seen Object // the version as the caller read it; the change is refused if the version differs now
	ByID bool   // whether the client named a version ID; if false, Seen must also still be the current version

	Tags       *Tags
	PublicRead *bool
	Retention  *txn.Retention // an empty Retention removes the retention
	Hold       LegalHold      // 0 leaves the legal hold unchanged
	Bypass     bool           // allows shortening or removing an Object Lock retention in governance mode, or changing its mode
}

// ChangeVersion is the command for a VersionChange.
type ChangeVersion struct {
	Request layout.RequestID
	From    SeenObject
	ID      VersionID // "" selects the current version

	Tags       *Tags
	PublicRead *bool
	Retention  *txn.Retention
	Hold       LegalHold
	Bypass     bool
}

func (*ChangeVersion) CommandKind() txn.Kind { return txn.KindChangeVersion }
func (x *ChangeVersion) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.From.Code(c)
	x.ID.Code(c)
	txn.CodePointer(c, &x.Tags, func(t *Tags, c *codec.Coder) { txn.CodeTexts(c, (*map[string]string)(t), txn.MaxTags, txn.MaxTagBytes) })
	txn.CodePointer(c, &x.PublicRead, func(b *bool, c *codec.Coder) { c.Bool(b) })
	txn.CodePointer(c, &x.Retention, (*txn.Retention).Code)
	codec.Uint(c, &x.Hold, HoldOff)
	c.Bool(&x.Bypass)
}

func (x *ChangeVersion) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) { return x.change(m) })
}

func (x *ChangeVersion) change(m *Machine) (txn.Result, error) {
	b, r, err := m.writableBucket(x.From.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if (x.Retention != nil || x.Hold != 0) && !b.ObjectLock {
		return txn.Refuse(txn.ErrLockNotEnabled), nil
	}
	v, err := m.seen(x.From, x.ID)
	if err != nil || v == nil {
		return txn.Refuse(txn.ErrObjectChanged), err
	}
	// A migration has not fetched a StubListed version's tags and lock yet, and would overwrite this change when
	// it does.
	if v.Stub == StubListed {
		return txn.Refuse(txn.ErrStub), nil
	}
	before := v.Optional
	if x.Retention != nil {
		if r, err := b.changeRetention(&v.Lock, *x.Retention, x.Bypass); access.Refused(r, err) {
			return r, err
		}
	}
	if x.Tags != nil {
		v.Tags = *x.Tags
	}
	if x.PublicRead != nil {
		v.PublicRead = *x.PublicRead
	}
	v.Lock.Hold = cmp.Or(x.Hold, v.Lock.Hold)
	return txn.Result{}, errors.Join(b.traceLock(v, before.Lock), b.Rewrite(v, &before))
}

// ChangeVersion atomically changes the tags, ACL, retention or legal hold of a version. It returns
// ErrObjectChanged if the version no longer exists or no longer equals c.Seen. A delete marker cannot be changed.
func (r *Catalog) ChangeVersion(ctx context.Context, c VersionChange) error {
	from, err := AsSeen(c.Seen)
	if err != nil {
		return fmt.Errorf("%w: %w", txn.ErrInvalid, err)
	}
	if c.Seen.DeleteMarker {
		return fmt.Errorf("%w: a delete marker cannot be changed", txn.ErrInvalid)
	}
	x := &ChangeVersion{
		Request: layout.NewRequestID(), From: from,
		Tags: c.Tags, PublicRead: c.PublicRead, Retention: c.Retention, Hold: c.Hold, Bypass: c.Bypass,
	}
	if c.ByID {
		x.ID = c.Seen.Version()
	}
	return r.db.Do(ctx, x)
}
