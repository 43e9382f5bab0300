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

// A row is a key-value pair in the registry's Pebble database. A node proposes a command again if the outcome is
// unknown, so the log may contain duplicates of a command. Most commands carry a request ID. The state machine
// stores the command's result under that ID, and returns the stored result for a duplicate. The CommitPart command
// instead recognizes a duplicate by its attempt ID. An attempt is one try to upload a part, and has a unique ID.

// ETag is the MD5 of a payload.
type ETag [16]byte

// Part is a part record: it describes the data of one PUT or one part of a multipart upload. The data is erasure
// coded into chunks. Layout says which slots of a placement group hold the chunks, and which attempt wrote them.
type Part struct {
	Number   layout.PartNumber
	Size     int64
	ETag     ETag
	Modified time.Time // the wall clock of the node that received the part; informational only
	Layout   layout.Layout
	Salt     Salt // zero unless the part is encrypted
	// Checksum is the checksum of the data, if the client supplied one. Below cluster version 2, it is silently
	// cleared before the command is proposed.
	Checksum Checksum
}

// Salt makes the encryption key of a part different from the key of every other part.
type Salt [32]byte

// Sealed reports whether the part is encrypted. Encryption adds bytes, so the stored size then differs from the
// size of the data.
func (p *Part) Sealed() bool { return p.Layout.Size != p.Size }

// Code encodes or decodes a part. The part must come last in its row or command, because a missing checksum is
// encoded as no bytes.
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

// codeBare encodes or decodes all fields except the checksum.
func (p *Part) codeBare(c *codec.Coder) {
	p.CodeHead(c)
	CodeLayout(c, &p.Layout)
	if p.Sealed() {
		c.Fixed(p.Salt[:])
	}
}

// CodeHead encodes or decodes the fields that precede the layout. In an encoded part, they are directly followed
// by the layout's attempt ID.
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

// PartCount counts the parts of an open upload, and is stored in a txn.RowCount. If the upload is Tracked, the row
// is created together with the upload. For other uploads it is created with the first part.
type PartCount struct {
	Parts int

	// Counted is true if Bytes, the total size of the parts, is included in the bucket's usage. It stays false for
	// an upload that received a part before cluster version 7. The size of such an upload is added to the usage
	// only when the upload is completed.
	Counted bool
	Bytes   int64

	// Tracked is true if the upload also counts toward the bucket's number of open uploads and of their parts
	// (Usage.Uploads and Usage.UploadParts). It implies Counted. It is set for uploads that are opened at cluster
	// version 8 or later, except for hidden uploads whose destination is not a replica.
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

// CommitPart is the command that adds a part to an open upload. It identifies the bucket and key by a digest, so
// that this most frequent command stays small however long the key is.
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

// keyDigest is a hash of a bucket name and an object key.
type keyDigest [16]byte

func DigestKey(bucket, key string) keyDigest {
	b := make([]byte, 0, len(bucket)+1+len(key))
	b = append(b, bucket...) // no bucket name contains a zero byte, so the separator that follows is unambiguous
	b = append(b, 0)
	b = append(b, key...)
	sum := sha256.Sum256(b)
	return keyDigest(sum[:16])
}

func (x *CommitPart) Apply(m *Machine) (txn.Result, error) { return x.commit(m, nil) }

// commit records the part. If only is not nil, it must be the attempt of the part that is replaced.
func (x *CommitPart) commit(m *Machine, only *layout.AttemptID) (txn.Result, error) {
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
	// If this attempt was committed earlier and another attempt has since replaced the part, this command is a
	// delayed duplicate. Report success, but keep the newer part.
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
	if only != nil && (!replaces || old.Layout.Attempt != *only) {
		return m.RefuseAttempt(x.Part.Layout.Attempt, txn.Refuse(txn.ErrPartChanged))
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
	return txn.Result{}, errors.Join(err, m.PutNewPart(x.Upload, &x.Part))
}

// countPart updates the upload's PartCount and the bucket's usage for a new or replaced part. bytes is the net
// change in size. It returns a refusal if that would exceed a quota.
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

// RefuseAttempt stores r, the error result for an attempt, and returns r. From then on, every duplicate of the
// command gets the same error, so the node that uploaded the part may delete its chunks. Without the stored error,
// a delayed duplicate could still succeed, for example after a quota was raised. Nothing is stored below cluster
// version 4.
func (m *Machine) RefuseAttempt(id layout.AttemptID, r txn.Result) (txn.Result, error) {
	if m.Meta.Version() < txn.Version4 {
		return r, nil
	}
	return r, m.PutFor(txn.AttemptLifetime, txn.AttemptRefusalKey(id), r.Encode)
}

// EarlierRefusal returns the result that RefuseAttempt has stored for an attempt. If there is none, it returns the
// zero Result, which means success.
func (m *Machine) EarlierRefusal(id layout.AttemptID) (r txn.Result, err error) {
	if m.Meta.Version() >= txn.Version4 {
		_, err = m.Get(txn.AttemptRefusalKey(id), r.Encode)
	}
	return r, err
}

// PartIsValid checks the invariants of a part record, whichever command writes it.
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
		// The group no longer accepts parts. Report the part as valid anyway, so that the caller's later call of
		// ForgetMoved fails and the part is refused with the more specific error ErrSlotsMoved.
		return p.Layout.Validate() == nil
	}
	return g.Check(p.Layout) == nil
}

