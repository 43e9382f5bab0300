package txn

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
)

// Position says how much of the log a set of rows includes.
type Position struct {
	Index, Term uint64 // of the last entry; zero for empty rows
	Time        layout.RegistryTime
	Version     Version // of the cluster
}

func (m *Meta) Position() Position { return Position{m.Index, m.Term, m.Time, m.Version()} }

// Position returns the position of the machine's rows.
func (m *Machine) Position() Position { return m.Meta.Position() }

// ReadPosition returns the position of rows.
func ReadPosition(rows pebble.Reader) (Position, error) {
	var m Meta
	_, err := GetRow(rows, MetaKey(), m.Code)
	return m.Position(), err
}
