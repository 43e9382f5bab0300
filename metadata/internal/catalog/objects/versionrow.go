package objects

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Each version of a key is one row, a key-value pair in Pebble. The current version is a txn.RowObject, or a
// txn.RowMarker if it is a delete marker, so that listings of current objects never have to skip markers.
// Noncurrent versions are txn.RowVersion rows, sorted newest first, and exist only while the key has a current
// version. At most one version of a key has the ID NullVersion.
//
// A version's change number (Object.Seq) comes from a counter in its bucket, and orders the versions of a key. An
// imported version is one that a migration has copied from another object store.

// VersionID identifies a version of a key. It is 32 hex digits, or NullVersion. A version that a migration has
// imported keeps the ID from its source, which may have any form. In a request, "" means the current version.
type VersionID string

// NullVersion is the ID of a version that was written while versioning was not enabled.
const NullVersion VersionID = "null"

const versionIDSize = 32

// NewVersionID returns an ID that consists of the change number and the last 8 bytes of the command's ID, which
// are random. The random bytes keep IDs unique if change numbers repeat, as they can in a bucket that was deleted
// and created again.
func NewVersionID(seq uint64, command [16]byte) VersionID {
	return VersionID(hex.EncodeToString(append(txn.Be64(nil, seq), command[8:]...)))
}

// Valid reports whether id has a form that this cluster generates.
func (id VersionID) Valid() bool {
	_, ok := id.Seq()
	return ok || id == NullVersion
}

// Importable reports whether id is acceptable as the ID of a version that a migration imports from another object
// store.
func (id VersionID) Importable() bool { return id != "" && Printable(string(id)) }

