package objects

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ETag is the MD5 of a payload.
type ETag [16]byte

// Part is a part record: a committed attempt.
type Part struct {
	Number   layout.PartNumber
	Size     int64
	ETag     ETag
	Modified time.Time // wall clock of the coordinator at commit; decides nothing
	Layout   layout.Layout
	Salt     Salt // of a sealed part, else zero
	// Checksum is that of the payload, if its client gave one. Until the cluster has
	// Version2 it is left out.
	Checksum Checksum
}

// Salt makes the key of a sealed part different from that of any other.
type Salt [32]byte

// Sealed reports whether the chunks hold a sealed form of the payload. It is
// longer than the payload.
func (p *Part) Sealed() bool { return p.Layout.Size != p.Size }

// Code codes a part at the end of what is read as a whole. Without a checksum there is
// no byte of it.
func (p *Part) Code(c *codec.Coder) {
	p.codeBare(c)
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && p.Checksum.Algorithm == 0 {
		return
	}
	txn.Needs(c, txn.Version2)
	if p.Checksum.Code(c); len(p.Checksum.Sum) == 0 {
		c.Fail("checksum without a value")
	}
}

// codeBare codes all but the checksum.
func (p *Part) codeBare(c *codec.Coder) {
	p.CodeHead(c)
	CodeLayout(c, &p.Layout)
	if p.Sealed() {
		c.Fixed(p.Salt[:])
	}
}

// CodeHead codes what comes before the layout, which begins with the attempt.
func (p *Part) CodeHead(c *codec.Coder) {
	codec.Uint(c, &p.Number, layout.MaxPartNumber)
	c.Size(&p.Size)
	c.Fixed(p.ETag[:])
	c.Time(&p.Modified)
}

func CodeLayout(c *codec.Coder, l *layout.Layout) {
	c.Fixed(l.Attempt[:])
	txn.CodeScheme(c, &l.Scheme)
	c.Size(&l.Size)
	c.Uint32((*uint32)(&l.Group))
	c.Bytes(&l.Slots, txn.MaxSlots)
	c.Uint32(&l.Durable)
}

func PartsPrefix(id layout.UploadID) []byte { return txn.RowKey(txn.RowPart, id[:]) }
func PartKey(id layout.UploadID, n layout.PartNumber) []byte {
	return binary.BigEndian.AppendUint16(PartsPrefix(id), uint16(n))
}

func CountKey(id layout.UploadID) []byte    { return txn.RowKey(txn.RowCount, id[:]) }
func AttemptKey(id layout.AttemptID) []byte { return txn.RowKey(txn.RowAttempt, id[:]) }

// PartCount is the value of a RowCount. It exists from the first part of an open upload, or from
// the start of one that is Tracked.
type PartCount struct {
	Parts int

	// Counted says that the parts are in the usage of the bucket, with Bytes in all. An upload that
	// got a part before Version7 is never counted: its object is charged when it is completed.
	Counted bool
	Bytes   int64

	// Tracked says that the upload and the number of its parts are in that usage too. It implies
	// Counted, and is set when an upload is opened at Version8.
	Tracked bool
}

// Usage returns what the upload adds to the usage of its bucket.
func (n *PartCount) Usage() Usage {
	if !n.Tracked {
		return Usage{UploadBytes: n.Bytes}
	}
	return Usage{UploadBytes: n.Bytes, Uploads: 1, UploadParts: int64(n.Parts)}
}

func (n *PartCount) Code(c *codec.Coder) {
	codec.Uint(c, &n.Parts, txn.MaxParts)
	if c.Decoding {
		n.Counted = len(c.Buf) > 0
	}
	if n.Counted {
		c.Size(&n.Bytes)
		txn.CodeEnd(c, &n.Tracked, txn.CodeFlag8)
	}
}

func (m *Machine) UploadCount(id layout.UploadID) (n PartCount, err error) {
	_, err = m.Get(CountKey(id), n.Code)
	return n, err
}

