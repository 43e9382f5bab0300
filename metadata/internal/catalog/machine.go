package catalog

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// AttemptLifetime is how long after its begin an attempt may be committed, in
// registry time. Results of commands are remembered as long. It is part of the
// state machine: every node must use the same value.
const AttemptLifetime layout.RegistryTime = 24 * 60 * 60 * 1000 // milliseconds

const (
	maxParts        = int(layout.MaxPartNumber-layout.MinPartNumber) + 1
	expiriesPerPack = 2*MaxPackCommands + 64 // more than one pack can add
)

// Machine is the state machine. It decides commands by its rows alone: no
// clock, randomness, configuration or order of a map enters, so equal logs give
// equal rows on every node.
//
// A refusal is a result. An error means this copy of the state cannot be read
// or written, or the log holds something this binary cannot read; nothing of
// the batch is kept and the node must stop using the copy.
//
// One goroutine at a time may use a machine. Readers use the rows.
type Machine struct {
	db    *pebble.DB
	batch *pebble.Batch // what is being applied; also shows its own writes
	meta  meta
	now   time.Time // the proposer's wall clock, from the command being applied; zero if it has none

	origin       Origin     // of the command being applied
	hub          *Hub       // nil: nobody listens
	announced    []*Changes // for the hub, at the next Publish
	committed    int        // how many of them are from committed batches
	feedsTouched bool       // since the last Publish

	index   indexer
	encoder codec.Coder // reused by put; the batch copies each value

	// Copies of rows, rebuilt by load.
	members map[layout.NodeID]Member
	stores  map[layout.StoreID]Store
	groups  []layout.Group // slices in them are never written again: others hold them
	classes map[string]layout.Class
	duties  map[layout.StoreID]Duty
	live    map[layout.Incarnation]bool

	limitedUsers map[string]bool // those with a rowQuota, so that writes of the others need not look for one

	indexState    indexState // a copy of the rowIndex
	indexStepRows int        // indexStepRows, except in tests
	tallies       tallySet   // by key: what the open batch adds to each rowTally
	absent        []byte     // the key of a primary row that the open batch is known to lack; see noteAbsent

	touched [tables]bool // cached tables that were written since the last Publish

	nextExpiry     layout.RegistryTime // no expiry row is earlier
	membersChanged bool                // since the last TakeChanges
	changed        bool                // by a command, likewise
	displaced      []Displaced         // likewise
	digestDue      bool                // the entry just applied asks for a digest of the rows after it
}

// OpenMachine reads what db holds.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	m := &Machine{
		db:      db,
		changed: true,
		touched: [tables]bool{true, true}, // these may be the rows of an installed snapshot
		members: map[layout.NodeID]Member{},
		stores:  map[layout.StoreID]Store{},
		duties:  map[layout.StoreID]Duty{},
		classes: map[string]layout.Class{},
		live:    map[layout.Incarnation]bool{},
		tallies: tallySet{},

		indexStepRows: indexStepRows,
	}
	if _, err := getRow(db, metaKey(), m.meta.code); err != nil {
		return nil, err
	}
	m.index = m
	return m, errors.Join(m.loadTopology(), m.loadObjects())
}

func (m *Machine) loadObjects() (err error) {
	m.indexState, err = readIndexState(m.db)
	return errors.Join(err, m.loadLimitedUsers())
}

func (m *Machine) loadTopology() error {
	return errors.Join(
		each(m.db, rowMember, (*Member).code, func(n Member) { m.members[n.ID], m.live[n.Incarnation] = n, true }),
		each(m.db, rowStore, (*Store).code, func(s Store) { m.stores[s.ID] = s }),
		scan(m.db, []byte{rowGroup}, func(_, v []byte) error {
			g := layout.Group{Purpose: m.purpose()}
			err := codec.Decode(v, func(c *codec.Coder) { codeGroup(&g, c) })
			m.groups = append(m.groups, g)
			return err
		}),
		m.loadMoves(),
		m.loadPurposes(),
	)
}

// Begin opens the batch that following applies write to.
func (m *Machine) Begin() { m.batch, m.absent = m.db.NewIndexedBatch(), m.absent[:0] }

// Commit makes the batch visible, together with the index and term of its last entry.
func (m *Machine) Commit(index, term uint64) error {
	if err := m.flushTallies(); err != nil {
		return err
	}
	m.committed = len(m.announced)
	return m.commitBatch(index, term)
}

