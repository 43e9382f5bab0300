package topology

import (
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// ForgetMachines removes all nodes and drives, their events, and the scheme that was chosen for them. The placement
// groups stay, without slots, because part records reference them. Each keeps its own scheme, from which the index is
// derived. The cluster version must be at least 10.
func ForgetMachines(m *Machine) error {
	var errs []error
	for _, kind := range []byte{txn.RowMember, txn.RowDrive, txn.RowDriveState, txn.RowClass, txn.RowEvent} {
		errs = append(errs, m.DeleteKind(kind))
	}
	clear(m.Members)
	clear(m.Live)
	clear(m.Drives)
	clear(m.DriveStates)
	clear(m.Classes)
	for i, old := range m.Groups {
		g := layout.Group{ID: old.ID, Epoch: old.Epoch + 1, Purpose: old.Purpose, Halves: old.Halves}
		g.Ended, g.AwaitsData = true, true
		m.Groups[i] = g
		errs = append(errs, m.PutGroupRows(g))
	}
	m.Meta.Scheme = layout.Scheme{}
	m.Meta.TopologyVersion++
	return errors.Join(errs...)
}
