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

// The registry's state is a set of rows, which are key-value pairs in Pebble. A node proposes a command again if
// the outcome is unknown, so the log may contain duplicates of a command. Most commands therefore carry a request
// ID. The state machine stores a command's result under that ID, and answers a duplicate with the stored result.

// AttemptLifetime is how long an attempt (one try to upload a part) may be committed after it began. Results of
// commands are stored for the same time. It is measured in registry time, the monotonic clock that log entries
// carry. Every node must use the same value, because the state machine's decisions depend on it.
const AttemptLifetime layout.RegistryTime = 24 * 60 * 60 * 1000 // milliseconds

const (
	MaxParts = int(layout.MaxPartNumber-layout.MinPartNumber) + 1
	// expiriesPerBatch is the maximum number of expired rows that one call of Expire deletes. Expire is called
	// once for each log entry. One entry creates fewer expiring rows than this, so expired rows do not accumulate.
	expiriesPerBatch = 2*MaxBatchCommands + 64
)

// Machine is the base of the state machine. It reads and writes rows, and stores the results of commands.
// The Machine types of the other catalog packages embed it.
//
// The state machine must be deterministic (safety rule 5). A command's effect may depend only on the command and
// the rows, never on a local clock, randomness, configuration or map order. Equal logs then produce equal rows on
// every node.
//
// A command that is refused returns a Result with an error code, and a nil error. A non-nil error means that this
// copy of the state cannot be read or written, or that the log contains something that this binary cannot decode.
// The caller must then discard the batch and stop using the copy.
//
// Only one goroutine at a time may use a Machine. Queries read the database directly. Nothing else may write to the
// database while the Machine is in use, because the Machine caches rows.
type Machine struct {
	DB    *pebble.DB
	Batch *pebble.Batch // the uncommitted writes; reads from it see those writes and DB
	Meta  Meta
	// the wall-clock time that the proposer put in the command being applied; zero if the command carries no time
	Now time.Time

	Origin Origin // the client request that caused the command being applied
	// ClockTrusted is true if the proposer of the command being applied has the setting trust_clock. An S3 Object
	// Lock retention then ends as soon as the field Now reaches its date, regardless of how much registry time has
	// passed.
	ClockTrusted bool

	Index indexer
	// Touched has one flag for each table, which is a group of rows whose query results are cached. The flag is
	// set when a row of the table is written. RaiseGenerations invalidates the caches of the flagged tables and
	// clears the flags.
	Touched      [Tables]bool
	FeedsTouched BucketSet // the buckets whose row, settings, feeds or consumers were written since the last Publish

	AccessDeletes uint64 // counts the deletes of users, access keys and items since the machine was opened

	encoder    codec.Coder         // reused by Put; the batch copies each value
	decoder    codec.Coder         // reused by Get
	absent     []byte              // a key that was just found to have no row; see noteAbsent
	nextExpiry layout.RegistryTime // no row expires before this time

	// These answer lookups without Pebble. They include the writes of the open batch.
	hot   hotRows
	fresh freshKeys

	filters        tableFilters
	batchCommitted bool // whether Batch was committed since the last Begin
}

// OpenMachine returns a Machine that continues from the last log entry applied to db. Before the first write, the
// caller must set the field Index, whose hooks keep derived rows up to date.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	m := &Machine{DB: db, Touched: [Tables]bool{true, true}} // marks all cached queries as outdated, because db may be a newly installed Raft snapshot
	_, err := GetRow(db, MetaKey(), m.Meta.Code)
	return m, err
}

// Begin opens the Pebble batch that the following commands write to.
func (m *Machine) Begin() {
	if m.batchCommitted {
		m.Batch.Reset()
	} else { // the writes of the last batch were discarded, so forget what was learned from them
		m.Batch = m.DB.NewIndexedBatch()
		m.hot = hotRows{}
		m.fresh = freshKeys{}
	}
	m.batchCommitted = false
	m.absent = m.absent[:0]
}

// CommitBatch records the index and term of the last applied log entry, and commits the batch.
func (m *Machine) CommitBatch(index, term uint64) error {
	m.Meta.Index, m.Meta.Term = index, term
	if err := m.Put(MetaKey(), m.Meta.Code); err != nil {
		return err
	}
	// The write is not synced. After a crash, the lost entries are applied again from the Raft log.
	err := m.Batch.Commit(pebble.NoSync)
	m.batchCommitted = err == nil
	return err
}

// BatchSize returns the size of the open batch in bytes.
func (m *Machine) BatchSize() int { return m.Batch.Len() }

// Once makes a command idempotent. It calls decide for the first command with the given request ID and stores the
// result. For every later command with that ID, it returns the stored result.
func (m *Machine) Once(id layout.RequestID, decide func() (Result, error)) (Result, error) {
	return m.remember(RequestKey(id), true, decide)
}

// Firmly is like Once, but stores the result under the given key instead of a request ID, and only if the command
// is refused. Use it for a command that can tell from the existing rows that it has already succeeded, and so
// needs no stored result for a success. A refusal writes no such rows. It must be stored, because a delayed
// duplicate must not succeed after the client was told that the command failed.
func (m *Machine) Firmly(key []byte, decide func() (Result, error)) (Result, error) {
	return m.remember(key, false, decide)
}

// remember returns the result stored under key. If there is none, it calls `decide` and returns that result. It
// always stores a refusal, and stores a success only if `successes` is true.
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

// NextSequence returns a new number for ordering uploads or garbage entries.
func (m *Machine) NextSequence() uint64 {
	m.Meta.sequence++
	return m.Meta.sequence
}

// PutFor is like Put, but the row is deleted once registry time has advanced by d.
func (m *Machine) PutFor(d layout.RegistryTime, key []byte, code func(*codec.Coder)) error {
	at := m.Meta.Time + d
	m.nextExpiry = min(m.nextExpiry, at)
	return errors.Join(m.Put(key, code), m.Set(ExpiryKey(at, key), nil))
}

// Digest16 returns the first 16 bytes of the SHA-256 hash of a value's encoding.
func Digest16(code func(*codec.Coder)) (d [16]byte, err error) {
	b, err := codec.Encode(code)
	sum := sha256.Sum256(b)
	return [16]byte(sum[:16]), err
}

// Create writes a new row. If the key already has a row, Create refuses the command with the error `exists`.
func (m *Machine) Create(key []byte, code func(*codec.Coder), exists error) (Result, error) {
	if found, err := m.Has(key); err != nil {
		return Result{}, fmt.Errorf("create: %w", err)
	} else if found {
		return Refuse(exists), nil
	}
	return Result{}, m.Put(key, code)
}

// Position identifies the last log entry that was applied to a copy of the registry, and gives the registry time
// and cluster version after that entry.
type Position struct {
	Index, Term uint64 // identify the last applied entry; zero if none was applied
	Time        layout.RegistryTime
	Version     Version // the cluster version
}

func (m *Meta) Position() Position { return Position{m.Index, m.Term, m.Time, m.Version()} }

// Position returns the position of the machine's rows.
func (m *Machine) Position() Position { return m.Meta.Position() }

// ReadPosition returns the Position that is stored in the given database or snapshot.
func ReadPosition(rows pebble.Reader) (Position, error) {
	var m Meta
	_, err := GetRow(rows, MetaKey(), m.Code)
	return m.Position(), err
}