// CommitPart names bucket and key by digest, so that the most frequent command
// stays small however long the key is.
type CommitPart struct {
	Upload layout.UploadID
	Key    keyDigest
	Part   Part
}

func (*CommitPart) CommandKind() txn.Kind { return txn.KindCommitPart }
func (x *CommitPart) Code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	c.Fixed(x.Key[:])
	x.Part.Code(c)
}

// keyDigest stands for a bucket and a key.
type keyDigest [16]byte

func DigestKey(bucket, key string) keyDigest {
	b := make([]byte, 0, len(bucket)+1+len(key))
	b = append(b, bucket...) // no bucket name contains a zero byte
	b = append(b, 0)
	b = append(b, key...)
	sum := sha256.Sum256(b)
	return keyDigest(sum[:16])
}

func (x *CommitPart) Apply(m *Machine) (txn.Result, error) {
	if !m.PartIsValid(&x.Part) {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	key := PartKey(x.Upload, x.Part.Number)
	var old Part
	replaces, err := m.Get(key, old.Code)
	if err != nil {
		return txn.Result{}, err
	}
	if replaces && old.Layout.Attempt == x.Part.Layout.Attempt {
		return txn.Result{}, nil
	}
	// Committed before and superseded since: done, and not to be reinstated.
	if superseded, err := m.Has(AttemptKey(x.Part.Layout.Attempt)); superseded || err != nil {
		return txn.Result{}, err
	}
	var u UploadRow
	if open, err := m.Get(UploadKey(x.Upload), u.Code); err != nil || !open || DigestKey(u.Bucket, u.Key) != x.Key {
		return txn.Refuse(txn.ErrUploadNotFound), err
	}
	if !m.AttemptMayCommit(x.Part.Layout.Attempt) {
		return txn.Refuse(txn.ErrAttemptFenced), nil
	}
	if r, err := m.EarlierRefusal(x.Part.Layout.Attempt); access.Refused(r, err) {
		return r, err
	}
	if !m.ForgetMoved(&x.Part.Layout) {
		return m.RefuseAttempt(x.Part.Layout.Attempt, txn.Refuse(txn.ErrSlotsMoved))
	}
	if r, err := m.countPart(u.UploadRef, x.Part.Size-old.Size, replaces); err != nil {
		return r, err
	} else if r.Code != txn.CodeOK {
		return m.RefuseAttempt(x.Part.Layout.Attempt, r)
	}
	if replaces {
		err = m.DiscardPart(x.Upload, old)
	}
	return txn.Result{}, errors.Join(err, m.putNewPart(x.Upload, &x.Part))
}

// countPart counts a new or replaced part that adds so many bytes, unless a quota refuses them.
func (m *Machine) countPart(ref UploadRef, bytes int64, replaces bool) (txn.Result, error) {
	count, err := m.UploadCount(ref.ID)
	if err != nil {
		return txn.Result{}, err
	}
	before := count.Usage()
	if count.Parts == 0 && !count.Tracked {
		count.Counted = m.Meta.Version() >= txn.Version7 && !ref.Hidden()
	}
	if !replaces {
		count.Parts++
	}
	if !count.Counted {
		return txn.Result{}, m.Put(CountKey(ref.ID), count.Code)
	}
	b, r, err := m.OpenBucket(ref.ChargedBucket())
	if access.Refused(r, err) {
		return r, err
	}
	count.Bytes += bytes
	delta := count.Usage().Minus(before)
	if r, err := m.Admit(UsageChange{b, delta}); access.Refused(r, err) {
		return r, err
	}
	b.use(delta)
	return txn.Result{}, errors.Join(b.Save(), m.Put(CountKey(ref.ID), count.Code))
}

// RefuseAttempt makes the refusal of an attempt permanent, so that its caller may delete the chunks.
// Otherwise a delayed copy of the command could succeed once a quota has room, or once an old group
// is current again.
func (m *Machine) RefuseAttempt(id layout.AttemptID, r txn.Result) (txn.Result, error) {
	if m.Meta.Version() < txn.Version4 {
		return r, nil
	}
	return r, m.PutFor(txn.AttemptLifetime, txn.AttemptRefusalKey(id), r.Encode)
}

// EarlierRefusal returns what RefuseAttempt has stored, or success.
func (m *Machine) EarlierRefusal(id layout.AttemptID) (r txn.Result, err error) {
	if m.Meta.Version() >= txn.Version4 {
		_, err = m.Get(txn.AttemptRefusalKey(id), r.Encode)
	}
	return r, err
}

// PartIsValid checks what must hold for every part record, whoever proposes it.
func (m *Machine) PartIsValid(p *Part) bool {
	if p.Size > txn.MaxPartSize || !p.SizesAgree() {
		return false
	}
	if len(p.Layout.Slots) == 0 {
		return p.Layout.Validate() == nil // an empty part has no chunks
	}
	if int64(p.Layout.Group) >= int64(len(m.Groups)) {
		return false
	}
	g := m.GroupOf(p.Layout)
	if g.Ended && m.Meta.Version() >= txn.Version4 {
		return p.Layout.Validate() == nil // it comes too late, which is for ForgetMoved to say
	}
	return g.Check(p.Layout) == nil
}

// SizesAgree reports whether the chunks hold what a payload of that size becomes.
func (p *Part) SizesAgree() bool {
	return p.Layout.Size == p.Size || p.Layout.Size == layout.SealedSize(p.Size)
}

// CommitPart makes p exist as part p.Number of the upload. It replaces an earlier part of
// that number; the attempt in p.Layout names the command.
func (r *Catalog) CommitPart(ctx context.Context, ref UploadRef, p Part) error {
	if !r.db.Replica.Knows(txn.Version2) {
		p.Checksum = Checksum{}
	}
	return r.db.Do(ctx, &CommitPart{Upload: ref.ID, Key: DigestKey(ref.Bucket, ref.Key), Part: p})
}

// PartPage is one page of the parts of an upload, by number.
type PartPage struct {
	Parts []Part
	Total int // parts of the upload, not of the page
}

// Parts lists the parts of an open upload with numbers above after (-1: from the lowest).
func (r *Catalog) Parts(ctx context.Context, ref UploadRef, after, limit int) (PartPage, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (PartPage, error) {
		return ListParts(rows, ref, after, limit)
	})
}

