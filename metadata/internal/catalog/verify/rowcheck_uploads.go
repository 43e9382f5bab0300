package verify

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value.

// uploadsCheck is the state with which a rowCheck compares the part rows of each upload with the rows that
// reference them. Parts stay keyed by their upload ID even after the upload has become an object. They belong
// either to an open upload, to one or more object versions, or to an entry in the garbage queue, which lists data
// to be deleted. If an upload was completed with only some of its parts, the others are called unused, and have
// their own garbage entry. The relevant rows arrive in this order:
//
//   - RowRefCount: the reference count of an upload that several versions share
//   - RowRest: the key of the garbage entry for an upload's unused parts
//   - RowCount: the number and size of the parts of an open upload
//   - RowGarbage: a garbage entry
//   - RowListing: an open upload, listed by bucket and key
//   - RowObject, RowPart, RowUpload and RowVersion: current objects, parts, open uploads and noncurrent versions
//
// Most uploads belong to objects, and are too numerous to keep in memory. They are checked with the Ledger in the
// field `sums`, which adds up amounts by upload ID and detects totals that are not zero. For each version, the
// check adds a hash of the part count and size that the version states. For each upload, it computes the same hash
// from the part rows, and subtracts it as many times as the reference count says. If a total is not zero, the
// check makes a second pass over the rows to identify the upload.
//
// The registry's secondary index also lists the references to each upload. It is not used here, so damage to the
// index cannot hide a problem.
type uploadsCheck struct {
	sums      *Ledger
	discarded uploadSet // uploads whose parts are all in the garbage queue

	// tracked holds the uploads that are checked individually instead of through the Ledger. These are open
	// uploads, uploads with unused parts, and uploads without parts. In a second pass, they also include the
	// uploads that may have caused a nonzero total in the first pass.
	tracked map[layout.UploadID]*uploadCheck

	last  layout.UploadID   // the upload of the most recently read part row
	parts objects.Reference // number and size of that upload's parts so far
	refs  *cursor           // reads the RowRefCount rows again, side by side with the part rows
}

func newUploadsCheck() uploadsCheck {
	return uploadsCheck{sums: NewLedger(), tracked: map[layout.UploadID]*uploadCheck{}}
}

// uploadCheck holds what the check has found about one tracked upload.
type uploadCheck struct {
	listed  *objects.UploadRef // its RowListing, if any
	count   objects.PartCount  // its RowCount
	open    bool
	object  *objects.Object // one of the versions that reference the upload
	objects uint64          // how many versions reference the upload
	refs    uint64          // the stored reference count; 0 if there is no RowRefCount
	parts   int
	bytes   int64

	rest        []byte           // the key of the garbage entry for its unused parts
	unusedEntry *objects.Garbage // that garbage entry
	unused      int              // how many part rows that entry covers
}

// uploadSet is a set of upload IDs that takes 16 bytes for each ID. The IDs are spread by hash over many slices,
// so that growing the set never needs a large allocation.
type uploadSet struct {
	buckets [LedgerBuckets][]layout.UploadID
	sorted  [LedgerBuckets]bool
}

func compareUploads(a, b layout.UploadID) int { return bytes.Compare(a[:], b[:]) }

func (s *uploadSet) add(bucket int, id layout.UploadID) {
	s.buckets[bucket], s.sorted[bucket] = append(s.buckets[bucket], id), false
}

func (s *uploadSet) has(bucket int, id layout.UploadID) bool {
	if !s.sorted[bucket] {
		slices.SortFunc(s.buckets[bucket], compareUploads)
		s.sorted[bucket] = true
	}
	_, found := slices.BinarySearchFunc(s.buckets[bucket], id, compareUploads)
	return found
}

func (c *uploadsCheck) isDiscarded(id layout.UploadID) bool {
	return c.discarded.has(c.sums.bucketOf(id[:]), id)
}

// sum records in the Ledger n references to an upload that has the given part count and size. A negative n
// subtracts references.
func (c *uploadsCheck) sum(id layout.UploadID, parts objects.Reference, n int64) {
	c.sums.Add(id[:], objects.Tally{Count: n, Bytes: n * int64(maphash.Comparable(ledgerSeed, parts))})
}

// upload returns the state of an upload, and starts tracking the upload if necessary.
func (k *rowCheck) upload(id layout.UploadID) *uploadCheck {
	u := k.uploads.tracked[id]
	if u == nil {
		u = &uploadCheck{}
		k.uploads.tracked[id] = u
	}
	return u
}

