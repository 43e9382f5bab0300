package catalog

import (
	"bytes"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The index is built in steps, in the order of the primary rows. Writes maintain it only for the
// rows that the steps have passed, so each row counts once whatever happens between two steps.

// Limits of one step. They are part of the state machine: every node must use the same values.
const (
	indexStepRows  = 1000
	indexStepBytes = 1 << 20 // of primary rows
)

// maxCursorSize is more than the longest key of a primary row, a version's with an escaped key.
const maxCursorSize = 3 * maxKeySize

// indexState is the value of the rowIndex. Without that row, the index covers nothing.
type indexState struct {
	Complete bool
	Cursor   []byte // the last key that is covered; empty if Complete
	Rows     uint64 // primary rows that the steps have read
}

func (s *indexState) code(c *codec.Coder) {
	c.Bool(&s.Complete)
	c.Bytes(&s.Cursor, maxCursorSize)
	c.Uint(&s.Rows)
}

// covers reports whether the index includes the row with a key, if there is one.
func (s *indexState) covers(key []byte) bool {
	return indexed(key) && (s.Complete || bytes.Compare(key, s.Cursor) <= 0)
}

func indexKey() []byte { return []byte{rowIndex} }

func readIndexState(rows pebble.Reader) (s indexState, err error) {
	_, err = getRow(rows, indexKey(), s.code)
	return s, err
}

// indexComplete reports whether a query may use the index. Ask the snapshot that the query reads,
// because Reindex can clear the index at any time.
func indexComplete(rows pebble.Reader) (bool, error) {
	s, err := readIndexState(rows)
	return s.Complete, err
}

// buildIndex takes one step, if the cursor is still From. A duplicate therefore does nothing.
type buildIndex struct {
	From []byte
}

func (*buildIndex) kind() commandKind     { return kindBuildIndex }
func (x *buildIndex) code(c *codec.Coder) { c.Bytes(&x.From, maxCursorSize) }

func (x *buildIndex) apply(m *Machine) (r Result, err error) {
	if !m.indexState.Complete && bytes.Equal(x.From, m.indexState.Cursor) {
		if err := m.stepIndex(); err != nil {
			return r, err
		}
	}
	r.Payload, err = codec.Encode(func(c *codec.Coder) { c.Bool(&m.indexState.Complete) })
	return r, err
}

// stepIndex adds the primary rows after the cursor to the index, up to the limits of a step.
func (m *Machine) stepIndex() error {
	var found []derived
	var last []byte
	size, more := 0, false
	visit := func(key, value []byte) error {
		if more = len(found) == m.indexStepRows || size >= indexStepBytes; more {
			return errStop
		}
		d, err := derive(key, value, m.schemeOf)
		found, last, size = append(found, d), append(last[:0], key...), size+len(key)+len(value)
		return err
	}
	next := append(bytes.Clone(m.indexState.Cursor), 0)
	for _, kind := range primaryKinds {
		if more || kind < next[0] {
			continue
		}
		from := []byte{kind}
		if kind == next[0] {
			from = next
		}
		if err := scanRange(m.batch, from, []byte{kind + 1}, visit); err != nil {
			return err
		}
	}
	for _, d := range found {
		if err := m.changeIndex(derived{}, d); err != nil {
			return err
		}
	}
	if !more {
		last = nil
	}
	m.indexState = indexState{Complete: !more, Cursor: last, Rows: m.indexState.Rows + uint64(len(found))}
	return m.put(indexKey(), m.indexState.code)
}

// clearIndex deletes the index, so that it is built again.
type clearIndex struct {
	Request layout.RequestID
}

func (*clearIndex) kind() commandKind     { return kindClearIndex }
func (x *clearIndex) code(c *codec.Coder) { c.Fixed(x.Request[:]) }

func (x *clearIndex) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		m.indexState = indexState{}
		clear(m.tallies)
		return Result{}, errors.Join(m.deleteKind(rowReference), m.deleteKind(rowPending), m.deleteKind(rowTally), m.delete(indexKey()))
	})
}

// IndexStatus says how far the registry's index is built. Until it is complete, queries scan.
type IndexStatus struct {
	Complete bool
	Rows     uint64 // objects, versions, parts and garbage entries that the build has read
}

// IndexStatus returns the state of the index in this node's copy, which may lag.
func (r *Catalog) IndexStatus() (IndexStatus, error) {
	s, err := r.localIndexState()
	return IndexStatus{s.Complete, s.Rows}, err
}

func (r *Catalog) localIndexState() (s indexState, err error) {
	if err := r.replica.InService(); err != nil {
		return s, err
	}
	_, err = localRow(r.replica, indexKey(), s.code)
	return s, err
}

// BuildIndex takes one step in building the index, and reports whether it is complete. The leader
// calls it automatically. It proposes nothing if this node's copy has a complete index.
func (r *Catalog) BuildIndex(ctx context.Context) (complete bool, err error) {
	s, err := r.localIndexState()
	if err != nil || s.Complete {
		return s.Complete, err
	}
	err = r.proposeFor(ctx, &buildIndex{From: s.Cursor}, func(c *codec.Coder) { c.Bool(&complete) })
	return complete, err
}

// Reindex deletes the index. The leader then builds it again from the primary rows.
func (r *Catalog) Reindex(ctx context.Context) error {
	if err := r.do(ctx, &clearIndex{Request: layout.NewRequestID()}); err != nil {
		return err
	}
	return r.replica.Sync(ctx) // or IndexStatus on a follower could still report the old index
}