func ListParts(rows pebble.Reader, ref UploadRef, after, limit int) (page PartPage, err error) {
	if _, err := findUpload(rows, ref); err != nil {
		return page, err
	}
	var count PartCount
	if _, err := txn.GetRow(rows, CountKey(ref.ID), count.Code); err != nil {
		return page, err
	}
	page.Total = count.Parts
	page.Parts, err = AppendParts(make([]Part, 0, max(0, min(limit, page.Total))), rows, ref.ID, after+1, nil, false, limit)
	return page, err
}

// PartRows lists up to limit part rows of an upload in this node's copy, with
// numbers above after (-1: from the lowest), whatever has become of the upload.
func (r *Catalog) PartRows(id layout.UploadID, after, limit int) (parts []Part, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
		parts, err = AppendParts(nil, rows, id, after+1, nil, false, limit)
		return err
	})
	return parts, err
}

// Displaced is a chunk that a new record lacks, in a slot that changed hands while the part was
// written. The pass that fills the slot may be past that record, or over.
type Displaced struct {
	PartRef
	Index  uint8
	Holder layout.StoreID // of the slot now
}

// putNewPart writes the record of a part that a client sent.
func (m *Machine) putNewPart(id layout.UploadID, p *Part) error {
	l := p.Layout
	for i, slot := range l.Slots {
		if g := m.GroupOf(l); topology.MovedSince(g, slot, l.Attempt) {
			m.Displaced = append(m.Displaced, Displaced{PartRef{id, p.Number, l.Attempt}, uint8(i), g.Slots[slot]})
		}
	}
	return m.Put(PartKey(id, p.Number), p.Code)
}

// PartRef names an attempt at a part.
type PartRef struct {
	Upload  layout.UploadID
	Number  layout.PartNumber
	Attempt layout.AttemptID
}
