package objects

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReplacePart is the command CommitPart on the condition that the upload's part is still that of the attempt Old.
type ReplacePart struct {
	Old    layout.AttemptID
	Commit CommitPart
}

func (*ReplacePart) CommandKind() txn.Kind { return txn.KindReplacePart }
func (x *ReplacePart) Code(c *codec.Coder) {
	c.Fixed(x.Old[:])
	x.Commit.Code(c)
}

func (x *ReplacePart) Apply(m *Machine) (txn.Result, error) { return x.Commit.commit(m, &x.Old) }

// ReplacePart is CommitPart for a part that was made from the attempt old. It returns ErrPartChanged if another attempt has
// replaced that one. It needs cluster version 12.
func (r *Catalog) ReplacePart(ctx context.Context, ref UploadRef, old layout.AttemptID, p Part) error {
	return r.proposePart(ctx, &ReplacePart{old, CommitPart{Upload: ref.ID, Key: DigestKey(ref.Bucket, ref.Key), Part: p}}, ref, p)
}
