package catalog

import (
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Machine is the whole state machine. See txn.Machine for its rules.
type Machine struct {
	*objects.Machine
	changed   bool // by a command, since the last TakeChanges
	digestDue bool // the entry just applied asks for a digest of the rows after it
}

// OpenMachine reads what db holds.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	below, err := objects.OpenMachine(db)
	return &Machine{Machine: below, changed: true}, err
}

// TakeChanges reports what has happened since the last call: whether commands were applied,
// whether the membership changed, and which new chunks are displaced.
func (m *Machine) TakeChanges() (rows, members bool, displaced []objects.Displaced) {
	rows, members, displaced = m.changed, m.MembersChanged, m.Displaced
	m.changed, m.MembersChanged, m.Displaced = false, false, nil
	return rows, members, displaced
}

// ApplyPack decides the commands of one log entry in order.
func (m *Machine) ApplyPack(data []byte) ([]txn.Result, error) {
	p, err := txn.DecodePack(data)
	if err != nil {
		return nil, err
	}
	m.Meta.Time = max(m.Meta.Time, p.Time)
	if err := m.Expire(); err != nil {
		return nil, err
	}
	m.changed = m.changed || len(p.Commands) > 0
	results := make([]txn.Result, len(p.Commands))
	for i, b := range p.Commands {
		cmd, _, err := DecodeCommand(b)
		if err != nil {
			return nil, err
		}
		if results[i], err = m.dispatch(cmd); err != nil {
			return nil, fmt.Errorf("command kind %d: %w", cmd.CommandKind(), err)
		}
	}
	return results, nil
}

// commandOf is a command that is applied to one layer of the state machine.
type commandOf[M any] interface {
	Apply(*M) (txn.Result, error)
}

// dispatch applies a command to the layer that it asks for.
func (m *Machine) dispatch(cmd txn.Command) (txn.Result, error) {
	switch x := cmd.(type) {
	case *txn.ClockedCommand:
		return m.applyClocked(x)
	case commandOf[objects.Machine]:
		return x.Apply(m.Machine)
	case commandOf[access.Machine]:
		return x.Apply(m.Machine.Machine)
	case commandOf[topology.Machine]:
		return x.Apply(m.Machine.Machine.Machine)
	case commandOf[Machine]:
		return x.Apply(m)
	}
	return txn.Result{}, fmt.Errorf("%T has no Apply method", cmd)
}

func (m *Machine) applyClocked(x *txn.ClockedCommand) (txn.Result, error) {
	if replaced, err := txn.AnyReplaced(m.Batch, x.Buckets); replaced || err != nil {
		return txn.Refuse(txn.ErrBucketReplaced), err
	}
	if txn.ValidDate(x.Now) {
		m.Now, m.ClockTrusted = x.Now.Truncate(time.Millisecond), x.Trusted
		defer func() { m.Now, m.ClockTrusted = time.Time{}, false }()
	}
	if x.Origin != nil {
		m.Origin = *x.Origin
		defer func() { m.Origin = txn.Origin{} }()
	}
	return m.dispatch(x.Command)
}

// TakeDigest marks a point of the log. It changes nothing.
type TakeDigest struct{}

func (*TakeDigest) CommandKind() txn.Kind { return txn.KindTakeDigest }
func (*TakeDigest) Code(*codec.Coder)     {}

func (*TakeDigest) Apply(m *Machine) (txn.Result, error) {
	m.digestDue = true
	return txn.Result{}, nil
}

// DigestDue reports, once, that an applied entry has asked for a digest of the rows.
func (m *Machine) DigestDue() (due bool) {
	due, m.digestDue = m.digestDue, false
	return due
}
