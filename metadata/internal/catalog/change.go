package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// VersionChange changes a version in place: it keeps its ID and its time. Nil fields keep their values.
type VersionChange struct {
	Seen Object // the version as it was read and authorized
	ByID bool   // if false, Seen must also still be the current version

	Tags       *Tags
	PublicRead *bool
	Retention  *Retention // an empty one removes the retention
	Hold       LegalHold  // 0 keeps it
	Bypass     bool       // governance retention may be shortened, removed or made compliance
}

type changeVersion struct {
	Request layout.RequestID
	From    seenObject
	ID      VersionID // "": the current version

	Tags       *Tags
	PublicRead *bool
	Retention  *Retention
	Hold       LegalHold
	Bypass     bool
}

func (*changeVersion) kind() commandKind { return kindChangeVersion }
func (x *changeVersion) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.From.code(c)
	x.ID.code(c)
	codePointer(c, &x.Tags, func(t *Tags, c *codec.Coder) { codeTexts(c, (*map[string]string)(t), maxTags, maxTagBytes) })
	codePointer(c, &x.PublicRead, func(b *bool, c *codec.Coder) { c.Bool(b) })
	codePointer(c, &x.Retention, (*Retention).code)
	codec.Uint(c, &x.Hold, HoldOff)
	c.Bool(&x.Bypass)
}

func (x *changeVersion) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) { return x.change(m) })
}

func (x *changeVersion) change(m *Machine) (Result, error) {
	b, r, err := m.writableBucket(x.From.Bucket)
	if refused(r, err) {
		return r, err
	}
	if (x.Retention != nil || x.Hold != 0) && !b.ObjectLock {
		return refuse(ErrLockNotEnabled), nil
	}
	v, err := m.seen(x.From, x.ID)
	if err != nil || v == nil {
		return refuse(ErrObjectChanged), err
	}
	if v.Stub == StubListed { // its description would undo the change
		return refuse(ErrStub), nil
	}
	before := v.Optional
	if x.Retention != nil {
		if r, err := b.changeRetention(&v.Lock, *x.Retention, x.Bypass); refused(r, err) {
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
	return Result{}, errors.Join(b.traceLock(v, before.Lock), b.rewrite(v, &before))
}

// ChangeVersion changes the tags, ACL, retention or legal hold of a version, all or nothing. It
// returns ErrObjectChanged if the version is gone or no longer equals Seen. A delete marker cannot
// be changed.
func (r *Catalog) ChangeVersion(ctx context.Context, c VersionChange) error {
	from, err := asSeen(c.Seen)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if c.Seen.DeleteMarker {
		return fmt.Errorf("%w: a delete marker cannot be changed", ErrInvalid)
	}
	x := &changeVersion{
		Request: layout.NewRequestID(), From: from,
		Tags: c.Tags, PublicRead: c.PublicRead, Retention: c.Retention, Hold: c.Hold, Bypass: c.Bypass,
	}
	if c.ByID {
		x.ID = c.Seen.Version()
	}
	return r.do(ctx, x)
}
