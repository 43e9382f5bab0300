package chunkstore

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// InspectedStore is the summary of a store's directory that Inspect returns. A tombstone is the marker of a
// deleted chunk. The chunks themselves are in files called segments.
type InspectedStore struct {
	ID                layout.DriveID
	Cluster           layout.ClusterID
	Tombstones        int
	DamagedTombstones int
}

// InspectedSegment describes one segment file and the chunks in it.
type InspectedSegment struct {
	Name            string
	Size, Allocated int64
	// Sealed is true if the segment ends with an intact footer, which lists its chunks. If it is false, Inspect
	// searched the file for the chunks.
	Sealed  bool
	Damaged bool // the segment's header is unusable, so its chunks cannot be listed
	Chunks  []InspectedChunk
	ReadErr error // a read of the segment failed, so Chunks may be incomplete
}

// InspectedChunk describes the record of a chunk in a segment. A record holds the chunk's last blocks, its label
// (opaque metadata) and its header. Any earlier blocks are stored separately, in groups of eight called pieces.
type InspectedChunk struct {
	Info
	LabelSize int
	Pieces    int
	Sequence  uint64
	Offset    int64 // byte offset of the record in the segment
	Length    int64
	Dead      bool  // the record has been deleted
	Err       error // why verification failed; nil if the chunk is intact or was not verified
}

// Inspect examines the given path, which is either the directory of a store or one of its segment files, and calls
// f for each segment. If verify is set, it reads and verifies every chunk that has not been deleted.
//
// Inspect takes no lock and changes nothing. If another process is writing to the store, the newest chunks may
// appear incomplete.
func Inspect(fsys vfs.FS, name string, verify bool, f func(InspectedSegment) error) (InspectedStore, error) {
	dir, only := name, ""
	if _, ok := parseSegmentName(path.Base(name)); ok {
		dir, only = path.Dir(path.Dir(name)), path.Base(name)
	}
	store, cluster, err := Identify(fsys, dir)
	if err != nil {
		return InspectedStore{}, fmt.Errorf("drive %s: %w", dir, err)
	}
	d := &Disk{cfg: DiskConfig{Dir: dir}, fs: readOnly{fsys}, id: store, segments: map[uint32]*segment{}}
	tombstones, err := summarizeTombstones(d.fs, dir)
	if err != nil {
		return InspectedStore{}, err
	}
	entries, err := d.fs.ReadDir(d.segmentsDir())
	if err != nil {
		return InspectedStore{}, err
	}
	for _, e := range entries {
		if number, ok := parseSegmentName(e.Name); ok {
			d.segments[number] = d.segment(number)
		}
	}
	for _, e := range entries {
		number, ok := parseSegmentName(e.Name)
		if !ok || only != "" && only != e.Name {
			continue
		}
		found, err := d.inspect(d.segments[number], tombstones.dead, verify)
		if err == nil {
			err = f(found)
		}
		if err != nil {
			return InspectedStore{}, err
		}
	}
	if tombstones.failures.any() {
		return InspectedStore{}, tombstones.failures.first
	}
	return InspectedStore{store, cluster, tombstones.count, tombstones.damaged}, nil
}

func (d *Disk) inspect(s *segment, dead deadSet, verify bool) (InspectedSegment, error) {
	info, err := d.fs.Stat(s.path)
	if err != nil {
		return InspectedSegment{}, err
	}
	scan := scan{segment: s, buffer: new([]byte)}
	if err := scan.read(); err != nil {
		return InspectedSegment{}, err
	}
	found := InspectedSegment{
		Name: segmentName(s.number), Size: info.Size, Allocated: info.Allocated,
		Sealed: !scan.unsealed, Damaged: scan.unusable,
	}
	if scan.failures.any() {
		found.ReadErr = scan.failures.first
	}
	for _, c := range append(slices.Collect(scan.known), scan.unverified...) {
		chunk := InspectedChunk{
			Info: Info{ID: c.id, Size: c.size}, LabelSize: c.labelSize, Pieces: c.pieces, Sequence: c.sequence,
			Offset: c.at.offset(), Length: int64(c.units()) * unitSize, Dead: dead.has(c.sequence),
		}
		if verify && !chunk.Dead {
			chunk.Label, chunk.Err = d.inspectChunk(c)
		}
		found.Chunks = append(found.Chunks, chunk)
	}
	return found, nil
}

// inspectChunk verifies a whole chunk and returns its label. The description in `found` may have been read from
// the segment's footer, so inspectChunk also checks that it agrees with the header in the chunk's record.
func (d *Disk) inspectChunk(found foundChunk) ([]byte, error) {
	c := chunk{entry: found.entry}
	defer c.release()
	c.add(d.segments[c.at.segment])
	_, label, err := c.readTail()
	return label, errors.Join(err, d.verify(&found))
}

// readOnly is a file system whose OpenWrite opens files only for reading.
type readOnly struct{ vfs.FS }

func (f readOnly) OpenWrite(name string) (vfs.File, error) { return f.Open(name) }