// tracked returns the state of an upload that is checked individually, or nil if the upload is checked through the
// Ledger. `parts` is the upload's number of parts. An upload without parts, such as that of an empty appendable
// object, is always checked individually. Its object would add an amount to the Ledger, and there would be no part
// row to subtract that amount.
func (k *rowCheck) tracked(id layout.UploadID, parts int) *uploadCheck {
	if parts == 0 || k.uploads.sums.focusesOn(id[:]) {
		return k.upload(id)
	}
	return k.uploads.tracked[id]
}

func (k *rowCheck) count(key, value []byte) error {
	var id layout.UploadID
	if len(key) != len(id) {
		return codec.ErrMalformed
	}
	copy(id[:], key)
	return codec.Decode(value, k.upload(id).count.Code)
}

func (k *rowCheck) garbage(key, value []byte) error {
	var g objects.Garbage
	err := codec.Decode(value, g.Code)
	switch g.Extent() {
	case objects.GarbagePart:
		k.layout(g.Part)
	case objects.GarbageRest:
		u := k.upload(g.Upload)
		if u.unusedEntry != nil {
			k.unsafeProblem("upload %s has its unused parts in the garbage queue twice", g.Upload)
		}
		if u.unusedEntry = &g; !bytes.Equal(u.rest, key) {
			u.rest = bytes.Clone(key)
			fix := correction{objects.RestKey(g.Upload), func(c *codec.Coder) { c.Fixed(u.rest) }}
			k.unsafeDerivedProblem(fix, "upload %s has an inconsistent position in the garbage queue", g.Upload)
		}
	default:
		k.uploads.discarded.add(k.uploads.sums.bucketOf(g.Upload[:]), g.Upload)
	}
	return err
}

func (k *rowCheck) rest(key, value []byte) error {
	var id layout.UploadID
	if len(key) != len(id) || len(value) != len(objects.GarbageKey(0, 0))-1 {
		return codec.ErrMalformed
	}
	copy(id[:], key)
	k.upload(id).rest = bytes.Clone(value)
	return nil
}

func (k *rowCheck) listing(key, value []byte) error {
	bucket, rest, _ := bytes.Cut(key, []byte{0})
	name, ok := objects.Unescape(rest)
	if !ok {
		return codec.ErrMalformed
	}
	var id layout.UploadID
	err := codec.Decode(value, func(c *codec.Coder) { c.Fixed(id[:]) })
	u := k.upload(id)
	if u.listed != nil {
		k.unsafeProblem("upload %s is listed twice", id)
	}
	u.listed = &objects.UploadRef{Bucket: string(bucket), Key: name, ID: id}
	return err
}

func (k *rowCheck) openUpload(_, value []byte) error {
	var row objects.UploadRow
	err := codec.Decode(value, row.Code)
	u := k.upload(row.ID)
	if u.open = true; u.listed == nil {
		u.listed = &row.UploadRef
		fix := correction{row.ListingKey(), func(c *codec.Coder) { c.Fixed(row.ID[:]) }}
		k.unsafeDerivedProblem(fix, "open upload %s is not listed", row.ID)
	} else if *u.listed != row.UploadRef {
		k.unsafeProblem("open upload %s is not listed as one of %q in bucket %q", row.ID, row.Key, row.Bucket)
	}
	if !k.buckets[row.Bucket] && !row.Hidden() {
		k.unsafeProblem("upload %s is in bucket %q, which does not exist", row.ID, row.Bucket)
	}
	return err
}

// object records that an object version, current or not, references the parts of an upload.
func (k *rowCheck) object(o *objects.Object) {
	u := k.tracked(o.ID, o.Parts)
	if u == nil {
		k.uploads.sum(o.ID, objects.Reference{Parts: o.Parts, Size: o.Size}, 1)
		return
	}
	if u.object != nil && (u.object.Parts != o.Parts || u.object.Size != o.Size) {
		k.unsafeProblem("objects %q and %q share an upload but differ", u.object.Key, o.Key)
	}
	u.objects++
	u.object = &objects.Object{Bucket: o.Bucket, Key: o.Key, Parts: o.Parts, Size: o.Size}
}

