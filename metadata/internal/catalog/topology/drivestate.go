package topology

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// DutyState is the state of a drive: in, draining, out or dead. The state decides whether the drive may hold
// slots, which are the positions in a placement group.
type DutyState uint8

// These are the drive states. The values are stored in rows and commands, and must not change. A drive whose state
// was never set is in.
const (
	DutyIn       DutyState = 0 // holds slots and may receive more
	DutyDraining DutyState = 1 // serves its chunks while its slots move to other drives
	DutyOut      DutyState = 2 // treated as lost, but may return; its slots move to other drives
	DutyDead     DutyState = 3 // permanently lost; never marked in again automatically
)

// String returns the name of the state as operators see it.
func (s DutyState) String() string {
	switch s {
	case DutyIn:
		return "in"
	case DutyDraining:
		return "draining"
	case DutyOut:
		return "out"
	case DutyDead:
		return "dead"
	}
	return "unknown"
}

// Duty is the state of a drive, together with when and why it was set.
type Duty struct {
	Drive   layout.DriveID `json:"Store"`
	State   DutyState
	Version uint64              // incremented by every SetDuty; 0 if the state was never set
	Auto    bool                // the leader set the state automatically, and may also revert it
	Reason  string              // human-readable explanation
	Since   layout.RegistryTime // when the state was set, on the registry's monotonic clock; filled in by the registry
}

func (d *Duty) Code(c *codec.Coder) {
	c.Fixed(d.Drive[:])
	codec.Uint(c, &d.State, DutyDead)
	c.Uint(&d.Version)
	c.Bool(&d.Auto)
	c.String(&d.Reason, txn.MaxNameSize)
	c.Uint((*uint64)(&d.Since))
}

// Duty returns the state of a drive. If the state was never set, the result is DutyIn with version 0.
func (t Topology) Duty(id layout.DriveID) Duty {
	for _, d := range t.Duties {
		if d.Drive == id {
			return d
		}
	}
	return Duty{Drive: id}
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

// LeavingNodes returns an entry for each node that has drives. The value is true if the node is leaving, which
// means that all of its drives are draining, out or dead. The leader avoids choosing leaving nodes as Raft voters.
func LeavingNodes(t Topology) map[layout.NodeID]bool {
	leaving := map[layout.NodeID]bool{}
	for _, s := range t.Stores {
		others, any := leaving[s.Node]
		leaving[s.Node] = (!any || others) && t.Duty(s.ID).State != DutyIn
	}
	return leaving
}

// SetDuty sets the state of a drive. It returns ErrDutyChanged if d.Version is not the current version of that
// state.
func (r *Catalog) SetDuty(ctx context.Context, d Duty) error {
	return r.db.Do(ctx, &SetDuty{Request: layout.NewRequestID(), Duty: d, At: EventTime(r.db)})
}

// SetDuty is the command that sets the state of a drive. Duty.Version is the version that the caller expects, and
// Duty.Since is ignored.
type SetDuty struct {
	Request layout.RequestID
	Duty    Duty
	At      time.Time // wall-clock time for the event that the command records
}

func (*SetDuty) CommandKind() txn.Kind { return txn.KindSetDriveState }
func (x *SetDuty) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Duty.Code(c)
	codeEventTime(c, &x.At)
}

func (x *SetDuty) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		d := x.Duty
		if _, known := m.Drives[d.Drive]; !known {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if m.Duties[d.Drive].Version != d.Version {
			return txn.Refuse(txn.ErrDutyChanged), nil
		}
		d.Version++
		d.Since = m.Meta.Time
		m.Duties[d.Drive] = d
		m.Meta.TopologyVersion++
		m.MembersChanged = true // the new state may change whether the node should be a voter
		if err := m.Put(driveStateKey(d.Drive), d.Code); err != nil {
			return txn.Result{}, err
		}
		return txn.Result{}, m.Note(Event{Kind: EventDuty, Node: m.Drives[d.Drive].Node, Drive: d.Drive, Reason: d.State.String() + ": " + d.Reason, At: x.At})
	})
}

func driveStateKey(id layout.DriveID) []byte { return txn.RowKey(txn.RowDriveState, id[:]) }

// Departures returns the drives that are draining, out or dead. Their slots must move to other drives.
func (t Topology) Departures() map[layout.DriveID]layout.Departure {
	departures := map[layout.DriveID]layout.Departure{}
	for _, d := range t.Duties {
		if d.State != DutyIn {
			departures[d.Drive] = layout.Departure{
				Lost:      d.State >= DutyOut,
				MayReturn: d.State == DutyOut,
				Since:     d.Since,
				Successor: layout.SuccessorIn(d.Reason),
			}
		}
	}
	return departures
}
