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

// Machine is the complete state machine. It keeps its state in Pebble, as key-value pairs called rows. It consists
// of layers, each of which embeds the next: objects.Machine, access.Machine, topology.Machine and txn.Machine. See
// txn.Machine for the rules that all layers follow.
type Machine struct {
	*objects.Machine
	changed   bool // a command was applied since the last TakeChanges
	digestDue bool // a TakeDigest was applied since the last DigestDue
}

// OpenMachine returns a Machine that continues from the last log entry applied to db.
func OpenMachine(db *pebble.DB) (*Machine, error) {
	below, err := objects.OpenMachine(db)
	return &Machine{Machine: below, changed: true}, err
}

// TakeChanges reports what has happened since the last call. rows is true if commands were applied, and members is
// true if the Raft membership or the members' desired roles changed. displaced lists the chunks of new parts that
// need healing, because their slot was reassigned to another drive during the upload.
func (m *Machine) TakeChanges() (rows, members bool, displaced []objects.Displaced) {
	rows, members, displaced = m.changed, m.MembersChanged, m.Displaced
	m.changed, m.MembersChanged, m.Displaced = false, false, nil
	return rows, members, displaced
}

// ApplyBatch applies the commands of one log entry in order, and returns their results. It first advances registry
// time, the state machine's clock, and deletes expired rows.
func (m *Machine) ApplyBatch(data []byte) ([]txn.Result, error) {
	p, err := txn.DecodeBatch(data)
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

// dispatch applies a command to one layer of the state machine. The parameter type of the command's Apply method
// determines the layer.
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

// applyClocked applies a command that is wrapped with the proposer's wall clock time and with details of the
// client's request. Those details can identify the buckets that the request was authorized for. applyClocked
// refuses the command if one of them has since been deleted and created again under the same name (see
// txn.PinBuckets).
func (m *Machine) applyClocked(x *txn.ClockedCommand) (txn.Result, error) {
	if replaced, err := m.AnyReplaced(x.Buckets); replaced || err != nil {
		return txn.Refuse(txn.ErrBucketReplaced), err
	}
	if txn.ValidDate(x.Now) {
		m.Now, m.ClockTrusted = x.Now.Truncate(time.Millisecond), x.Trusted
		defer func() { m.Now, m.ClockTrusted = time.Time{}, false }()
		if err := m.StartCalendar(); err != nil {
			return txn.Result{}, err
		}
	}
	if x.Origin != nil {
		m.Origin = *x.Origin
		defer func() { m.Origin = txn.Origin{} }()
	}
	r, err := m.dispatch(x.Command)
	if !m.Now.IsZero() {
		m.ObserveDate(kinds[x.CommandKind()].grows && r.Code == txn.CodeOK)
	}
	return r, err
}

// TakeDigest is a command that changes no row. It makes every node compute a digest (a hash) of its rows at the
// same log index, so that the copies can be compared.
type TakeDigest struct{}

func (*TakeDigest) CommandKind() txn.Kind { return txn.KindTakeDigest }
func (*TakeDigest) Code(*codec.Coder)     {}

func (*TakeDigest) Apply(m *Machine) (txn.Result, error) {
	m.digestDue = true
	return txn.Result{}, nil
}

// DigestDue reports whether a TakeDigest was applied since the last call.
func (m *Machine) DigestDue() (due bool) {
	due, m.digestDue = m.digestDue, false
	return due
}