// refCount checks the reference count row of an upload. endParts rereads the row later.
func (k *rowCheck) refCount(key, value []byte) error {
	if len(key) != len(layout.UploadID{}) {
		return codec.ErrMalformed
	}
	refs, err := summarize(txn.RowRefCount, value)
	if err == nil && refs < 2 {
		// A valid reference count row never holds a count below 2, so the correction deletes the row. If several
		// versions do share the upload, finishUploadCounters adds a second correction, which is applied after this
		// one and writes the correct count.
		k.unsafeDerivedProblem(correction{key: objects.RefCountKey(layout.UploadID(key))}, "upload %s has an invalid reference count of %d", layout.UploadID(key), refs)
	}
	k.cursors.Remember(txn.RowRefCount, key, refs)
	return err
}

func (k *rowCheck) part(key, value []byte) error {
	var id layout.UploadID
	var p objects.Part
	if len(key) != len(id)+2 {
		return codec.ErrMalformed
	}
	copy(id[:], key)
	err := codec.Decode(value, p.Code)
	if int(binary.BigEndian.Uint16(key[len(id):])) != int(p.Number) {
		k.unsafeProblem("part %d of upload %s is stored under a different number", p.Number, id)
	}
	k.layout(&p)
	if id != k.uploads.last {
		k.endParts()
	}
	if u := k.uploads.tracked[id]; u != nil && u.unusedEntry != nil && !u.unusedEntry.Kept.Has(p.Number) {
		u.unused++
		return err
	}
	k.uploads.last = id
	k.uploads.parts.Parts++
	k.uploads.parts.Size += p.Size
	return err
}

// endParts passes the part count and size of the current upload (k.uploads.last) to k.account. It is called after
// all part rows of that upload have been read.
func (k *rowCheck) endParts() {
	c := &k.uploads
	if c.parts.Parts > 0 {
		k.account(c.last, c.parts, k.refCountUpTo(c.last[:]))
		c.parts = objects.Reference{}
	}
}

// refCountUpTo advances the cursor over the RowRefCount rows to the upload with the given ID, and returns the
// reference count of that upload, or 0 if it has no such row. It is called in ID order for every upload that has
// parts, so any row that it skips belongs to an upload without parts. It passes those uploads to k.account. If id
// is nil, it does so for all remaining rows.
func (k *rowCheck) refCountUpTo(id []byte) uint64 {
	if k.uploads.refs == nil {
		k.uploads.refs = k.cursors.Open(txn.RowRefCount)
	}
	for at := k.uploads.refs; at.valid && (id == nil || bytes.Compare(at.Key, id) <= 0); {
		refs, found := at.Summary(), bytes.Equal(at.Key, id)
		if !found && len(at.Key) == len(layout.UploadID{}) {
			k.account(layout.UploadID(at.Key), objects.Reference{}, refs)
		}
		if at.advance(); found {
			return refs
		}
	}
	return 0
}

// account records the actual part count and size of an upload, and its stored reference count. It records them in
// the upload's uploadCheck if the upload is tracked individually, and otherwise in the Ledger. refs is 0 if no
// reference count is stored.
func (k *rowCheck) account(id layout.UploadID, parts objects.Reference, refs uint64) {
	if u := k.tracked(id, parts.Parts); u != nil {
		u.parts, u.bytes, u.refs = parts.Parts, parts.Size, refs
	} else if !k.uploads.isDiscarded(id) {
		k.uploads.sum(id, parts, -int64(max(refs, 1)))
	} else if refs != 0 {
		// a discarded upload must have no reference count; add a nonzero amount so that the Ledger reports the
		// upload
		k.uploads.sum(id, objects.Reference{Parts: -1}, 1)
	}
}

func (k *rowCheck) finishUploads() {
	k.endParts()
	k.refCountUpTo(nil)
	for id, u := range k.uploads.tracked {
		garbage := k.uploads.isDiscarded(id)
		switch {
		case u.listed != nil && !u.open:
			k.unsafeProblem("upload %s is listed and not open", id)
		case u.rest != nil && (u.unusedEntry == nil || u.object == nil):
			k.unsafeProblem("upload %s left parts to the garbage queue; there are %d, an object: %t", id, u.unused, u.object != nil)
		case u.object != nil && (u.object.Parts != u.parts || u.object.Size != u.bytes):
			k.unsafeProblem("object %q has %d parts of %d bytes in all; there are %d of %d", u.object.Key, u.object.Parts, u.object.Size, u.parts, u.bytes)
		case u.object != nil && (u.open || garbage), u.open && garbage:
			k.unsafeProblem("upload %s is in more than one state (open, completed, garbage)%s", id, u.example())
		case u.parts > 0 && !u.open && u.object == nil && !garbage:
			k.unsafeProblem("%d parts of upload %s are not referenced", u.parts, id)
		}
	}
	k.finishUploadCounters()
	if n := k.uploads.sums.Unnamed(); n > 0 {
		k.unsafeProblem("at least %d uploads do not match their objects or reference counts%s", n, k.cursors.namingHint())
	}
}