// SizesAgree reports whether the stored size equals the size of the data, or the size that the data has when
// encrypted.
func (p *Part) SizesAgree() bool {
	return p.Layout.Size == p.Size || p.Layout.Size == layout.SealedSize(p.Size)
}

// CommitPart adds p to an open upload, and replaces any earlier part with the same number. The attempt ID in
// p.Layout identifies duplicates of the command.
func (r *Catalog) CommitPart(ctx context.Context, ref UploadRef, p Part) error {
	if !r.db.Replica.Knows(txn.Version2) {
		p.Checksum = Checksum{}
	}
	return r.proposePart(ctx, &CommitPart{Upload: ref.ID, Key: DigestKey(ref.Bucket, ref.Key), Part: p}, ref, p)
}

// proposePart proposes a command that records p in an open upload. Its error has the outcome.
func (r *Catalog) proposePart(ctx context.Context, cmd txn.Command, ref UploadRef, p Part) error {
	err := r.db.Do(ctx, cmd)
	attempt := p.Layout.Attempt
	proposed := ProposedPart{PartRef: PartRef{ref.ID, p.Number, attempt}, ResultKey: txn.AttemptRefusalKey(attempt), NeedsUpload: true}
	return proposed.WithOutcome(ctx, r.db, err)
}

// PartPage is one page of the parts of an upload, by number.
type PartPage struct {
	Parts []Part
	Total int // the number of parts in the whole upload
}

// Parts lists up to limit parts of an open upload, with part numbers greater than `after`. Pass -1 to start at the
// first part.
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

// PartRows is like Parts, but also works for an upload that has ended. It reads this node's copy, which may lag.
func (r *Catalog) PartRows(id layout.UploadID, after, limit int) (parts []Part, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		parts, err = AppendParts(nil, rows, id, after+1, nil, false, limit)
		return err
	})
	return parts, err
}

// LocalUploadSize returns the size of the parts of an open upload, or 0 if it has ended. It reads this node's copy,
// which may lag.
func (r *Catalog) LocalUploadSize(id layout.UploadID) (int64, error) {
	var count PartCount
	err := r.db.ReadLocal(func(rows pebble.Reader) error {
		if found, err := txn.GetRow(rows, CountKey(id), count.Code); err != nil || !found || count.Counted {
			return err
		}
		parts, err := AppendParts(nil, rows, id, 0, nil, false, count.Parts)
		for i := range parts {
			count.Bytes += parts[i].Size
		}
		return err
	})
	return count.Bytes, err
}

// Displaced identifies a chunk of a new part whose slot was reassigned to another drive during the upload, so that
// the drive which holds the slot now lacks the chunk. After a reassignment, the new drive scans the part records
// once to find the chunks that it must store. That scan can miss a part that is committed later, so the drive must
// be told separately to rebuild this chunk.
type Displaced struct {
	PartRef
	Index  uint8
	Holder layout.DriveID // the drive that holds the slot now
}

// PutNewPart writes the record of a newly uploaded part, and notes its displaced chunks and its shortfalls.
func (m *Machine) PutNewPart(id layout.UploadID, p *Part) error {
	l := p.Layout
	for i, slot := range l.Slots {
		if g := m.GroupOf(l); topology.MovedSince(g, slot, l.Attempt) {
			m.Displaced = append(m.Displaced, Displaced{PartRef{id, p.Number, l.Attempt}, uint8(i), g.Slots[slot]})
		}
	}
	m.noteShortfalls(id, p)
	return m.Put(PartKey(id, p.Number), p.Code)
}

// PartRef identifies a part, and the attempt that uploaded it.
type PartRef struct {
	Upload  layout.UploadID
	Number  layout.PartNumber
	Attempt layout.AttemptID
}
