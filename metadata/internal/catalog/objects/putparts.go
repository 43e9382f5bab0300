package objects

import (
	"context"
	"encoding/hex"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// SplitPutHeader is the name of an entry in Upload.Headers. It marks an upload that holds the body of one large
// PUT; see PutParts. Only the partd process that receives the body can finish such an upload. The upload can
// therefore be aborted once that process has exited.
const SplitPutHeader = "split-put"

// PutParts is a request to create or replace an object with a PUT whose body is too large for one part. The caller
// first stores the body in a hidden upload, which is a multipart upload that clients cannot see. The object then
// takes over the parts of that upload, and also its encryption key (DataKey).
type PutParts struct {
	UploadRef      // the object's bucket and key, and the ID of the hidden upload
	Parts     int  // how many parts that upload must have
	ETag      ETag // the MD5 of the whole body
	Modified  time.Time
	Headers   Headers
	Optional            // Optional.DataKey is ignored, because the object gets the upload's DataKey
	If        Condition // a condition on the object that is replaced; if it fails, the upload stays open
}

// PutPartsCommand is the command for a PutParts request.
type PutPartsCommand struct {
	Request layout.RequestID
	PutParts
}

func (*PutPartsCommand) CommandKind() txn.Kind { return txn.KindPutParts }
func (x *PutPartsCommand) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.UploadRef.Code(c)
	codec.Uint(c, &x.Parts, txn.MaxParts)
	c.Fixed(x.ETag[:])
	c.Time(&x.Modified)
	CodeHeaders(c, &x.Headers)
	x.If.codeEnd(c, &x.Optional)
}

func (x *PutPartsCommand) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return x.put(m) })
}

func (x *PutPartsCommand) put(m *Machine) (txn.Result, error) {
	if x.Key == "" || x.Parts == 0 {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	b, r, err := m.writableBucket(x.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if r, err := m.checkCondition(x.If, x.Bucket, x.Key); access.Refused(r, err) {
		return r, err
	}
	content := Content{ID: x.ID, Parts: x.Parts}
	o := Object{Bucket: x.Bucket, Key: x.Key, ETag: hex.EncodeToString(x.ETag[:]), Modified: x.Modified, Headers: x.Headers, Optional: x.Optional}
	if r, err := m.CheckContent(&content, &o); access.Refused(r, err) {
		return r, err
	}
	if r := b.acceptLock(&o.Lock); r.Code != txn.CodeOK {
		return r, nil
	}
	plan, r, err := b.planWrite(&o)
	if access.Refused(r, err) {
		return r, err
	}
	err = errors.Join(b.AdoptContent(&content), b.Push(plan, &o, x.Request, ChangePut), b.Save())
	return ObjectResult(&o, err)
}

// PutParts creates or replaces an object from a hidden upload, and ends that upload.
func (r *Catalog) PutParts(ctx context.Context, p PutParts) (Object, error) {
	return ProposeObject(ctx, r.db, &PutPartsCommand{Request: layout.NewRequestID(), PutParts: p})
}
