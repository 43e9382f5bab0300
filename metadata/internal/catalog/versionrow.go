package catalog

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Each version of a key is one row. The current one is a rowObject, or a rowMarker if it is a
// delete marker, so that plain listings never step over markers. The others are rowVersions, newest
// first, and exist only while the key has a current version. At most one version is the null version.

// VersionID identifies a version of a key: 32 hex digits, or NullVersion. An imported version
// keeps the ID that another store gave it. In a request, "" means the current version.
type VersionID string

// NullVersion is the ID of a version that was written while versioning was not enabled.
const NullVersion VersionID = "null"

const versionIDSize = 32

// newVersionID returns the change number, followed by the random end of the command's ID. The
// latter keeps IDs unique if numbers repeat, as in a bucket that was created again.
func newVersionID(seq uint64, command [16]byte) VersionID {
	return VersionID(hex.EncodeToString(append(be64(nil, seq), command[8:]...)))
}

// Valid reports whether a version could have this ID.
func (id VersionID) Valid() bool {
	_, ok := id.seq()
	return ok || id == NullVersion
}

// Importable reports whether an imported version could have this ID.
func (id VersionID) Importable() bool { return id != "" && printable(string(id)) }

// printable reports whether a text from another store fits a row, and is safe in an HTTP header.
func printable(s string) bool {
	return len(s) <= maxNameSize && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

// ChangeNumber returns the change number of the version with this ID, or 0 if the ID has none. For an
// imported version, the result means nothing.
func (id VersionID) ChangeNumber() uint64 {
	seq, _ := id.seq()
	return seq
}

// seq returns the change number that the ID contains, if it has one.
func (id VersionID) seq() (uint64, bool) {
	if len(id) != versionIDSize || strings.Trim(string(id), "0123456789abcdef") != "" {
		return 0, false
	}
	seq, err := strconv.ParseUint(string(id[:versionIDSize/2]), 16, 64)
	return seq, err == nil
}

func (id *VersionID) code(c *codec.Coder) { c.String((*string)(id), maxNameSize) }

// Version returns the ID of the object as clients see it.
func (o Object) Version() VersionID { return cmp.Or(o.VersionID, NullVersion) }

// imported reports whether a migration gave the version its change number.
func (o *Object) imported() bool { return o.Seq > 0 && o.Seq < firstSeq }

func (o *Object) hasVersion() bool { return o.Seq != 0 || o.VersionID != "" || o.DeleteMarker }

func (o *Object) codeVersion(c *codec.Coder) {
	needs(c, Version7)
	c.Uint(&o.Seq)
	o.VersionID.code(c)
	c.Bool(&o.DeleteMarker)
	if !o.hasVersion() {
		c.Fail("a version is announced and empty")
	}
}

func markersPrefix(bucket string) []byte  { return append(rowKey(rowMarker, []byte(bucket)), 0) }
func markerKey(bucket, key string) []byte { return append(markersPrefix(bucket), key...) }
func versionsPrefix(bucket string) []byte { return append(rowKey(rowVersion, []byte(bucket)), 0) }

// keyVersionsPrefix escapes the key as listingKey does.
func keyVersionsPrefix(bucket, key string) []byte {
	return append(appendEscaped(versionsPrefix(bucket), key), 0, 1)
}

func versionKey(bucket, key string, seq uint64) []byte {
	return be64(keyVersionsPrefix(bucket, key), ^seq)
}

// versionIDKey is the row that locates a noncurrent version whose ID does not contain its change number.
func versionIDKey(bucket, key string, id VersionID) []byte {
	b := append(keyVersionsPrefix(bucket, key), id...)
	b[0] = rowVersionID
	return b
}

func codeSeq(seq *uint64) func(*codec.Coder) { return func(c *codec.Coder) { c.Uint(seq) } }

// versionRow is a version and where it is stored.
type versionRow struct {
	Object
	Superseded time.Time // the stamp of the change that made it noncurrent
	current    bool      // not encoded: it follows from the row's kind
}

// code codes a noncurrent version, or a current one if current is set.
func (v *versionRow) code(c *codec.Coder) {
	if !v.current {
		c.Time(&v.Superseded)
	}
	v.Object.code(c)
}

func (v *versionRow) key() []byte {
	switch {
	case !v.current:
		return versionKey(v.Bucket, v.Key, v.Seq)
	case v.DeleteMarker:
		return markerKey(v.Bucket, v.Key)
	}
	return objectKey(v.Bucket, v.Key)
}

// needsIDRow reports whether only a rowVersionID leads from the version's ID to its row. An imported
// ID may look like one of ours, and contain another number.
func (v *versionRow) needsIDRow() bool {
	seq, inID := v.VersionID.seq()
	return !v.current && (!inID || seq != v.Seq)
}

// usage returns what the version adds to the counters of its bucket.
func (v *versionRow) usage() Usage {
	switch {
	case v.DeleteMarker:
		return Usage{DeleteMarkers: 1}
	case v.current:
		return Usage{Objects: 1, Bytes: v.Size}
	}
	return Usage{NoncurrentObjects: 1, NoncurrentBytes: v.Size}
}

// putVersion writes the row of a version, and nothing else.
func (m *Machine) putVersion(v *versionRow) error { return m.put(v.key(), v.code) }

// getVersion reads one row, or returns nil. It compares the bucket's name, since a name with a
// zero byte could select another bucket's row.
func getVersion(rows pebble.Reader, bucket string, row []byte) (*versionRow, error) {
	v := &versionRow{current: row[0] != rowVersion}
	if found, err := getRow(rows, row, v.code); !found || err != nil || v.Bucket != bucket {
		return nil, err
	}
	return v, nil
}

// currentVersion returns the current object or delete marker of a key, or nil.
func currentVersion(rows pebble.Reader, bucket, key string) (*versionRow, error) {
	if v, err := getVersion(rows, bucket, objectKey(bucket, key)); v != nil || err != nil {
		return v, err
	}
	return getVersion(rows, bucket, markerKey(bucket, key))
}

// noncurrentVersion returns the noncurrent version with an ID, or nil.
func noncurrentVersion(rows pebble.Reader, bucket, key string, id VersionID) (*versionRow, error) {
	seq, inID := id.seq()
	if inID {
		if v, err := versionAt(rows, bucket, key, seq, id); v != nil || err != nil {
			return v, err
		}
	}
	if found, err := getRow(rows, versionIDKey(bucket, key, id), codeSeq(&seq)); !found || err != nil {
		return nil, err
	}
	return versionAt(rows, bucket, key, seq, id)
}

// versionAt returns the noncurrent version with a change number, or nil unless it has the ID.
func versionAt(rows pebble.Reader, bucket, key string, seq uint64, id VersionID) (*versionRow, error) {
	v, err := getVersion(rows, bucket, versionKey(bucket, key, seq))
	if v == nil || v.Version() != id {
		return nil, err
	}
	return v, nil
}

// findVersion returns the version with an ID, the current one for "", or nil.
func findVersion(rows pebble.Reader, bucket, key string, id VersionID) (*versionRow, error) {
	v, err := currentVersion(rows, bucket, key)
	if v == nil || id == "" || v.Version() == id {
		return v, err
	}
	return noncurrentVersion(rows, bucket, key, id)
}

// versionBelow returns the newest version that is older than v, or nil. It seeks from v, not from
// the start of the key, to skip the tombstones of newer versions.
func versionBelow(rows pebble.Reader, v *versionRow) (below *versionRow, err error) {
	if v.Seq == 0 {
		return nil, nil
	}
	from, to := versionKey(v.Bucket, v.Key, v.Seq-1), successor(keyVersionsPrefix(v.Bucket, v.Key))
	err = scanRange(rows, from, to, func(_, value []byte) error {
		below = &versionRow{}
		return cmp.Or(codec.Decode(value, below.code), errStop)
	})
	return below, err
}

// Recognizes reports whether id is well-formed for the bucket, which may have imported versions.
func (b Bucket) Recognizes(id VersionID) bool { return id.Valid() || b.Imported && id.Importable() }

// checkVersionID returns ErrInvalidVersionID if no version in the bucket can have the ID.
func (b *Bucket) checkVersionID(id VersionID) error {
	if id == "" || id == NullVersion || b.Recognizes(id) && b.Versioning != Unversioned {
		return nil
	}
	return ErrInvalidVersionID
}

// ObjectVersion returns a version of an object, or the current one if id is "". A delete marker is
// returned like any other version.
func (r *Catalog) ObjectVersion(ctx context.Context, bucket, key string, id VersionID) (o Object, err error) {
	if err := r.replica.Sync(ctx); err != nil {
		return o, err
	}
	if id == "" { // the common case needs one row and no snapshot
		found, err := localRow(r.replica, objectKey(bucket, key), o.code)
		if err != nil {
			return o, err
		}
		if found && o.Bucket == bucket && r.suspectPins(ctx) == nil {
			return o, r.checkOpen(&o)
		}
		o = Object{}
	}
	err = r.view(ctx, func(rows pebble.Reader) error {
		o, err = readVersion(rows, bucket, key, id)
		return err
	})
	return o, err
}

// VersionParts is ObjectVersion with the part records in order, all of one instant.
func (r *Catalog) VersionParts(ctx context.Context, bucket, key string, id VersionID) (o Object, parts []Part, err error) {
	o, err = r.versionWith(ctx, bucket, key, id, func(rows pebble.Reader, o *Object) (err error) {
		parts, err = objectParts(rows, o)
		return err
	})
	return o, parts, err
}

// versionWith is ObjectVersion. Unless it finds a delete marker, it calls more with the same snapshot.
func (r *Catalog) versionWith(ctx context.Context, bucket, key string, id VersionID, more func(pebble.Reader, *Object) error) (o Object, err error) {
	checked := false
	err = r.read(ctx, func(rows pebble.Reader) error {
		found := false
		if id == "" { // the common case does not read the bucket's row
			if found, err = getRow(rows, objectKey(bucket, key), o.code); err != nil {
				return err
			}
		}
		if checked = !found || o.Bucket != bucket; checked {
			if o, err = readVersion(rows, bucket, key, id); err != nil || o.DeleteMarker {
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

func readVersion(rows pebble.Reader, bucket, key string, id VersionID) (Object, error) {
	b, err := readableBucket(rows, bucket)
	if err := cmp.Or(err, b.checkVersionID(id)); err != nil {
		return Object{}, err
	}
	v, err := findVersion(rows, bucket, key, id)
	switch {
	case err != nil:
		return Object{}, err
	case v != nil:
		return v.Object, nil
	case id == "":
		return Object{}, ErrObjectNotFound
	}
	return Object{}, ErrVersionNotFound
}

// checkOpen returns an error if the bucket of an object that was just read is closed to
// clients. It uses the cached bucket, which is as new as the last Sync.
func (r *Catalog) checkOpen(o *Object) error {
	if !r.replica.Knows(Version7) {
		return nil
	}
	b, err := bucketRights.local(r, &r.rights, o.Bucket)
	switch {
	case errors.Is(err, ErrBucketNotFound): // emptied and deleted since the read
		return nil
	case err == nil:
		return b.Closed()
	}
	return err
}
