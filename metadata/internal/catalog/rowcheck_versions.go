package catalog

import (
	"bytes"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// versionCheck is the part of a rowCheck that is about versions. Their rows come in the order
// B, O, b, i, o, v, so whatever compares a version with its bucket waits for the last row.
type versionCheck struct {
	buckets map[string]Bucket
	seqs    map[string]uint64          // the last change number of each bucket, by its row B
	found   map[string]*bucketVersions // what the versions of each bucket need
	keys    map[keyName]*keyVersions   // the keys that may have noncurrent versions
	index   map[string]uint64          // rows i that no version has matched yet
}

type keyName struct{ bucket, key string }

type bucketVersions struct {
	lastSeq   uint64
	versioned bool // some row can only be in a versioned bucket
	locked    bool // some version has a retention or a legal hold
}

type keyVersions struct {
	currentSeq uint64
	hasNull    bool
}

func newVersionCheck() versionCheck {
	return versionCheck{
		buckets: map[string]Bucket{}, seqs: map[string]uint64{}, found: map[string]*bucketVersions{},
		keys: map[keyName]*keyVersions{}, index: map[string]uint64{},
	}
}

func (k *rowCheck) bucket(key, value []byte) error {
	var b Bucket
	err := codec.Decode(value, b.code)
	k.buckets[string(key)], k.versions.buckets[string(key)] = true, b
	k.restoreOf(&b)
	if b.ObjectLock && b.Versioning != VersioningEnabled {
		k.problem("bucket %q has object lock, but versioning is not enabled", key)
	}
	if !b.ObjectLock && b.DefaultRetention != (DefaultRetention{}) {
		k.problem("bucket %q has a default retention without object lock", key)
	}
	return err
}

// currentObject checks a row o.
func (k *rowCheck) currentObject(key, value []byte) error { return k.current(key, value, false) }

// currentMarker checks a row O.
func (k *rowCheck) currentMarker(key, value []byte) error { return k.current(key, value, true) }

func (k *rowCheck) current(key, value []byte, marker bool) error {
	var o Object
	if err := codec.Decode(value, o.code); err != nil {
		return err
	}
	if !bytes.Equal(key, objectKey(o.Bucket, o.Key)[1:]) || o.DeleteMarker != marker {
		k.problem("object %q of bucket %q is stored under a different key", o.Key, o.Bucket)
	}
	if name := (keyName{o.Bucket, o.Key}); k.versions.keys[name] != nil {
		k.problem("key %q of bucket %q has two current versions", o.Key, o.Bucket)
	} else if marker || k.versions.buckets[o.Bucket].Versioning != Unversioned {
		k.versions.keys[name] = &keyVersions{currentSeq: o.Seq, hasNull: o.VersionID == ""}
	}
	k.version(&o, true)
	return nil
}

// noncurrent checks a row v.
func (k *rowCheck) noncurrent(key, value []byte) error {
	var v versionRow
	if err := codec.Decode(value, v.code); err != nil {
		return err
	}
	problem := func(what string) { k.problem("version %s of %q in bucket %q %s", v.Version(), v.Key, v.Bucket, what) }
	if !bytes.Equal(key, versionKey(v.Bucket, v.Key, v.Seq)[1:]) {
		problem("is stored under a different key")
	}
	if v.Appendable {
		problem("is noncurrent and appendable")
	}
	switch of, null := k.versions.keys[keyName{v.Bucket, v.Key}], v.VersionID == ""; {
	case of == nil:
		problem("is noncurrent, but the key has no current version")
	case v.Seq >= of.currentSeq:
		problem("is not older than the current version")
	case null && of.hasNull:
		problem("is a second null version")
	case null:
		of.hasNull = true
	}
	if _, inID := v.VersionID.seq(); !inID {
		entry := string(versionIDKey(v.Bucket, v.Key, v.Version())[1:])
		if seq, found := k.versions.index[entry]; !found || seq != v.Seq {
			problem("cannot be found by its ID")
		}
		delete(k.versions.index, entry)
	}
	k.version(&v.Object, false)
	return nil
}

// versionID checks a row i.
func (k *rowCheck) versionID(key, value []byte) error {
	var seq uint64
	err := codec.Decode(value, codeSeq(&seq))
	k.versions.index[string(key)] = seq
	return err
}

// version counts an object or a delete marker, and notes what it needs of its bucket and upload.
func (k *rowCheck) version(o *Object, current bool) {
	found := k.versions.found[o.Bucket]
	if found == nil {
		found = &bucketVersions{}
		k.versions.found[o.Bucket] = found
	}
	found.lastSeq = max(found.lastSeq, o.Seq)
	found.versioned = found.versioned || !current || o.hasVersion()
	found.locked = found.locked || o.Lock != Lock{}
	k.held[o.Bucket] = k.held[o.Bucket].plus((&versionRow{Object: *o, current: current}).usage())
	if seq, inID := o.VersionID.seq(); inID && seq != o.Seq {
		k.problem("the ID of version %s of %q in bucket %q does not match its change number %d", o.VersionID, o.Key, o.Bucket, o.Seq)
	}
	if !o.DeleteMarker {
		k.object(o)
	} else if o.Parts != 0 || o.Size != 0 || o.Lock != (Lock{}) {
		k.problem("delete marker %s of %q in bucket %q has data or a lock", o.Version(), o.Key, o.Bucket)
	}
}

// finishVersions compares each bucket with the versions that were found in it.
func (k *rowCheck) finishVersions() {
	for name, found := range k.versions.found {
		switch b, exists := k.versions.buckets[name]; {
		case !exists:
			k.problem("there are objects in bucket %q, which does not exist", name)
		case found.versioned && b.Versioning == Unversioned:
			k.problem("bucket %q has versions, but was never versioned", name)
		case found.locked && !b.ObjectLock:
			k.problem("bucket %q has locked versions, but no object lock", name)
		case found.lastSeq > k.versions.seqs[name]:
			k.problem("bucket %q has a version with change number %d, but its counter is at %d", name, found.lastSeq, k.versions.seqs[name])
		}
	}
	for name := range k.buckets {
		if said, held := k.said[name], k.held[name]; said.NoncurrentObjects != held.NoncurrentObjects || said.NoncurrentBytes != held.NoncurrentBytes || said.DeleteMarkers != held.DeleteMarkers {
			k.problem("bucket %q has %d noncurrent versions of %d bytes and %d delete markers, but its counters say %d, %d and %d", name,
				held.NoncurrentObjects, held.NoncurrentBytes, held.DeleteMarkers, said.NoncurrentObjects, said.NoncurrentBytes, said.DeleteMarkers)
		}
	}
	for entry := range k.versions.index {
		k.problem("version index entry %q has no noncurrent version", entry)
	}
}

// lockBuckets returns the sorted names of the buckets with object lock.
func (c *versionCheck) lockBuckets() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.buckets)), func(name string) bool { return !c.buckets[name].ObjectLock })
}