// Printable reports whether a string from another object store is short enough to store, and safe to send in an
// HTTP header.
func Printable(s string) bool {
	return len(s) <= txn.MaxNameSize && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

// ChangeNumber returns the change number that the ID contains, or 0 if it contains none. The result is meaningless
// for an imported version, whose ID was chosen by another object store.
func (id VersionID) ChangeNumber() uint64 {
	seq, _ := id.Seq()
	return seq
}

// Seq returns the change number that the ID contains, if it has one.
func (id VersionID) Seq() (uint64, bool) {
	if len(id) != versionIDSize || strings.Trim(string(id), "0123456789abcdef") != "" {
		return 0, false
	}
	seq, err := strconv.ParseUint(string(id[:versionIDSize/2]), 16, 64)
	return seq, err == nil
}

func (id *VersionID) Code(c *codec.Coder) { c.String((*string)(id), txn.MaxNameSize) }

// Version returns the ID of the object as clients see it.
func (o Object) Version() VersionID { return cmp.Or(o.VersionID, NullVersion) }

// Imported reports whether the version has a change number that a migration assigned.
func (o *Object) Imported() bool { return o.Seq > 0 && o.Seq < FirstSeq }

func (o *Object) HasVersion() bool { return o.Seq != 0 || o.VersionID != "" || o.DeleteMarker }

func (o *Object) codeVersion(c *codec.Coder) {
	txn.Needs(c, txn.Version7)
	c.Uint(&o.Seq)
	o.VersionID.Code(c)
	c.Bool(&o.DeleteMarker)
	if !o.HasVersion() {
		c.Fail("a version is announced and empty")
	}
}

func markersPrefix(bucket string) []byte  { return append(txn.RowKey(txn.RowMarker, []byte(bucket)), 0) }
func MarkerKey(bucket, key string) []byte { return append(markersPrefix(bucket), key...) }
func versionsPrefix(bucket string) []byte {
	return append(txn.RowKey(txn.RowVersion, []byte(bucket)), 0)
}

// KeyVersionsPrefix returns the prefix of the rows of a key's noncurrent versions. It escapes each zero byte in
// the object key and appends a terminator, so that the rows sort by object key; see ListingKey.
func KeyVersionsPrefix(bucket, key string) []byte {
	return append(appendEscaped(versionsPrefix(bucket), key), 0, 1)
}

// VersionKey returns the row key of a noncurrent version. The change number is inverted so that newer versions
// sort first.
func VersionKey(bucket, key string, seq uint64) []byte {
	return txn.Be64(KeyVersionsPrefix(bucket, key), ^seq)
}

// VersionIDKey returns the key of the row that maps a version ID to its change number. Only noncurrent versions
// whose ID does not contain their change number have such a row.
func VersionIDKey(bucket, key string, id VersionID) []byte {
	b := append(KeyVersionsPrefix(bucket, key), id...)
	b[0] = txn.RowVersionID
	return b
}

func CodeSeq(seq *uint64) func(*codec.Coder) { return func(c *codec.Coder) { c.Uint(seq) } }

// VersionRow is a version, together with whether it is current. That determines which kind of row stores it.
type VersionRow struct {
	Object
	Superseded time.Time // when the version became noncurrent
	Current    bool      // not encoded: it follows from the row's kind
}

// Code encodes or decodes the value of a version's row. Current must be set beforehand, because only a noncurrent
// version stores Superseded.
func (v *VersionRow) Code(c *codec.Coder) {
	if !v.Current {
		c.Time(&v.Superseded)
	}
	v.Object.Code(c)
}

func (v *VersionRow) RowKey() []byte {
	switch {
	case !v.Current:
		return VersionKey(v.Bucket, v.Key, v.Seq)
	case v.DeleteMarker:
		return MarkerKey(v.Bucket, v.Key)
	}
	return ObjectKey(v.Bucket, v.Key)
}

// NeedsIDRow reports whether the version needs a row under VersionIDKey, because it is noncurrent and its ID does
// not contain its change number. An imported ID may have the same form as a generated one but contain a different
// number.
func (v *VersionRow) NeedsIDRow() bool {
	seq, inID := v.VersionID.Seq()
	return !v.Current && (!inID || seq != v.Seq)
}

// Usage returns what the version adds to the counters of its bucket.
func (v *VersionRow) Usage() Usage {
	switch {
	case v.DeleteMarker:
		return Usage{DeleteMarkers: 1}
	case v.Current:
		return Usage{Objects: 1, Bytes: v.Size}
	}
	return Usage{NoncurrentObjects: 1, NoncurrentBytes: v.Size}
}

// PutVersion writes the row of a version. It does not update the bucket's usage or the row under VersionIDKey.
func (m *Machine) PutVersion(v *VersionRow) error {
	return errors.Join(m.noteKMSKeyUse(&v.Optional), m.Put(v.RowKey(), v.Code))
}

// GetVersion reads the version with the given row key, or returns nil if there is none. It also returns nil if the
// version is not in the given bucket. A zero byte separates the bucket name from the object key in a row key, so a
// requested bucket name that contains a zero byte could otherwise match a row of another bucket.
func GetVersion(rows pebble.Reader, bucket string, row []byte) (*VersionRow, error) {
	v := &VersionRow{Current: row[0] != txn.RowVersion}
	if found, err := txn.GetRow(rows, row, v.Code); !found || err != nil || v.Bucket != bucket {
		return nil, err
	}
	return v, nil
}

// CurrentVersion returns the current object or delete marker of a key, or nil.
func CurrentVersion(rows pebble.Reader, bucket, key string) (*VersionRow, error) {
	if v, err := GetVersion(rows, bucket, ObjectKey(bucket, key)); v != nil || err != nil {
		return v, err
	}
	return GetVersion(rows, bucket, MarkerKey(bucket, key))
}

// noncurrentVersion returns the noncurrent version with an ID, or nil.
func noncurrentVersion(rows pebble.Reader, bucket, key string, id VersionID) (*VersionRow, error) {
	seq, inID := id.Seq()
	if inID {
		if v, err := versionAt(rows, bucket, key, seq, id); v != nil || err != nil {
			return v, err
		}
	}
	if found, err := txn.GetRow(rows, VersionIDKey(bucket, key, id), CodeSeq(&seq)); !found || err != nil {
		return nil, err
	}
	return versionAt(rows, bucket, key, seq, id)
}

// versionAt returns the noncurrent version with the change number seq. It returns nil if there is none, or if that
// version's ID is not id.
func versionAt(rows pebble.Reader, bucket, key string, seq uint64, id VersionID) (*VersionRow, error) {
	v, err := GetVersion(rows, bucket, VersionKey(bucket, key, seq))
	if v == nil || v.Version() != id {
		return nil, err
	}
	return v, nil
}

// FindVersion returns the version of a key with the given ID, or the current version if id is "". It returns nil
// if that version does not exist.
func FindVersion(rows pebble.Reader, bucket, key string, id VersionID) (*VersionRow, error) {
	v, err := CurrentVersion(rows, bucket, key)
	if v == nil || id == "" || v.Version() == id {
		return v, err
	}
	return noncurrentVersion(rows, bucket, key, id)
}

// VersionBelow returns the newest version that is older than v, or nil if there is none. It starts its scan at v,
// so that it need not step over the tombstones that Pebble keeps for deleted newer versions.
func VersionBelow(rows pebble.Reader, v *VersionRow) (below *VersionRow, err error) {
	if v.Seq == 0 {
		return nil, nil
	}
	from, to := VersionKey(v.Bucket, v.Key, v.Seq-1), txn.Successor(KeyVersionsPrefix(v.Bucket, v.Key))
	err = txn.ScanRange(rows, from, to, func(_, value []byte) error {
		below = &VersionRow{}
		return cmp.Or(codec.Decode(value, below.Code), txn.ErrStop)
	})
	return below, err
}

// Recognizes reports whether id is well-formed for the bucket. A bucket that may have imported versions accepts
// any Importable ID. Other buckets accept only the forms that this cluster generates.
func (b Bucket) Recognizes(id VersionID) bool { return id.Valid() || b.Imported && id.Importable() }

// checkVersionID returns ErrInvalidVersionID if no version in the bucket can have the ID.
func (b *Bucket) checkVersionID(id VersionID) error {
	if id == "" || id == NullVersion || b.Recognizes(id) && b.Versioning != Unversioned {
		return nil
	}
	return txn.ErrInvalidVersionID
}

// ObjectVersion returns a version of an object, or the current one if id is "". A delete marker is
// returned like any other version.
func (r *Catalog) ObjectVersion(ctx context.Context, bucket, key string, id VersionID) (o Object, err error) {
	if err := r.db.Replica.Sync(ctx); err != nil {
		return o, err
	}
	if id == "" { // fast path: a current object can be read from a single row, without a snapshot
		found, err := txn.LocalRow(r.db.Replica, ObjectKey(bucket, key), o.Code)
		if err != nil {
			return o, err
		}
		if found && o.Bucket == bucket && r.db.SuspectPins(ctx) == nil {
			return o, r.checkOpen(&o)
		}
		o = Object{}
	}
	err = r.db.View(ctx, func(rows pebble.Reader) error {
		o, err = ReadVersion(rows, bucket, key, id)
		return err
	})
	return o, err
}

// EachCurrent passes to visit what ObjectVersion would return for each key, from one consistent read.
func (r *Catalog) EachCurrent(ctx context.Context, bucket string, keys []string, visit func(i int, o Object, err error) error) error {
	return r.db.Read(ctx, func(rows pebble.Reader) error {
		for i, key := range keys {
			o, err := ReadVersion(rows, bucket, key, "")
			if err := visit(i, o, err); err != nil {
				return err
			}
		}
		return nil
	})
}

// VersionParts is like ObjectVersion, but also returns the version's part records in order, from the same
// snapshot.
func (r *Catalog) VersionParts(ctx context.Context, bucket, key string, id VersionID) (o Object, parts []Part, err error) {
	o, err = r.versionWith(ctx, bucket, key, id, func(rows pebble.Reader, o *Object) (err error) {
		parts, err = ObjectParts(rows, o)
		return err
	})
	return o, parts, err
}

// versionWith is like ObjectVersion, but also passes the version, and the snapshot that it was read from, to a
// callback. It does not call the callback for a delete marker.
func (r *Catalog) versionWith(ctx context.Context, bucket, key string, id VersionID, more func(pebble.Reader, *Object) error) (o Object, err error) {
	checked := false
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		found := false
		if id == "" { // fast path: if the key has a current object, the bucket's row need not be read
			if found, err = txn.GetRow(rows, ObjectKey(bucket, key), o.Code); err != nil {
				return err
			}
		}
		if checked = !found || o.Bucket != bucket; checked {
			if o, err = ReadVersion(rows, bucket, key, id); err != nil || o.DeleteMarker {
				return err
			}
		}
		return more(rows, &o)
	})
	if err == nil && !checked {
		err = r.checkOpen(&o)
	}
	return o, err
}

func ReadVersion(rows pebble.Reader, bucket, key string, id VersionID) (Object, error) {
	b, err := readableBucket(rows, bucket)
	if err := cmp.Or(err, b.checkVersionID(id)); err != nil {
		return Object{}, err
	}
	v, err := FindVersion(rows, bucket, key, id)
	switch {
	case err != nil:
		return Object{}, err
	case v != nil:
		return v.Object, nil
	case id == "":
		return Object{}, txn.ErrObjectNotFound
	}
	return Object{}, txn.ErrVersionNotFound
}

// checkOpen returns an error if a restore or a migration has closed the bucket of o to clients; see Bucket.Closed.
// It reads the bucket from this node's cache. That is safe because the caller has just read o linearizably, and
// the cache is at least as new as that read.
func (r *Catalog) checkOpen(o *Object) error {
	if !r.db.Replica.Knows(txn.Version7) {
		return nil
	}
	b, err := BucketPermissionsQuery.Local(r.db, &r.permissions, o.Bucket)
	switch {
	case errors.Is(err, txn.ErrBucketNotFound): // the bucket was emptied and deleted after o was read
		return nil
	case err == nil:
		return b.Closed()
	}
	return err
}