// commitBatch writes the position of the last entry, and commits the batch.
func (m *Machine) commitBatch(index, term uint64) error {
	m.meta.index, m.meta.term = index, term
	if err := m.put(metaKey(), m.meta.code); err != nil {
		return err
	}
	// Not synced: the log replays what a crash takes.
	return m.batch.Commit(pebble.NoSync)
}

// Abandon discards the batch.
func (m *Machine) Abandon() error {
	clear(m.tallies)
	m.announced = m.announced[:m.committed]
	return m.batch.Close()
}

// BatchSize returns the size of the open batch in bytes.
func (m *Machine) BatchSize() int { return m.batch.Len() }

// TakeChanges reports what has happened since the last call: whether commands were applied,
// whether the membership changed, and which new chunks are displaced.
func (m *Machine) TakeChanges() (rows, members bool, displaced []Displaced) {
	rows, members, displaced = m.changed, m.membersChanged, m.displaced
	m.changed, m.membersChanged, m.displaced = false, false, nil
	return rows, members, displaced
}

// ApplyPack decides the commands of one log entry in order.
func (m *Machine) ApplyPack(data []byte) ([]Result, error) {
	p, err := decodePack(data)
	if err != nil {
		return nil, err
	}
	m.meta.time = max(m.meta.time, p.Time)
	if err := m.expire(); err != nil {
		return nil, err
	}
	m.changed = m.changed || len(p.Commands) > 0
	results := make([]Result, len(p.Commands))
	for i, b := range p.Commands {
		cmd, _, err := DecodeCommand(b)
		if err != nil {
			return nil, err
		}
		if results[i], err = m.dispatch(cmd); err != nil {
			return nil, fmt.Errorf("command kind %d: %w", cmd.kind(), err)
		}
	}
	return results, nil
}

// once runs decide for the first command with this request ID and answers
// every later one with the same result.
func (m *Machine) once(id layout.RequestID, decide func() (Result, error)) (Result, error) {
	return m.remember(requestKey(id), true, decide)
}

// firmly runs decide, unless the row says that the command was refused before,
// and remembers a refusal there. A copy of the command that was held up on its way must
// not be done after its caller has heard that it was not.
func (m *Machine) firmly(key []byte, decide func() (Result, error)) (Result, error) {
	return m.remember(key, false, decide)
}

// remember returns the result stored under key. If there is none, it runs decide and stores the
// result: a refusal always, a success only if successes is set.
func (m *Machine) remember(key []byte, successes bool, decide func() (Result, error)) (Result, error) {
	var r Result
	if found, err := m.get(key, r.Encode); found || err != nil {
		return r, err
	}
	r, err := decide()
	if err != nil || r.Code == codeOK && !successes {
		return r, err
	}
	return r, m.putFor(AttemptLifetime, key, r.Encode)
}

func (m *Machine) nextSequence() uint64 {
	m.meta.sequence++
	return m.meta.sequence
}

func (m *Machine) get(key []byte, code func(*codec.Coder)) (bool, error) {
	found, err := getRow(m.batch, key, code)
	if !found && err == nil {
		m.noteAbsent(key)
	}
	return found, err
}

func (m *Machine) has(key []byte) (bool, error) {
	return getRow(m.batch, key, nil)
}

// putFor puts a row that is deleted once registry time has moved on by d.
func (m *Machine) putFor(d layout.RegistryTime, key []byte, code func(*codec.Coder)) error {
	at := m.meta.time + d
	m.nextExpiry = min(m.nextExpiry, at)
	return errors.Join(m.put(key, code), m.set(expiryKey(at, key), nil))
}

// digest16 shortens the encoding of a value to what a doneRow keeps.
func digest16(code func(*codec.Coder)) (d [16]byte, err error) {
	b, err := codec.Encode(code)
	sum := sha256.Sum256(b)
	return [16]byte(sum[:16]), err
}

// create puts a row unless there is one.
func (m *Machine) create(key []byte, code func(*codec.Coder), exists error) (Result, error) {
	if found, err := m.has(key); err != nil {
		return Result{}, fmt.Errorf("create: %w", err)
	} else if found {
		return refuse(exists), nil
	}
	return Result{}, m.put(key, code)
}

func (m *Machine) dispatch(cmd Command) (Result, error) { return cmd.apply(m) }