// finishUploadCounters adds the open uploads to the computed usage of their buckets, and checks the counters of
// all tracked uploads.
//
// A counter that disagrees with the rows is normally assumed to be wrong, and gets a correction. But if the
// counters of both an upload and a bucket are higher than the rows justify, the two counters confirm each other.
// The row of a part or an object is then assumed to be lost, which cannot be corrected.
func (k *rowCheck) finishUploadCounters() {
	for _, u := range k.uploads.tracked {
		if u.listed != nil {
			bucket := u.listed.ChargedBucket()
			k.actual[bucket] = k.actual[bucket].Plus(u.trueCount().Usage())
		}
	}
	lacksObjects := false
	for bucket, stored := range k.stored {
		actual := k.actual[bucket]
		lacksObjects = lacksObjects || stored.Objects > actual.Objects || stored.NoncurrentObjects > actual.NoncurrentObjects
	}
	for id, u := range k.uploads.tracked {
		k.checkPartCount(id, u)
		if u.miscounted() {
			fix := correction{key: objects.RefCountKey(id)}
			if u.objects > 1 {
				fix.code = func(c *codec.Coder) { c.Uint(&u.objects) }
			}
			k.unsafeDerivedProblem(fix, "upload %s is referenced by %d objects, but its reference count is %d%s", id, u.objects, u.refs, u.example())
		}
		if u.refs > u.objects && lacksObjects {
			k.unsafeProblem("an object that references upload %s is missing%s", id, u.example())
		}
		if u.unusedEntry != nil && u.unusedEntry.Left != u.unused {
			want := *u.unusedEntry
			want.Left = u.unused
			k.unsafeDerivedProblem(correction{txn.RowKey(txn.RowGarbage, u.rest), want.Code}, "upload %s left %d parts to the garbage queue; there are %d", id, u.unusedEntry.Left, u.unused)
		}
	}
}

// checkPartCount compares the RowCount of an upload with its parts.
func (k *rowCheck) checkPartCount(id layout.UploadID, u *uploadCheck) {
	want, fix := u.trueCount(), correction{key: objects.CountKey(id)}
	if u.open {
		fix.code = want.Code
	}
	if u.count.Parts != want.Parts {
		k.unsafeDerivedProblem(fix, "upload %s has a part count of %d but %d parts (open: %t)", id, u.count.Parts, u.parts, u.open)
	}
	if u.count.Bytes != want.Bytes {
		k.derivedProblem(fix, "upload %s has %d bytes, but its counter says %d", id, want.Bytes, u.count.Bytes)
	}
	if u.listed != nil && u.count.Parts > want.Parts {
		if bucket := u.listed.ChargedBucket(); k.stored[bucket].UploadBytes > k.actual[bucket].UploadBytes {
			k.unsafeProblem("a part of the open upload %s in bucket %q is missing", id, bucket)
		}
	}
}

// trueCount returns the value that the upload's RowCount should have.
func (u *uploadCheck) trueCount() *objects.PartCount {
	if !u.open {
		return &objects.PartCount{}
	}
	count := u.count
	if count.Parts = u.parts; count.Counted {
		count.Bytes = u.bytes
	}
	return &count
}

// miscounted reports whether the stored reference count differs from the number of versions found. An upload with
// one version normally has no stored count, so u.refs is then 0.
func (u *uploadCheck) miscounted() bool {
	return u.objects != u.refs && (u.objects != 1 || u.refs != 0)
}

// example returns a suffix for a problem message. The suffix names one object that references the upload.
func (u *uploadCheck) example() string {
	if u.object == nil {
		return ""
	}
	return fmt.Sprintf("; see object %q in bucket %q", u.object.Key, u.object.Bucket)
}
