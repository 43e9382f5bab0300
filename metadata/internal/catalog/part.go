package catalog

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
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

// code codes a part at the end of what is read as a whole. Without a checksum there is
// no byte of it.
func (p *Part) code(c *codec.Coder) {
	p.codeBare(c)
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && p.Checksum.Algorithm == 0 {
		return
	}
	needs(c, Version2)
	if p.Checksum.code(c); len(p.Checksum.Sum) == 0 {
		c.Fail("checksum without a value")
	}
}

// codeBare codes all but the checksum.
func (p *Part) codeBare(c *codec.Coder) {
	p.codeHead(c)
	codeLayout(c, &p.Layout)
	if p.Sealed() {
		c.Fixed(p.Salt[:])
	}
}

// codeHead codes what comes before the layout, which begins with the attempt.
func (p *Part) codeHead(c *codec.Coder) {
	codec.Uint(c, &p.Number, layout.MaxPartNumber)
	c.Size(&p.Size)
	c.Fixed(p.ETag[:])
	c.Time(&p.Modified)
}

func codeLayout(c *codec.Coder, l *layout.Layout) {
	c.Fixed(l.Attempt[:])
	codeScheme(c, &l.Scheme)
	c.Size(&l.Size)
	c.Uint32((*uint32)(&l.Group))
	c.Bytes(&l.Slots, maxSlots)
	c.Uint32(&l.Durable)
}

func partsPrefix(id layout.UploadID) []byte { return rowKey(rowPart, id[:]) }
func partKey(id layout.UploadID, n layout.PartNumber) []byte {
	return binary.BigEndian.AppendUint16(partsPrefix(id), uint16(n))
}

func countKey(id layout.UploadID) []byte    { return rowKey(rowCount, id[:]) }
func attemptKey(id layout.AttemptID) []byte { return rowKey(rowAttempt, id[:]) }

// partCount is the value of a rowCount. It exists from the first part of an open upload, or from
// the start of one that is Tracked.
type partCount struct {
	Parts int

	// Counted says that the parts are in the usage of the bucket, with Bytes in all. An upload that
	// got a part before Version7 is never counted: its object is charged when it is completed.
	Counted bool
	Bytes   int64

	// Tracked says that the upload and the number of its parts are in that usage too. It implies
	// Counted, and is set when an upload is opened at Version8.
	Tracked bool
}

// usage returns what the upload adds to the usage of its bucket.
func (n *partCount) usage() Usage {
	if !n.Tracked {
		return Usage{UploadBytes: n.Bytes}
	}
	return Usage{UploadBytes: n.Bytes, Uploads: 1, UploadParts: int64(n.Parts)}
}

func (n *partCount) code(c *codec.Coder) {
	codec.Uint(c, &n.Parts, maxParts)
	if c.Decoding {
		n.Counted = len(c.Buf) > 0
	}
	if n.Counted {
		c.Size(&n.Bytes)
		codeEnd(c, &n.Tracked, codeFlag8)
	}
}

func (m *Machine) uploadCount(id layout.UploadID) (n partCount, err error) {
	_, err = m.get(countKey(id), n.code)
	return n, err
}

// commitPart names bucket and key by digest, so that the most frequent command
// stays small however long the key is.
type commitPart struct {
	Upload layout.UploadID
	Key    keyDigest
	Part   Part
}

func (*commitPart) kind() commandKind { return kindCommitPart }
func (x *commitPart) code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	c.Fixed(x.Key[:])
	x.Part.code(c)
}

// keyDigest stands for a bucket and a key.
type keyDigest [16]byte

func digestKey(bucket, key string) keyDigest {
	b := make([]byte, 0, len(bucket)+1+len(key))
	b = append(b, bucket...) // no bucket name contains a zero byte
	b = append(b, 0)
	b = append(b, key...)
	sum := sha256.Sum256(b)
	return keyDigest(sum[:16])
}

func (x *commitPart) apply(m *Machine) (Result, error) {
	if !m.partIsValid(&x.Part) {
		return refuse(ErrInvalid), nil
	}
	key := partKey(x.Upload, x.Part.Number)
	var old Part
	replaces, err := m.get(key, old.code)
	if err != nil {
		return Result{}, err
	}
	if replaces && old.Layout.Attempt == x.Part.Layout.Attempt {
		return Result{}, nil
	}
	// Committed before and superseded since: done, and not to be reinstated.
	if superseded, err := m.has(attemptKey(x.Part.Layout.Attempt)); superseded || err != nil {
		return Result{}, err
	}
	var u uploadRow
	if open, err := m.get(uploadKey(x.Upload), u.code); err != nil || !open || digestKey(u.Bucket, u.Key) != x.Key {
		return refuse(ErrUploadNotFound), err
	}
	if !m.attemptMayCommit(x.Part.Layout.Attempt) {
		return refuse(ErrAttemptFenced), nil
	}
	if r, err := m.earlierRefusal(x.Part.Layout.Attempt); refused(r, err) {
		return r, err
	}
	if !m.forgetMoved(&x.Part.Layout) {
		return m.refuseAttempt(x.Part.Layout.Attempt, refuse(ErrSlotsMoved))
	}
	if r, err := m.countPart(u.UploadRef, x.Part.Size-old.Size, replaces); err != nil {
		return r, err
	} else if r.Code != codeOK {
		return m.refuseAttempt(x.Part.Layout.Attempt, r)
	}
	if replaces {
		err = m.discardPart(x.Upload, old)
	}
	return Result{}, errors.Join(err, m.putNewPart(x.Upload, &x.Part))
}

