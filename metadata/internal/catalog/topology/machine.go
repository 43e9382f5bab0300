package topology

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Machine extends the registry's state machine with in-memory copies of the stored nodes, drives and placement
// groups.
type Machine struct {
	*txn.Machine
	Members map[layout.NodeID]Member
	Drives  map[layout.DriveID]Drive
	// The slices in each group, such as Slots, are shared with readers of the topology. Clone such a slice before
	// modifying it.
	Groups      []layout.Group
	Classes     map[string]layout.Class
	DriveStates map[layout.DriveID]DriveState
	Live        map[layout.Incarnation]bool

	// MembersChanged is set by changes that may affect which nodes should be Raft voters.
	// catalog.Machine.TakeChanges reports the flag to its caller and clears it.
	MembersChanged bool
}

// OpenMachine returns a Machine with the topology that is stored in db.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	below, err := txn.OpenMachine(db)
	if err != nil {
		return nil, err
	}
	m := &Machine{
		Machine:     below,
		Members:     map[layout.NodeID]Member{},
		Drives:      map[layout.DriveID]Drive{},
		Classes:     map[string]layout.Class{},
		DriveStates: map[layout.DriveID]DriveState{},
		Live:        map[layout.Incarnation]bool{},
	}
	err = errors.Join(
		txn.Each(m.DB, txn.RowMember, (*Member).Code, func(n Member) { m.Members[n.ID], m.Live[n.Incarnation] = n, true }),
		txn.Each(m.DB, txn.RowDrive, (*Drive).Code, func(s Drive) { m.Drives[s.ID] = s }),
		txn.Scan(m.DB, []byte{txn.RowGroup}, func(_, v []byte) error {
			g := layout.Group{Purpose: m.defaultPurpose()}
			err := codec.Decode(v, func(c *codec.Coder) { CodeGroup(&g, c) })
			m.Groups = append(m.Groups, g)
			return err
		}),
		m.loadMoves(),
		m.loadPurposes(),
	)
	if m.usesMarks() {
		m.readMarks()
	}
	return m, err
}
