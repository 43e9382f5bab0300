package objects

import (
	"errors"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Machine adds the index, the counters and the feeds to the state machine.
type Machine struct {
	*access.Machine

	hub       *Hub       // nil: nobody listens
	announced []*Changes // for the hub, at the next Publish
	committed int        // how many of them are from committed batches

	limitedUsers map[string]bool // those with a RowQuota, so that writes of the others need not look for one

	IndexState    IndexState  // a copy of the RowIndex
	IndexStepRows int         // IndexStepRows, except in tests
	Tallies       TallySet    // by key: what the open batch adds to each RowTally
	Displaced     []Displaced // since the last TakeChanges
}

// Publish raises the generation of each table that has changed since the last call. Call it after
// OpenMachine and Commit, and before a Sync or Propose can return because of the new rows. It also
// passes the changes to the attached Hub.
func (m *Machine) Publish(g *txn.Generations) {
	wake := m.FeedsTouched || m.Touched[txn.BucketTable]
	m.RaiseGenerations(g)
	m.publishFeeds(wake)
}

// OpenMachine reads what db holds.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	below, err := topology.OpenMachine(db)
	if err != nil {
		return nil, err
	}
	m := &Machine{Machine: &access.Machine{Machine: below}, Tallies: TallySet{}, IndexStepRows: IndexStepRows}
	m.Index = m
	m.IndexState, err = ReadIndexState(db)
	return m, errors.Join(err, m.loadLimitedUsers())
}

// Commit makes the batch visible, together with the index and term of its last entry.
func (m *Machine) Commit(index, term uint64) error {
	if err := m.flushTallies(); err != nil {
		return err
	}
	m.committed = len(m.announced)
	return m.CommitBatch(index, term)
}

// Abandon discards the batch.
func (m *Machine) Abandon() error {
	clear(m.Tallies)
	m.announced = m.announced[:m.committed]
	return m.Batch.Close()
}
