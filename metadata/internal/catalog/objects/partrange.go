package objects

import (
	"context"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file gives a reader the part records of an object a few at a time, so that its memory does not grow with the
// object. Each part record is a row, a key-value pair in Pebble, under the object's upload ID and the part number.

// PartSelection says which parts of an object a reader needs. If Nth is 0, it selects the parts that contain the
// Length bytes starting at Offset. Otherwise it selects the Nth part.
type PartSelection struct {
	Offset, Length int64
	// Nth counts the object's parts from 1. It can differ from the part number, because part numbers may have
	// gaps.
	Nth int
	// Long allows a run of up to maxLongRunParts, as long as they are small.
	Long bool
}

// PartRun is a sequence of consecutive parts of an object.
type PartRun struct {
	Parts  []Part
	Before int   // how many parts of the object precede Parts
	Offset int64 // the byte offset of Parts[0] in the object
}

const (
	// fewParts is the number of parts up to which reading all part rows is cheaper than caching their offsets.
	fewParts = 4
	// maxRunParts limits the parts of a PartRun.
	maxRunParts = 32
	// A long run has more parts only within its first longRunBytes.
	maxLongRunParts = 256
	longRunBytes    = 4 << 20
)

// PartList is the list of parts that an object version had when it was looked up. Later appends do not change it.
// A long list reads its records from this node's copy of the registry when they are needed. They stay there after the
// version is deleted, for as long as their chunks do. The zero value is an empty list.
type PartList struct {
	loaded []Part

	catalog *Catalog // nil if the records are loaded
	upload  layout.UploadID
	count   int
	size    int64
	kept    PartSet // see keptParts; a delete erases the registry's copy
}

// PartListOf returns a list of records that are already in memory.
func PartListOf(parts []Part) PartList { return PartList{loaded: parts} }

// VersionPartList returns an object version and its list of parts. If id is "", it returns the current version. It
// reads part records only if the version has very few.
func (r *Catalog) VersionPartList(ctx context.Context, bucket, key string, id VersionID) (Object, PartList, error) {
	var list PartList
	o, err := r.versionWith(ctx, bucket, key, id, func(rows pebble.Reader, o *Object) (err error) {
		if o.Parts <= fewParts || o.Stub != NoStub {
			list.loaded, err = ObjectParts(rows, o)
		} else {
			list = PartList{catalog: r, upload: o.ID, count: o.Parts, size: o.Size}
			list.kept, err = keptParts(rows, o.ID)
		}
		return err
	})
	return o, list, err
}

// isFull reports whether a run with that many parts and bytes may have no more.
func (s PartSelection) isFull(parts int, bytes int64) bool {
	return parts >= maxRunParts && (!s.Long || parts == maxLongRunParts || bytes >= longRunBytes)
}

// Run returns the selected parts, or the first few of them. The caller must not modify them.
func (l *PartList) Run(s PartSelection) (run PartRun, err error) {
	if l.catalog == nil {
		return runOf(l.loaded, s), nil
	}
	err = l.catalog.db.ReadLocal(func(rows pebble.Reader) error {
		run, err = l.readRun(rows, s)
		return err
	})
	return run, err
}

func runOf(parts []Part, s PartSelection) (run PartRun) {
	var start int64
	for i := range parts {
		end := start + parts[i].Size
		if selected := s.Nth == i+1 || s.Nth == 0 && start < s.Offset+s.Length && end > s.Offset; selected {
			if run.Parts == nil {
				run.Before, run.Offset = i, start
			}
			if run.Parts = parts[run.Before : i+1]; s.isFull(len(run.Parts), end-run.Offset) {
				break
			}
		}
		start = end
	}
	return run
}

// PartOffsets holds the part numbers of an object and the byte offset of each part. These values never change for
// a given upload ID, part count and size, so they can be cached. A part's layout, which says where its chunks are,
// can change, so it is not cached and is always read from the part's row.
type PartOffsets struct {
	numbers []layout.PartNumber
	starts  []int64 // the offset of each part, followed by the size of the object
}

const partOffsetBytes = 2 + 8

// offsets reads all part rows, unless the result is cached.
func (l *PartList) offsets(rows pebble.Reader) (PartOffsets, error) {
	key := string(txn.Be64(txn.Be64(l.upload[:], uint64(l.count)), uint64(l.size)))
	if x, cached := l.catalog.offsets.Get(0, key); cached {
		return x, nil
	}
	l.catalog.indexing.Lock()
	defer l.catalog.indexing.Unlock()
	if x, cached := l.catalog.offsets.Get(0, key); cached {
		return x, nil
	}
	x := PartOffsets{make([]layout.PartNumber, 0, l.count), make([]int64, 1, l.count+1)}
	var size int64
	err := ScanParts(rows, l.upload, 0, l.kept, l.kept != nil, func(value []byte) (bool, error) {
		var p Part
		err := codec.Decode(value, p.Code)
		size += p.Size
		x.numbers, x.starts = append(x.numbers, p.Number), append(x.starts, size)
		return len(x.numbers) < l.count, err
	})
	if err != nil {
		return x, err
	}
	if len(x.numbers) != l.count || size != l.size {
		return x, fmt.Errorf("upload %s has %d parts of %d bytes, not %d of %d", l.upload, len(x.numbers), size, l.count, l.size)
	}
	return l.catalog.offsets.Add(0, key, x, l.count*partOffsetBytes), nil
}

// find returns the positions of the selected parts: from first up to, but not including, end.
func (x PartOffsets) find(s PartSelection) (first, end int) {
	count := len(x.numbers)
	if s.Nth != 0 {
		return min(max(s.Nth-1, 0), count), min(max(s.Nth, 0), count)
	}
	first, _ = slices.BinarySearch(x.starts[1:], s.Offset+1)
	end, _ = slices.BinarySearch(x.starts[:count], s.Offset+s.Length)
	return first, max(first, end)
}

func (l *PartList) readRun(rows pebble.Reader, s PartSelection) (PartRun, error) {
	x, err := l.offsets(rows)
	if err != nil {
		return PartRun{}, err
	}
	first, last := x.find(s)
	end := first
	for end < last && !s.isFull(end-first, x.starts[end]-x.starts[first]) {
		end++
	}
	run := PartRun{Before: first, Offset: x.starts[first]}
	if first == end {
		return run, nil
	}
	run.Parts, err = AppendParts(make([]Part, 0, end-first), rows, l.upload, int(x.numbers[first]), l.kept, l.kept != nil, end-first)
	if err == nil && !x.describes(run, end) {
		err = fmt.Errorf("upload %s: part records %d to %d are missing or have changed", l.upload, x.numbers[first], x.numbers[end-1])
	}
	return run, err
}

// describes reports whether run ends just before position end, and its part numbers and sizes match x.
func (x PartOffsets) describes(run PartRun, end int) bool {
	if run.Before+len(run.Parts) != end {
		return false
	}
	for i := range run.Parts {
		if p, at := &run.Parts[i], run.Before+i; p.Number != x.numbers[at] || p.Size != x.starts[at+1]-x.starts[at] {
			return false
		}
	}
	return true
}
