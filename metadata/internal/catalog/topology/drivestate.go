package topology

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// DriveStateRecord is the state of a drive: in, draining, out or dead. The state decides whether the drive may hold
// slots, which are the positions in a placement group.
type DriveStateRecord uint8

// These are the drive states. The values are stored in rows and commands, and must not change. A drive whose state
// was never set is in.
const (
	DriveIn       DriveStateRecord = 0 // holds slots and may receive more
	DriveDraining DriveStateRecord = 1 // serves its chunks while its slots move to other drives
	DriveOut      DriveStateRecord = 2 // treated as lost, but may return; its slots move to other drives
	DriveDead     DriveStateRecord = 3 // permanently lost; never marked in again automatically
)

// String returns the name of the state as operators see it.
func (s DriveStateRecord) String() string {
	switch s {
	case DriveIn:
		return "in"
	case DriveDraining:
		return "draining"
	case DriveOut:
		return "out"
	case DriveDead:
		return "dead"
	}
	return "unknown"
}

// DriveState is the state of a drive, together with when and why it was set.
type DriveState struct {
	Drive   layout.DriveID `json:"Store"`
	State   DriveStateRecord
	Version uint64              // incremented by every SetDriveState; 0 if the state was never set
	Auto    bool                // the leader set the state automatically, and may also revert it
	Reason  string              // human-readable explanation
	Since   layout.RegistryTime // when the state was set, on the registry's monotonic clock; filled in by the registry
	Retirement
}

// Retirement says that a drive was replaced or removed. It belongs to one state, so any later decision about the drive cancels it.
type Retirement struct {
	Retires   bool           `json:",omitzero"`
	Successor layout.DriveID `json:",omitzero"` // the drive that replaces it, if any
}

func (r *Retirement) code(c *codec.Coder) {
	txn.Needs(c, txn.Version12)
	c.Bool(&r.Retires)
	c.Fixed(r.Successor[:])
}

// AwaitsRetirement reports whether the drive is to be marked dead once it is empty.
func (d DriveState) AwaitsRetirement() bool {
	return d.Retires && (d.State == DriveDraining || d.State == DriveOut)
}

func (d *DriveState) Code(c *codec.Coder) {
	d.codeState(c)
	txn.CodeEnd(c, &d.Retirement, (*Retirement).code)
}

func (d *DriveState) codeState(c *codec.Coder) {
	c.Fixed(d.Drive[:])
	codec.Uint(c, &d.State, DriveDead)
	c.Uint(&d.Version)
	c.Bool(&d.Auto)
	c.String(&d.Reason, txn.MaxNameSize)
	c.Uint((*uint64)(&d.Since))
}

// DriveState returns the state of a drive. If the state was never set, the result is DriveIn with version 0.
func (t Topology) DriveState(id layout.DriveID) DriveState {
	for _, d := range t.DriveStates {
		if d.Drive == id {
			return d
		}
	}
	return DriveState{Drive: id}
}

// Store returns the registered drive with the given ID, and whether it exists.
func (t Topology) Store(id layout.DriveID) (Drive, bool) {
	for _, s := range t.Stores {
		if s.ID == id {
			return s, true
		}
	}
	return Drive{}, false
}

// NodeDuties sums up the states of the drives of each node that has any.
func NodeDuties(t Topology) map[layout.NodeID]safety.Duty {
	duties := map[layout.NodeID]safety.Duty{}
	for _, s := range t.Stores {
		duty := t.DriveState(s.ID).State.Duty()
		if others, found := duties[s.Node]; !found || duty < others {
			duties[s.Node] = duty
		}
	}
	return duties
}

// Duty returns the state as the safety checks see it.
func (s DriveStateRecord) Duty() safety.Duty {
	switch s {
	case DriveIn:
		return safety.InService
	case DriveDraining:
		return safety.Draining
	}
	return safety.GivenUp
}

// SetDriveState sets the state of a drive. It returns ErrDriveStateChanged if d.Version is not the current version of that
// state.
func (r *Catalog) SetDriveState(ctx context.Context, d DriveState) error {
	x := &SetDriveState{Request: layout.NewRequestID(), DriveState: d, At: EventTime(r.db)}
	if x.HasFields = !x.At.IsZero() && r.db.Replica.Knows(txn.Version12); !x.HasFields {
		x.DriveState.Reason = d.markedReason()
	}
	return r.db.Do(ctx, x)
}

// SetDriveState is the command that sets the state of a drive. DriveState.Version is the version that the caller expects, and
// DriveState.Since is ignored.
type SetDriveState struct {
	Request    layout.RequestID
	DriveState DriveState
	At         time.Time // wall-clock time for the event that the command records
	HasFields  bool      // false if the reason stands for DriveState.Retirement
}

func (*SetDriveState) CommandKind() txn.Kind { return txn.KindSetDriveState }
func (x *SetDriveState) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.DriveState.codeState(c)
	codeEventTime(c, &x.At)
	if txn.CodeEnd(c, &x.HasFields, txn.CodeFlag12); x.HasFields {
		x.DriveState.Retirement.code(c)
	}
}

func (x *SetDriveState) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		d := x.DriveState
		if _, known := m.Drives[d.Drive]; !known {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if m.DriveStates[d.Drive].Version != d.Version {
			return txn.Refuse(txn.ErrDriveStateChanged), nil
		}
		if !x.HasFields {
			d.Retirement = retirementIn(d.Reason)
		}
		d.Version++
		d.Since = m.Meta.Time
		m.Meta.TopologyVersion++
		m.MembersChanged = true // the new state may change whether the node should be a voter
		if err := m.putDriveState(d); err != nil {
			return txn.Result{}, err
		}
		return txn.Result{}, m.Note(Event{Kind: EventDriveState, Node: m.Drives[d.Drive].Node, Drive: d.Drive, Reason: d.State.String() + ": " + d.Reason, At: x.At})
	})
}

func (m *Machine) putDriveState(d DriveState) error {
	if m.DriveStates[d.Drive] = d; m.usesMarks() {
		d.Retirement = Retirement{}
	}
	return m.Put(driveStateKey(d.Drive), d.Code)
}

func driveStateKey(id layout.DriveID) []byte { return txn.RowKey(txn.RowDriveState, id[:]) }

// Departures returns the drives that are draining, out or dead. Their slots must move to other drives.
func (t Topology) Departures() map[layout.DriveID]layout.Departure {
	departures := map[layout.DriveID]layout.Departure{}
	for _, d := range t.DriveStates {
		if d.State != DriveIn {
			departures[d.Drive] = layout.Departure{
				Lost:      d.State >= DriveOut,
				MayReturn: d.State == DriveOut,
				Since:     d.Since,
				Successor: d.Successor,
			}
		}
	}
	return departures
}
