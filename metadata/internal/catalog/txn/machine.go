package txn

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
	MaxParts        = int(layout.MaxPartNumber-layout.MinPartNumber) + 1
	expiriesPerPack = 2*MaxPackCommands + 64 // more than one pack can add
)

// Machine is the lowest layer of the state machine, which decides commands by its rows alone: no
// clock, randomness, configuration or order of a map enters, so equal logs give
// equal rows on every node.
//
// A refusal is a result. An error means this copy of the state cannot be read
// or written, or the log holds something this binary cannot read; nothing of
// the batch is kept and the node must stop using the copy.
//
// One goroutine at a time may use a machine. Readers use the rows.
type Machine struct {
	DB    *pebble.DB
	Batch *pebble.Batch // what is being applied; also shows its own writes
	Meta  Meta
	Now   time.Time // the proposer's wall clock, from the command being applied; zero if it has none

	Origin       Origin // of the command being applied
	ClockTrusted bool   // likewise; see ClockedCommand.Trusted

	Index        indexer
	Touched      [Tables]bool // cached tables that were written since the last Publish
	FeedsTouched bool         // likewise

	encoder    codec.Coder         // reused by Put; the batch copies each value
	absent     []byte              // the key of a primary row that the open batch is known to lack; see noteAbsent
	nextExpiry layout.RegistryTime // no expiry row is earlier
}

// OpenMachine reads the position of db. Set Index before the first write.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	m := &Machine{DB: db, Touched: [Tables]bool{true, true}} // these may be the rows of an installed snapshot
	_, err := GetRow(db, MetaKey(), m.Meta.Code)
	return m, err
}

// Begin opens the batch that following applies write to.
func (m *Machine) Begin() { m.Batch, m.absent = m.DB.NewIndexedBatch(), m.absent[:0] }

// CommitBatch writes the position of the last entry, and commits the batch.
func (m *Machine) CommitBatch(index, term uint64) error {
	m.Meta.Index, m.Meta.Term = index, term
	if err := m.Put(MetaKey(), m.Meta.Code); err != nil {
		return err
	}
	// Not synced: the log replays what a crash takes.
	return m.Batch.Commit(pebble.NoSync)
}

// BatchSize returns the size of the open batch in bytes.
func (m *Machine) BatchSize() int { return m.Batch.Len() }

// Once runs decide for the first command with this request ID and answers
// every later one with the same result.
func (m *Machine) Once(id layout.RequestID, decide func() (Result, error)) (Result, error) {
	return m.remember(RequestKey(id), true, decide)
}

// Firmly runs decide, unless the row says that the command was refused before,
// and remembers a refusal there. A copy of the command that was held up on its way must
// not be done after its caller has heard that it was not.
func (m *Machine) Firmly(key []byte, decide func() (Result, error)) (Result, error) {
	return m.remember(key, false, decide)
}

// remember returns the result stored under key. If there is none, it runs decide and stores the
// result: a refusal always, a success only if successes is set.
func (m *Machine) remember(key []byte, successes bool, decide func() (Result, error)) (Result, error) {
	var r Result
	if found, err := m.Get(key, r.Encode); found || err != nil {
		return r, err
	}
	r, err := decide()
	if err != nil || r.Code == CodeOK && !successes {
		return r, err
	}
	return r, m.PutFor(AttemptLifetime, key, r.Encode)
}

func (m *Machine) NextSequence() uint64 {
	m.Meta.sequence++
	return m.Meta.sequence
}

func (m *Machine) Get(key []byte, code func(*codec.Coder)) (bool, error) {
	found, err := GetRow(m.Batch, key, code)
	if !found && err == nil {
		m.noteAbsent(key)
	}
	return found, err
}

func (m *Machine) Has(key []byte) (bool, error) {
	return GetRow(m.Batch, key, nil)
}

// PutFor puts a row that is deleted once registry time has moved on by d.
func (m *Machine) PutFor(d layout.RegistryTime, key []byte, code func(*codec.Coder)) error {
	at := m.Meta.Time + d
	m.nextExpiry = min(m.nextExpiry, at)
	return errors.Join(m.Put(key, code), m.Set(ExpiryKey(at, key), nil))
}

// Digest16 shortens the encoding of a value to what a DoneRow keeps.
func Digest16(code func(*codec.Coder)) (d [16]byte, err error) {
	b, err := codec.Encode(code)
	sum := sha256.Sum256(b)
	return [16]byte(sum[:16]), err
}

// Create puts a row unless there is one.
func (m *Machine) Create(key []byte, code func(*codec.Coder), exists error) (Result, error) {
	if found, err := m.Has(key); err != nil {
		return Result{}, fmt.Errorf("create: %w", err)
	} else if found {
		return Refuse(exists), nil
	}
	return Result{}, m.Put(key, code)
}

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
