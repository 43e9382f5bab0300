package repair

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Discards holds the uploads that are in the garbage queue, each with the set of parts that an object still
// references. The other parts of these uploads are garbage and need no healing. Skipping them only saves work:
// healing such a part could not bring its record back.
type Discards map[layout.UploadID]metadata.PartSet

// Has reports whether the chunks of a part are garbage.
func (d Discards) Has(p metadata.OwnedPart) bool {
	kept, found := d[p.Upload]
	return found && !kept.Has(p.Number)
}

// ReadDiscards builds Discards by reading the whole garbage queue through list. Its time and memory grow with the
// queue, so background workers use a DiscardFilter instead.
func ReadDiscards(list func(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)) (Discards, error) {
	uploads := Discards{}
	for last := (*metadata.Garbage)(nil); ; {
		page, err := list(last, pageEntries)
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

// GarbageLister lists the garbage queue, as the registry does.
type GarbageLister interface {
	Garbage(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)
}

// discardIndex is a GarbageLister that can look up single parts.
type discardIndex interface {
	DiscardedParts(parts []metadata.OwnedPart) (discarded []bool, known bool, err error)
}

var _ discardIndex = (*metadata.Raft)(nil)

// DiscardFilter removes the parts that are garbage from a worker's list. It looks each part up in the registry's
// index, so callers should ask only about parts that need work. While the index is incomplete, it reads the whole
// queue once instead. Use one filter per pass, from one goroutine at a time.
type DiscardFilter struct {
	records GarbageLister
	queue   Discards // nil until the queue has been read
}

// NewDiscardFilter returns a filter. Call it before reading the parts to be filtered. Otherwise, without the
// index, a part that is freed between the two reads would count as live.
func NewDiscardFilter(records GarbageLister) *DiscardFilter {
	d := &DiscardFilter{records: records}
	_, _ = d.Live(nil) // reads the queue if necessary; after an error, the next call tries again
	return d
}

// Live returns the parts that are not garbage, in a new slice.
func (d *DiscardFilter) Live(parts []metadata.OwnedPart) (live []metadata.OwnedPart, err error) {
	var discarded []bool
	var known bool
	if index, ok := d.records.(discardIndex); ok {
		if discarded, known, err = index.DiscardedParts(parts); err != nil {
			return nil, err
		}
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
