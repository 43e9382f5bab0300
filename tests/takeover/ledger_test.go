package takeover

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// nullID is the ID of every version in a bucket without versioning.
const nullID = "null"

// fate is what the ledger expects of a version.
type fate int

const (
	kept       fate = iota // one of the two stores must have it
	deleted                // the node must not serve it
	optional               // it may be gone, and is kept again once the node serves it
	expendable             // it may go at any time, for example because MinIO has overwritten it
)

// version is an acknowledged write, or a delete marker.
type version struct {
	key     *key
	id      string
	data    string // unique; empty for a delete marker
	written time.Time
	fate    fate
	repeats *version // the original whose copy it shares, if the node has added it to resolve a conflict

	files    []string  // the original; nil if a client wrote the version to the node
	vanished time.Time // when the original was first seen to be gone

	served          bool // at the last audit
	copied          bool // the node has served it in the state "copied"
	damagedOriginal bool
	damagedCopy     bool
	overruled       bool // someone has chosen another version as the current one
	shown           bool // a command has printed it as not copied
	agreed          bool // it was shown before the latest request to discard
}

func (v *version) isMarker() bool { return v.data == "" }
func (v *version) byMinIO() bool  { return v.files != nil }
func (v *version) inVolume() bool { return v.byMinIO() && v.vanished.IsZero() }

func (v *version) String() string {
	author := "a client"
	if v.byMinIO() {
		author = "MinIO"
	}
	return fmt.Sprintf("%s (version %s, %d bytes, by %s)", v.key, v.id, len(v.data), author)
}

// key is the history of one object.
type key struct {
	bucket   *bucket
	name     string
	versions []*version // oldest first

	touched   bool // a client has changed it at any time
	diverged  bool // a client has changed it, and the operator has not chosen MinIO's side since
	contested bool // the node has a reason to report a conflict
	promoted  bool // the operator has chosen MinIO's side, so the node may add a version that repeats an original
}

func (k *key) String() string { return k.bucket.name + "/" + k.name }

type bucket struct {
	name      string
	versioned bool
	keys      []*key
	served    bool // at the last audit
	removed   bool // a client has deleted it at any time
}

// ledger records what clients, MinIO and the operator have done. It reads none of the node's state.
type ledger struct {
	buckets  []*bucket
	began    time.Time // when MinIO first handed the volume over
	restored bool
}

func (l *ledger) keys() (all []*key) {
	for _, b := range l.buckets {
		all = append(all, b.keys...)
	}
	return all
}

func (l *ledger) versions() (all []*version) {
	for _, k := range l.keys() {
		all = append(all, k.versions...)
	}
	return all
}

// clientChanged records that a client has written or deleted the version with this ID.
func (k *key) clientChanged(id string) {
	k.touched, k.diverged = true, true
	for _, v := range k.versions {
		switch {
		case v.id != id || v.fate == deleted:
		case k.contested && !v.served && v.inVolume(): // the client never saw MinIO's side
			v.fate = optional
		default:
			v.fate = deleted
		}
	}
}

// minioWrote records a new original.
func (k *key) minioWrote(v *version) {
	for _, old := range k.versions {
		if old.id == v.id && old.byMinIO() && old.fate != deleted {
			old.fate = expendable
		}
	}
	k.contested = k.contested || k.diverged
	k.versions = append(k.versions, v)
}

// minioDeleted records that MinIO has deleted the original. The node must keep its copy, if it has one.
func (v *version) minioDeleted() {
	v.vanished = time.Now()
	if v.fate != deleted && (!v.copied || v.damagedCopy) {
		v.fate = expendable
	}
}

// side is a value of "migrate resolve --keep".
type side string

const (
	minioSide     side = "minio"
	partstoreSide side = "partstore"
)

// resolved records the operator's choice in a conflict.
func (k *key) resolved(keep side) {
	k.contested = false
	if k.bucket.versioned {
		k.promoted = k.promoted || keep == minioSide
		for _, v := range k.versions {
			v.overruled = v.byMinIO() != (keep == minioSide)
		}
		return
	}
	k.diverged = keep == partstoreSide
	for _, v := range k.versions {
		switch {
		case keep == minioSide && v.inVolume():
			v.fate = kept
		case keep == minioSide, v.inVolume():
			v.fate = deleted
		}
	}
}

// mayReturn records that the operator has accepted that deleted originals come back.
func (k *key) mayReturn() {
	for _, v := range k.versions {
		if v.fate == deleted && v.inVolume() {
			v.fate = optional
		}
	}
}

// backup is a file with the registry.
type backup struct {
	path      string
	notBefore time.Time // it has everything that was acknowledged before
	afterFree bool      // it has the copy of every original that the node has freed
}

// mayLose reports whether a version was written or freed after the backup.
func (b backup) mayLose(v *version) bool {
	if v.byMinIO() {
		return !b.afterFree && v.vanished.After(b.notBefore)
	}
	return v.written.After(b.notBefore)
}

// restore records that the registry has gone back to a backup.
func (l *ledger) restore(b backup) {
	l.restored = true
	for _, k := range l.keys() {
		k.diverged, k.contested = k.touched, k.touched
	}
	for _, v := range l.versions() {
		v.copied = false
		// A restored registry cannot tell the copy of such a version from a client's write.
		if v.byMinIO() && v.id == nullID && !v.inVolume() && v.written.After(l.began) {
			v.key.contested = true
		}
		if v.fate == deleted || v.fate == kept && b.mayLose(v) {
			v.fate = optional
		}
	}
}

// findings are the texts with which the node lists versions.
type findings []string

func (f findings) startWith(format string, args ...any) bool {
	prefix := fmt.Sprintf(format, args...)
	return slices.ContainsFunc(f, func(text string) bool { return strings.HasPrefix(text, prefix) })
}

func (f findings) nameKey(k *key) bool       { return f.startWith("%q", k) }
func (f findings) nameBucket(b *bucket) bool { return f.startWith("bucket %q", b.name) }

func (f findings) cover(v *version) bool {
	return f.startWith("%q (version %s)", v.key, v.id) || f.nameBucket(v.key.bucket)
}
