package takeover

import (
	"strings"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
)

// The names of the exported fields and the values of the constants in this file are stored.

// record is what an inventory says about one key.
type record struct {
	Key      string
	Entries  []entry // those in the volume come first, from newest to oldest
	Leftover string  // see miniovolume.Object
}

// entry says what has become of one original, that is, a version in the volume.
type entry struct {
	Original original
	Labels   uint64 // the digest of its tags and lock, when they were last taken over
	Presence presence
	Outcome  outcome
	Doubt    doubt
	Conflict conflict
	Reason   string // more about a finding

	Promoted metadata.VersionID // the version that was added to make its content current, or ""

	Checked uint64 // the ID of the free run that last read its data
	Report  int    // the number of the first report that has this finding, or 0; see state.Reports
}

// original identifies a version as a migration indexes it.
type original struct {
	ID       metadata.VersionID
	Marker   bool
	Size     int64
	ETag     string
	Modified int64 // milliseconds since 1970
}

// presence says whether the volume still has an original.
type presence uint8

const (
	inVolume  presence = iota
	concealed          // its key or folder cannot be read
	removed            // MinIO has deleted it
)

// outcome says what the registry has of an original.
type outcome uint8

const (
	absent     outcome = iota // nothing, and there is no proof that it ever had
	pending                   // a stub
	copied                    // a copy
	settled                   // nothing, because a client deleted or overwrote it, or the operator chose the other side
	dropped                   // nothing, because the operator gave up its stub
	unverified                // a copy, but the original is unreadable or has other data
	damaged                   // an unreadable copy of an intact original
)

// doubt says why a copy is unverified. It is noDoubt for other outcomes, and in the inventories of release 0.7.
type doubt uint8

const (
	noDoubt doubt = iota
	bothUnreadable
	originalUnreadable
	replacementUnreadable // a client has stored an object with the same ETag
	dataDiffers
)

// conflict says what both sides have changed.
type conflict uint8

const (
	noConflict      conflict = iota
	contentConflict          // the version itself, so the original is not imported
	orderConflict            // which version is current; the original is imported all the same
	labelConflict            // the tags or the lock
)

func originalOf(v miniovolume.Version) original {
	o := original{ID: metadata.VersionID(v.ID), Marker: v.DeleteMarker, Modified: v.ModTime.UnixMilli()}
	if !v.DeleteMarker {
		o.Size, o.ETag = v.Size, v.ETag
	}
	return o
}

func (o original) time() time.Time { return time.UnixMilli(o.Modified).UTC() }

func (o original) source(key string) metadata.SourceVersion {
	return metadata.SourceVersion{Key: key, VersionID: o.ID, DeleteMarker: o.Marker, Size: o.Size, ETag: o.ETag, Modified: o.time()}
}

// isImportedAs reports whether here, which may be nil, is the stub or the copy of o.
func (o original) isImportedAs(here *metadata.Object) bool {
	return here != nil && o == original{here.Version(), here.DeleteMarker, here.Size, here.ETag, here.Modified.UnixMilli()}
}

// hasContentOf reports whether the ETags say that here, which may be nil, has the data of o.
func (o original) hasContentOf(here *metadata.Object) bool {
	if here == nil || here.DeleteMarker || o.Marker {
		return here != nil && here.DeleteMarker == o.Marker
	}
	isDigest := o.ETag != miniovolume.UnknownETag && !strings.HasPrefix(o.ETag, strings.Repeat("0", 32)) // see PlaceholderETag
	return isDigest && here.Size == o.Size && here.ETag == o.ETag
}

// wasHere reports whether the entry proves that this registry once had the original.
func (e entry) wasHere() bool {
	return e.Outcome == copied || e.Outcome == settled || e.Outcome == unverified || e.Outcome == damaged
}

// isFinding reports whether the original must stay until an operator decides.
func (e entry) isFinding() bool {
	healthy := e.Outcome == pending || e.Outcome == copied || e.Outcome == settled
	return e.Presence == inVolume && (e.Conflict != noConflict || !healthy)
}

// setOutcome also forgets that a previous finding was reported, so that an agreement never covers another one.
func (e *entry) setOutcome(o outcome, reason string) {
	if o != e.Outcome && o != copied {
		e.Report = 0
	}
	e.Outcome, e.Doubt, e.Reason = o, noDoubt, reason
}

// setUnverified is like setOutcome. An agreement covers only one kind of doubt.
func (e *entry) setUnverified(d doubt, reason string) {
	if d != e.Doubt {
		e.Report = 0
	}
	e.setOutcome(unverified, reason)
	e.Doubt = d
}

func (e *entry) setConflict(c conflict) {
	if c != e.Conflict {
		e.Conflict, e.Report = c, 0
	}
}
