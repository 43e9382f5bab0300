package objects

import (
	"errors"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// The state machine is built in layers. Each catalog package has a Machine type that embeds the Machine of the
// layer below. Commands write rows (key-value pairs) to an open Pebble batch, which Commit then commits.

// Machine is the layer of the state machine that applies commands on buckets and objects. It also maintains the
// index, a set of derived rows and counters that lets background tasks find their work without scanning all
// objects (see Derive). Through a Hub, it reports changes to subscribers on this node. See txn.Machine for the
// rules that all layers follow.
type Machine struct {
	*access.Machine

	hub       *Hub       // receives the changes; nil until Hub.Attach is called
	announced []*Changes // the changes that the next Publish passes to hub
	committed int        // how many elements of announced belong to committed batches

	limitedUsers map[string]bool // the users that have a quota; for all other users, a write skips reading the quota

	IndexState    IndexState // how far the index is built; an in-memory copy of the stored value
	IndexStepRows int        // how many rows one step of building the index reads; only tests change it
	Tallies       TallySet   // what the open batch adds to each counter of the index
	// Displaced lists chunks of new parts that must be rebuilt because their slot moved during the upload.
	// catalog.Machine.TakeChanges clears the list.
	Displaced []Displaced

	shortfalls []Shortfall // see TakeShortfalls
}

// Publish invalidates the cached query results whose rows have changed since the last call, and passes the changes
// to the attached Hub. Call it after OpenMachine and after Commit.
//
// Reads and proposals wait until the state machine has applied a given log index. Publish must run before those
// waiting goroutines are woken, because they could otherwise get outdated results from the cache.
func (m *Machine) Publish(g *txn.Generations) {
	m.RaiseGenerations(g)
	m.publishFeeds()
	clear(m.FeedsTouched)
}

// OpenMachine returns a Machine that continues from the last log entry applied to db.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	below, err := topology.OpenMachine(db)
	if err != nil {
		return nil, err
	}
	limited := &access.Machine{Machine: below, MaxRows: access.MaxOfAKind, Counts: map[string]access.RowCount{}}
	m := &Machine{Machine: limited, Tallies: TallySet{}, IndexStepRows: IndexStepRows}
	m.Index = m
	m.IndexState, err = ReadIndexState(db)
	return m, errors.Join(err, m.loadLimitedUsers())
}

// Commit commits the open Pebble batch, together with the index and term of the last applied log entry.
func (m *Machine) Commit(index, term uint64) error {
	if err := m.flushTallies(); err != nil {
		return err
	}
	m.committed = len(m.announced)
	return m.CommitBatch(index, term)
}

// Abandon discards the open Pebble batch.
func (m *Machine) Abandon() error {
	clear(m.Tallies)
	clear(m.Counts)
	m.announced = m.announced[:m.committed]
	return m.Batch.Close()
}
