package verify

import (
	"bytes"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value.

// versionCheck is the state with which a rowCheck verifies object versions. The relevant rows arrive in this
// order: current delete markers, buckets, version ID lookup rows, current objects, and noncurrent versions. The
// delete markers come before their bucket, so all versions are compared with their buckets after the last row, in
// finishVersions.
//
// Each version has a change number (Seq), a sequence number that orders the versions of an object key. The row of
// a noncurrent version is found by that number. Most version IDs contain the number, but the ID "null" and IDs
// that were imported from another store do not. A noncurrent version with such an ID needs a lookup row that maps
// the ID to the number.
type versionCheck struct {
	buckets map[string]objects.Bucket
	found   map[string]*bucketVersions // a summary of the versions in each bucket
	byID    *Ledger                    // compares the lookup rows that are needed with those that exist

	// rereads the current delete markers, to detect a key that has both a current delete marker and a current
	// object
	markersOfObjects *cursor
	// These cursors reread the current delete markers and the current objects. currentOf uses them to find the
	// current version that has the same object key as a noncurrent version.
	markers, objects *cursor
	lastKey          []byte // the bucket and object key of the most recently read noncurrent version
	last             *keyVersions
}

type bucketVersions struct {
	lastSeq   uint64
	versioned bool // the bucket has a version that can exist only if versioning has been enabled
	locked    bool // some version has a retention or a legal hold
}

// keyVersions holds the facts about an object key that each of its noncurrent versions is checked against.
// currentSeq is the change number of the key's current version. hasNull is true if a version with the ID "null"
// has been found.
type keyVersions struct {
	currentSeq uint64
	hasNull    bool
}

func newVersionCheck() versionCheck {
	return versionCheck{
		buckets: map[string]objects.Bucket{}, found: map[string]*bucketVersions{},
		byID: NewLedger(),
	}
}

func (k *rowCheck) bucket(key, value []byte) error {
	var b objects.Bucket
	err := codec.Decode(value, b.Code)
	k.buckets[string(key)], k.versions.buckets[string(key)] = true, b
	k.restoreOf(&b)
	if b.ObjectLock && b.Versioning != objects.VersioningEnabled {
		k.problem("bucket %q has object lock, but versioning is not enabled", key)
	}
	if !b.ObjectLock && b.DefaultRetention != (objects.DefaultRetention{}) {
		k.problem("bucket %q has a default retention without object lock", key)
	}
	return err
}

// currentObject checks the row of a current version that is an object.
func (k *rowCheck) currentObject(key, value []byte) error { return k.current(key, value, false) }

// currentMarker checks the row of a current version that is a delete marker.
func (k *rowCheck) currentMarker(key, value []byte) error { return k.current(key, value, true) }

func (k *rowCheck) current(key, value []byte, marker bool) error {
	var o objects.Object
	if err := codec.Decode(value, o.Code); err != nil {
		return err
	}
	if !bytes.Equal(key, objects.ObjectKey(o.Bucket, o.Key)[1:]) || o.DeleteMarker != marker {
		k.problem("object %q of bucket %q is stored under a different key", o.Key, o.Bucket)
	}
	if marker {
		k.cursors.Remember(txn.RowMarker, key, summaryOf(&o))
	} else {
		if k.versions.markersOfObjects == nil {
			k.versions.markersOfObjects = k.cursors.Open(txn.RowMarker)
		}
		if k.versions.markersOfObjects.Seek(key) {
			k.problem("key %q of bucket %q has two current versions", o.Key, o.Bucket)
		}
		if k.versions.buckets[o.Bucket].Versioning != objects.Unversioned {
			k.cursors.Remember(txn.RowObject, key, summaryOf(&o))
		}
	}
	k.version(&o, true)
	return nil
}

// summaryOf encodes as one number the keyVersions of an object key whose current version is o. The lowest bit is
// hasNull, and the other bits are currentSeq.
func summaryOf(o *objects.Object) uint64 {
	if o.VersionID == "" {
		return o.Seq<<1 | 1
	}
	return o.Seq << 1
}

// currentOf returns the keyVersions for the object key of the noncurrent version v, or nil if the key has no
// current version. It finds the current version with the cursors in versionCheck. They only need to move forward,
// because current and noncurrent versions are both ordered by bucket and object key.
func (k *rowCheck) currentOf(v *objects.VersionRow) *keyVersions {
	c, key := &k.versions, objects.ObjectKey(v.Bucket, v.Key)[1:]
	if bytes.Equal(key, c.lastKey) {
		return c.last
	}
	if c.objects == nil {
		c.markers, c.objects = k.cursors.Open(txn.RowMarker), k.cursors.Open(txn.RowObject)
	}
	c.lastKey, c.last = key, nil
	for _, at := range []*cursor{c.objects, c.markers} {
		if at.Seek(key) {
			summary := at.Summary()
			c.last = &keyVersions{currentSeq: summary >> 1, hasNull: summary&1 == 1}
		}
	}
	return c.last
}

// noncurrent checks the row of a noncurrent version.
func (k *rowCheck) noncurrent(key, value []byte) error {
	var v objects.VersionRow
	if err := codec.Decode(value, v.Code); err != nil {
		return err
	}
	problem := func(what string) { k.problem("version %s of %q in bucket %q %s", v.Version(), v.Key, v.Bucket, what) }
	if !bytes.Equal(key, objects.VersionKey(v.Bucket, v.Key, v.Seq)[1:]) {
		problem("is stored under a different key")
		k.version(&v.Object, false)
		return nil // skip currentOf: this row is out of order, and could move the cursors past rows that are still needed
	}
	if v.Appendable {
		problem("is noncurrent and appendable")
	}
	switch of, null := k.currentOf(&v), v.VersionID == ""; {
	case of == nil:
		problem("is noncurrent, but the key has no current version")
	case v.Seq >= of.currentSeq:
		problem("is not older than the current version")
	case null && of.hasNull:
		problem("is a second null version")
	case null:
		of.hasNull = true
	}
	if v.NeedsIDRow() {
		k.versions.byID.Add(objects.VersionIDKey(v.Bucket, v.Key, v.Version())[1:], objects.Tally{Count: 1, Bytes: int64(v.Seq)})
	}
	k.version(&v.Object, false)
	return nil
}

// versionID subtracts a stored version ID lookup row from k.versions.byID. The method k.noncurrent adds the lookup
// rows that should exist, and finishVersions reports any difference.
func (k *rowCheck) versionID(key, value []byte) error {
	var seq uint64
	err := codec.Decode(value, objects.CodeSeq(&seq))
	k.versions.byID.Add(key, objects.Tally{Count: -1, Bytes: -int64(seq)})
	return err
}

// version adds an object version or delete marker to its bucket's summary and computed usage. It then passes the
// version to the check of its data: k.stub if the data has not been migrated from another store yet, and otherwise
// k.object, which checks its parts.
func (k *rowCheck) version(o *objects.Object, current bool) {
	found := k.versions.found[o.Bucket]
	if found == nil {
		found = &bucketVersions{}
		k.versions.found[o.Bucket] = found
	}
	found.lastSeq = max(found.lastSeq, o.Seq)
	found.versioned = found.versioned || !current || o.HasVersion()
	found.locked = found.locked || o.Lock != objects.Lock{}
	k.actual[o.Bucket] = k.actual[o.Bucket].Plus((&objects.VersionRow{Object: *o, Current: current}).Usage())
	if seq, inID := o.VersionID.Seq(); inID && seq != o.Seq && !o.Imported() {
		k.problem("the ID of version %s of %q in bucket %q does not match its change number %d", o.VersionID, o.Key, o.Bucket, o.Seq)
	}
	switch {
	case o.Stub != objects.NoStub:
		k.stub(o)
	case !o.DeleteMarker:
		k.object(o)
	case o.Parts != 0 || o.Size != 0 || o.Lock != (objects.Lock{}):
		k.problem("delete marker %s of %q in bucket %q has data or a lock", o.Version(), o.Key, o.Bucket)
	}
}

// finishVersions compares each bucket with the versions that were found in it.
func (k *rowCheck) finishVersions() {
	for name, found := range k.versions.found {
		switch b, exists := k.versions.buckets[name]; {
		case !exists:
			k.problem("there are objects in bucket %q, which does not exist", name)
		case found.versioned && b.Versioning == objects.Unversioned:
			k.problem("bucket %q has versions, but was never versioned", name)
		case found.locked && !b.ObjectLock:
			k.problem("bucket %q has locked versions, but no object lock", name)
		}
	}
	for entry, diff := range k.versions.byID.named() {
		const unlisted = "version %q cannot be found by its ID"
		switch {
		case diff.Count < 0:
			k.problem("version index entry %q has no noncurrent version", entry)
		case diff.Count == 1:
			k.derivedProblem(correction{txn.RowKey(txn.RowVersionID, []byte(entry)), objects.CodeSeq(new(uint64(diff.Bytes)))}, unlisted, entry)
		default:
			k.problem(unlisted, entry)
		}
	}
	if n := k.versions.byID.Unnamed(); n > 0 {
		k.problem("at least %d version index entries do not match their versions%s", n, k.cursors.namingHint())
	}
}

// lockBuckets returns the sorted names of the buckets that have object lock enabled.
func (c *versionCheck) lockBuckets() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.buckets)), func(name string) bool { return !c.buckets[name].ObjectLock })
}
