package holders

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// A chunk is with the holder of its slot, or with who held the slot before, until that
// has settled.
func TestChunksAreFoundWhereTheyWere(t *testing.T) {
	now, before := layout.NewDriveID(), layout.NewDriveID()
	drives := map[layout.DriveID]*chunkstore.Memory{now: chunkstore.NewMemory(), before: chunkstore.NewMemory()}
	group := layout.Group{Slots: []layout.DriveID{now}}
	lookup := &Lookup{
		View:  func() *layout.View { return &layout.View{Groups: []layout.Group{group}} },
		Drive: func(id layout.DriveID) (chunkstore.Store, error) { return drives[id], nil },
	}
	l := layout.Layout{Attempt: layout.NewAttemptID(1, 1, 1), Scheme: layout.Scheme{Data: 1}, Size: 1, Slots: []uint8{0}}
	w, err := drives[before].Create(t.Context(), l.Chunk(0), nil)
	if err == nil {
		err = errors.Join(w.WriteBlock([]byte{1}), w.Commit())
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), lookup, l, 0, 0, 1); !errors.Is(err, chunkstore.ErrNotFound) {
		t.Errorf("a chunk that is not with the only holder: %v", err)
	}
	group.Moves = []layout.Move{{Former: before, Epoch: 2}}
	r, err := Open(t.Context(), lookup, l, 0, 0, 1)
	if err != nil {
		t.Fatalf("a chunk that is with the former holder: %v", err)
	}
	r.Close()
	l.Group = 1
	if _, err := Open(t.Context(), lookup, l, 0, 0, 1); !errors.Is(err, chunkstore.ErrUnavailable) {
		t.Errorf("a chunk of a group nobody has heard of: %v", err)
	}
}
