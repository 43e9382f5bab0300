package maintenance

import (
	"bytes"
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// BuildIndex is the command that takes one step in building the registry's secondary index, which speeds up
// lookups and counting. The index is derived from the primary rows, the key-value pairs that hold the objects,
// versions, parts and entries of the garbage queue. A cursor marks the last primary row that has been indexed. The
// command does nothing unless the cursor equals the command's From field, so a duplicate is harmless. See
// "Building the index" in DESIGN.md.
type BuildIndex struct {
	From []byte
}

func (*BuildIndex) CommandKind() txn.Kind { return txn.KindBuildIndex }
func (x *BuildIndex) Code(c *codec.Coder) { c.Bytes(&x.From, objects.MaxCursorSize) }

func (x *BuildIndex) Apply(m *objects.Machine) (r txn.Result, err error) {
	if !m.IndexState.Complete && bytes.Equal(x.From, m.IndexState.Cursor) {
		if err := StepIndex(m); err != nil {
			return r, err
		}
	}
	r.Payload, err = codec.Encode(func(c *codec.Coder) { c.Bool(&m.IndexState.Complete) })
	return r, err
}

// StepIndex adds the primary rows after the cursor to the index, and advances the cursor. It stops after
// m.IndexStepRows rows or objects.IndexStepBytes bytes.
func StepIndex(m *objects.Machine) error {
	var found []objects.Derived
	var last []byte
	size, more := 0, false
	visit := func(key, value []byte) error {
		if more = len(found) == m.IndexStepRows || size >= objects.IndexStepBytes; more {
			return txn.ErrStop
		}
		d, err := objects.Derive(key, value, m.PurposeOf)
		found, last, size = append(found, d), append(last[:0], key...), size+len(key)+len(value)
		return err
	}
	next := append(bytes.Clone(m.IndexState.Cursor), 0)
	for _, kind := range txn.PrimaryKinds {
		if more || kind < next[0] {
			continue
		}
		from := []byte{kind}
		if kind == next[0] {
			from = next
		}
		if err := txn.ScanRange(m.Batch, from, []byte{kind + 1}, visit); err != nil {
			return err
		}
	}
	for _, d := range found {
		if err := m.ChangeIndex(objects.Derived{}, d); err != nil {
			return err
		}
	}
	if !more {
		last = nil
	}
	m.IndexState = objects.IndexState{Complete: !more, Cursor: last, Rows: m.IndexState.Rows + uint64(len(found))}
	return m.Put(objects.IndexKey(), m.IndexState.Code)
}

// ClearIndex is the command that deletes the index, so that the leader builds it again.
type ClearIndex struct {
	Request layout.RequestID
}

func (*ClearIndex) CommandKind() txn.Kind { return txn.KindClearIndex }
func (x *ClearIndex) Code(c *codec.Coder) { c.Fixed(x.Request[:]) }

func (x *ClearIndex) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		m.IndexState = objects.IndexState{}
		clear(m.Tallies)
		return txn.Result{}, errors.Join(m.DeleteKind(txn.RowReference), m.DeleteKind(txn.RowPending), m.DeleteKind(txn.RowTally), m.Delete(objects.IndexKey()))
	})
}

// IndexStatus reports the progress of building the index. Until the index is complete, queries scan the primary
// rows instead.
type IndexStatus struct {
	Complete bool
	Rows     uint64 // objects, versions, parts and garbage entries that the build has read
}

// IndexStatus returns the state of the index in this node's copy of the registry, which may lag.
func (r *Catalog) IndexStatus() (IndexStatus, error) {
	s, err := r.localIndexState()
	return IndexStatus{s.Complete, s.Rows}, err
}

func (r *Catalog) localIndexState() (s objects.IndexState, err error) {
	if err := r.db.Replica.InService(); err != nil {
		return s, err
	}
	_, err = txn.LocalRow(r.db.Replica, objects.IndexKey(), s.Code)
	return s, err
}

// BuildIndex takes one step in building the index, and reports whether it is complete. The leader
// calls it automatically. It proposes nothing if this node's copy has a complete index.
func (r *Catalog) BuildIndex(ctx context.Context) (complete bool, err error) {
	s, err := r.localIndexState()
	if err != nil || s.Complete {
		return s.Complete, err
	}
	err = r.db.ProposeFor(ctx, &BuildIndex{From: s.Cursor}, func(c *codec.Coder) { c.Bool(&complete) })
	return complete, err
}

// Reindex deletes the index. The leader then builds it again from the primary rows.
func (r *Catalog) Reindex(ctx context.Context) error {
	if err := r.db.Do(ctx, &ClearIndex{Request: layout.NewRequestID()}); err != nil {
		return err
	}
	return r.db.Replica.Sync(ctx) // wait until this node has applied the command, so that IndexStatus does not report the old index
}
