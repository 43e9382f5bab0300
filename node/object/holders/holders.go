// Package holders locates the drives that hold a chunk. Reads, healing and garbage collection all
// use it, so they look in the same places.
package holders

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// Drives finds the stores of a part's chunks.
type Drives interface {
	// Holder returns the store that holds chunk i.
	Holder(l layout.Layout, i int) (chunkstore.Store, error)
	// Formers returns the stores that may have chunk i while the holder has not:
	// those before it, as long as the slot is unsettled.
	Formers(l layout.Layout, i int) []chunkstore.Store
}

// Open opens chunk i with its holder, or else with a former one.
func Open(ctx context.Context, s Drives, l layout.Layout, i int, first, count int64) (chunkstore.Reader, error) {
	drive, err := s.Holder(l, i)
	if err == nil {
		var r chunkstore.Reader
		if r, err = drive.Open(ctx, l.Chunk(i), first, count); err == nil {
			return r, nil
		}
	}
	for _, former := range s.Formers(l, i) {
		r, formerErr := former.Open(ctx, l.Chunk(i), first, count)
		if formerErr == nil {
			return r, nil
		}
		err = errors.Join(err, formerErr)
	}
	return nil, err
}

// Lookup finds the stores in what a node believes now. It implements Stores.
type Lookup struct {
	View  func() *layout.View
	Drive func(layout.DriveID) (chunkstore.Store, error) `json:"Store"` // of this node or another
	Links *links.Monitor                                 // nil: Prefer has no preference
	// Encrypted says that nodes use TLS. Fetching a chunk then costs more than decoding it, even on one host.
	Encrypted bool
}

// ID returns which store holds chunk i, zero if its slot has none yet or the part awaits its data;
// known is false if this node has not heard of the chunk's group yet.
func (f *Lookup) ID(l layout.Layout, i int) (id layout.DriveID, known bool) {
	view := f.View()
	group, known := view.GroupOf(l)
	if !known || int(l.Slots[i]) >= len(group.Slots) {
		return id, layout.AwaitsData(view.Groups, l)
	}
	return group.Slots[l.Slots[i]], true
}

// Holder implements Stores.
func (f *Lookup) Holder(l layout.Layout, i int) (chunkstore.Store, error) {
	id, known := f.ID(l, i)
	if !known {
		return nil, fmt.Errorf("placement group %d is not known to this node yet: %w", l.Group, chunkstore.ErrUnavailable)
	}
	if id.IsZero() && layout.AwaitsData(f.View().Groups, l) {
		return nil, fmt.Errorf("the data has not been restored from the backup yet: %w", chunkstore.ErrUnavailable)
	}
	if id.IsZero() {
		return nil, fmt.Errorf("slot %d of group %d has no drive yet: %w", l.Slots[i], l.Group, chunkstore.ErrNotFound)
	}
	return f.Drive(id)
}

// Formers implements Stores.
func (f *Lookup) Formers(l layout.Layout, i int) (formers []chunkstore.Store) {
	group, _ := f.View().GroupOf(l)
	for _, id := range group.Formers(l.Slots[i]) {
		if drive, err := f.Drive(id); err == nil {
			formers = append(formers, drive)
		}
	}
	return formers
}
