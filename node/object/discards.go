package object

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Discards maps each upload in the garbage queue to the set of its parts that an object still references. The
// other parts of these uploads are garbage and need no healing. It would be harmless to heal such a part, because
// healing cannot make a discarded part live again. Skipping it only saves work.
type Discards map[layout.UploadID]metadata.PartSet

// Has reports whether the chunks of a part are garbage.
func (d Discards) Has(p metadata.OwnedPart) bool {
	kept, found := d[p.Upload]
	return found && !kept.Has(p.Number)
}

const discardsPerRead = 4096 // queue entries

// ReadDiscards builds Discards by reading the whole garbage queue through list. Its time and memory grow with the
// queue, so background workers use a DiscardFilter instead.
func ReadDiscards(list func(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)) (Discards, error) {
	uploads := Discards{}
	for last := (*metadata.Garbage)(nil); ; {
		page, err := list(last, discardsPerRead)
		if err != nil || len(page) == 0 {
			return uploads, err
		}
		for _, g := range page {
			if g.Part == nil {
				uploads[g.Upload] = g.Kept
			}
		}
		last = &page[len(page)-1]
	}
}

// GarbageLister lists the garbage queue, as the registry does. DiscardedParts looks up individual parts in the
// registry's index, without reading the whole queue. `known` is false while the index is incomplete.
type GarbageLister interface {
	Garbage(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)
	DiscardedParts(parts []metadata.OwnedPart) (discarded []bool, known bool, err error)
}

// DiscardFilter removes the parts that are garbage from a worker's list. Each part costs a lookup in the
// registry's index, so callers should ask only about parts that need work. While the index is incomplete, the
// filter reads the whole queue once instead. Use a new filter for each scan of the part records, from one
// goroutine at a time.
type DiscardFilter struct {
	records GarbageLister
	queue   Discards // nil until the queue has been read
}

// NewDiscardFilter returns a filter. Call it before reading the parts to be filtered. The order matters if the
// index is incomplete, because NewDiscardFilter then reads the garbage queue. If the parts were read first, a
// garbage part could be freed and leave the queue between the two reads. The filter would then treat that part as
// live.
func NewDiscardFilter(records GarbageLister) *DiscardFilter {
	d := &DiscardFilter{records: records}
	_, _ = d.Live(nil) // reads the queue if necessary; after an error, the next call tries again
	return d
}

// Live returns the parts that are not garbage, in a new slice.
func (d *DiscardFilter) Live(parts []metadata.OwnedPart) (live []metadata.OwnedPart, err error) {
	discarded, known, err := d.records.DiscardedParts(parts)
	if err != nil {
		return nil, err
	}
	if !known && d.queue == nil {
		queue, err := ReadDiscards(d.records.Garbage)
		if err != nil {
			return nil, err
		}
		d.queue = queue
	}
	for i, p := range parts {
		if known && !discarded[i] || !known && !d.queue.Has(p) {
			live = append(live, p)
		}
	}
	return live, nil
}

// Has reports whether the chunks of a part are garbage.
func (d *DiscardFilter) Has(p metadata.OwnedPart) (bool, error) {
	live, err := d.Live([]metadata.OwnedPart{p})
	return err == nil && len(live) == 0, err
}

// ReencodeDrives returns how many drives are busy while a part is re-encoded from one scheme to another, in a
// cluster with the given number of drives.
func ReencodeDrives(from, to layout.Scheme, drives int) int {
	return min(int(from.Data)+to.Total(), drives)
}
