// Package backupinventory describes what a snapshot of the registry needs besides itself: its parts or chunks, and its
// keys. It is all that partctl must understand to make, verify and prune a backup.
//
// partctl derives the inventory from the rows of a snapshot if it can read them. Otherwise the node puts the
// inventory into the snapshot, as additional rows. It then describes exactly that snapshot, and is saved, checked
// and compared with it. Releases that know nothing else of each other exchange these rows; docs/design/formats.md
// says how they may change.
package backupinventory

import (
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
)

// Unit is the form in which a backup has the data of objects.
type Unit string

// A backup of a single node has chunks, and that of a cluster has parts.
const (
	Chunks Unit = "chunks"
	Parts  Unit = "parts"
)

// Summary describes a whole snapshot.
type Summary struct {
	// These come from the header of the snapshot.
	Cluster layout.ClusterID `json:"-"`
	Index   uint64           `json:"-"`
	Created time.Time        `json:"-"`
	// FromNode says that the node wrote the inventory, and that only the node has checked the registry's rows.
	FromNode bool `json:"-"`

	Version  int `json:"cluster_version"`
	Buckets  int `json:"buckets"`
	Objects  int `json:"objects"`
	Versions int `json:"versions"` // noncurrent versions and delete markers
	Users    int `json:"users"`

	Stored Stored `json:"stored,omitzero"` // absent before release 0.7

	Keys      map[string]int `json:"keys,omitempty"`      // how many secrets each key-encryption key protects, by its ID
	Omissions []string       `json:"omissions,omitempty"` // what makes any backup of this snapshot incomplete
	Problems  []string       `json:"problems,omitempty"`  // contradictions between rows, which prevent a restore
}

// Stored is the size of the current objects, old versions and incomplete uploads of all buckets.
type Stored struct {
	Bytes           int64 `json:"bytes"`
	NoncurrentBytes int64 `json:"noncurrent_bytes,omitempty"`
	UploadBytes     int64 `json:"upload_bytes,omitempty"`
}

// MissingKeys returns the sorted IDs of the key-encryption keys that the snapshot needs and that ring lacks.
func (s Summary) MissingKeys(ring sealing.Ring) []string {
	missing := maps.Clone(s.Keys)
	for i := range ring {
		delete(missing, ring[i:].First())
	}
	return slices.Sorted(maps.Keys(missing))
}

// Visitor receives the entries of an inventory. Each function may be nil, and may keep its argument. Parts and sets
// of chunks come in the order of their upload and number. Empty parts are left out.
type Visitor struct {
	Part    func(Part) error     // only for a backup of Parts
	Chunks  func(ChunkSet) error // only for a backup of Chunks
	Version func(Version) error
}

// Part is a part of an object version or of an open upload.
type Part struct {
	backuppart.Ref
	// Locator lets a node find the part even after it was deleted. Only nodes interpret it.
	Locator []byte `json:"locator"`
}

// ChunkSet has the chunks of one part.
type ChunkSet struct {
	Upload layout.UploadID
	Needed int // how many of the chunks it takes to read the part
	Chunks []Chunk
}

// Chunk is a chunk that a part can have.
type Chunk struct {
	ID      layout.ChunkID
	Size    int64
	Durable bool             // the registry says that it exists; reads also use the others, if they do
	Drives  []layout.DriveID // the holder of its slot, and then the former ones
}

// Version names an object version, so that the loss of a part of its upload can be reported.
type Version struct {
	Upload          layout.UploadID
	Bucket, Key, ID string
}

// ChunksOf returns the chunks of a part with layout l in group g.
func ChunksOf(upload layout.UploadID, l layout.Layout, g layout.Group) ChunkSet {
	set := ChunkSet{Upload: upload, Needed: int(l.Scheme.Data), Chunks: make([]Chunk, len(l.Slots))}
	for i, slot := range l.Slots {
		set.Chunks[i] = Chunk{ID: l.Chunk(i), Size: l.Scheme.ChunkSize(l.Size), Durable: l.IsDurable(i)}
		if int(slot) < len(g.Slots) {
			set.Chunks[i].Drives = append([]layout.DriveID{g.Slots[slot]}, g.Formers(slot)...)
		}
	}
	return set
}