// countPart counts a new or replaced part that adds so many bytes, unless a quota refuses them.
func (m *Machine) countPart(ref UploadRef, bytes int64, replaces bool) (Result, error) {
	count, err := m.uploadCount(ref.ID)
	if err != nil {
		return Result{}, err
	}
	before := count.usage()
	if count.Parts == 0 && !count.Tracked {
		count.Counted = m.meta.version() >= Version7 && !ref.hidden()
	}
	if !replaces {
		count.Parts++
	}
	if !count.Counted {
		return Result{}, m.put(countKey(ref.ID), count.code)
	}
	b, r, err := m.openBucket(ref.chargedBucket())
	if refused(r, err) {
		return r, err
	}
	count.Bytes += bytes
	delta := count.usage().minus(before)
	if r, err := m.admit(usageChange{b, delta}); refused(r, err) {
		return r, err
	}
	b.use(delta)
	return Result{}, errors.Join(b.save(), m.put(countKey(ref.ID), count.code))
}

// refuseAttempt makes the refusal of an attempt permanent, so that its caller may delete the chunks.
// Otherwise a delayed copy of the command could succeed once a quota has room, or once an old group
// is current again.
func (m *Machine) refuseAttempt(id layout.AttemptID, r Result) (Result, error) {
	if m.meta.version() < Version4 {
		return r, nil
	}
	return r, m.putFor(AttemptLifetime, attemptRefusalKey(id), r.Encode)
}

// earlierRefusal returns what refuseAttempt has stored, or success.
func (m *Machine) earlierRefusal(id layout.AttemptID) (r Result, err error) {
	if m.meta.version() >= Version4 {
		_, err = m.get(attemptRefusalKey(id), r.Encode)
	}
	return r, err
}

// partIsValid checks what must hold for every part record, whoever proposes it.
func (m *Machine) partIsValid(p *Part) bool {
	if p.Size > MaxPartSize || !p.sizesAgree() {
		return false
	}
	if len(p.Layout.Slots) == 0 {
		return p.Layout.Validate() == nil // an empty part has no chunks
	}
	if int64(p.Layout.Group) >= int64(len(m.groups)) {
		return false
	}
	g := m.groupOf(p.Layout)
	if g.Ended && m.meta.version() >= Version4 {
		return p.Layout.Validate() == nil // it comes too late, which is for forgetMoved to say
	}
	return g.Check(p.Layout) == nil
}

// sizesAgree reports whether the chunks hold what a payload of that size becomes.
func (p *Part) sizesAgree() bool {
	return p.Layout.Size == p.Size || p.Layout.Size == layout.SealedSize(p.Size)
}

// CommitPart makes p exist as part p.Number of the upload. It replaces an earlier part of
// that number; the attempt in p.Layout names the command.
func (r *Catalog) CommitPart(ctx context.Context, ref UploadRef, p Part) error {
	if !r.replica.Knows(Version2) {
		p.Checksum = Checksum{}
	}
	return r.do(ctx, &commitPart{Upload: ref.ID, Key: digestKey(ref.Bucket, ref.Key), Part: p})
}

// PartPage is one page of the parts of an upload, by number.
type PartPage struct {
	Parts []Part
	Total int // parts of the upload, not of the page
}

// Parts lists the parts of an open upload with numbers above after (-1: from the lowest).
func (r *Catalog) Parts(ctx context.Context, ref UploadRef, after, limit int) (PartPage, error) {
	return query(ctx, r, func(rows pebble.Reader) (PartPage, error) {
		return listParts(rows, ref, after, limit)
	})
}

func listParts(rows pebble.Reader, ref UploadRef, after, limit int) (page PartPage, err error) {
	if _, err := findUpload(rows, ref); err != nil {
		return page, err
	}
	var count partCount
	if _, err := getRow(rows, countKey(ref.ID), count.code); err != nil {
		return page, err
	}
	page.Total = count.Parts
	page.Parts, err = appendParts(make([]Part, 0, max(0, min(limit, page.Total))), rows, ref.ID, after+1, nil, false, limit)
	return page, err
}

// PartRows lists up to limit part rows of an upload in this node's copy, with
// numbers above after (-1: from the lowest), whatever has become of the upload.
func (r *Catalog) PartRows(id layout.UploadID, after, limit int) (parts []Part, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		parts, err = appendParts(nil, rows, id, after+1, nil, false, limit)
		return err
	})
	return parts, err
}
