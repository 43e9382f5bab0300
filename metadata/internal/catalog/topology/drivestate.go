package topology

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// DutyState is what a store is for.
type DutyState uint8

// Duties are part of the state format and of commands. A store without a duty
// is in.
const (
	DutyIn       DutyState = 0 // holds slots, and may be given more
	DutyDraining DutyState = 1 // serves what it has while its slots go to others
	DutyOut      DutyState = 2 // counted as lost, though it may come back; its slots go to others
	DutyDead     DutyState = 3 // lost for good: it never is in again by itself
)

// String returns the operator's word.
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

// Duty is what was decided about a store.
type Duty struct {
	Store   layout.StoreID
	State   DutyState
	Version uint64              // grows by one with every decision; 0 before the first
	Auto    bool                // decided by the controller, which may take it back
	Reason  string              // for people
	Since   layout.RegistryTime // given by the registry
}

func (d *Duty) Code(c *codec.Coder) {
	c.Fixed(d.Store[:])
	codec.Uint(c, &d.State, DutyDead)
	c.Uint(&d.Version)
	c.Bool(&d.Auto)
	c.String(&d.Reason, txn.MaxNameSize)
	c.Uint((*uint64)(&d.Since))
}

// Duty returns what was decided about a store; the zero version if nothing was.
func (t Topology) Duty(id layout.StoreID) Duty {
	for _, d := range t.Duties {
		if d.Store == id {
			return d
		}
	}
	return Duty{Store: id}
}

// Store returns the registered store of an ID, if there is one.
func (t Topology) Store(id layout.StoreID) (Store, bool) {
	for _, s := range t.Stores {
		if s.ID == id {
			return s, true
		}
	}
	return Store{}, false
}

// LeavingNodes are the nodes with stores none of which is in: they are being
// emptied, or counted as lost. Their votes are better held by others.
func LeavingNodes(t Topology) map[layout.NodeID]bool {
	leaving := map[layout.NodeID]bool{}
	for _, s := range t.Stores {
		others, any := leaving[s.Node]
		leaving[s.Node] = (!any || others) && t.Duty(s.ID).State != DutyIn
	}
	return leaving
}

// SetDuty decides about a store, if d.Version is still that of its duty, else it
// returns ErrDutyChanged.
func (r *Catalog) SetDuty(ctx context.Context, d Duty) error {
	return r.db.Do(ctx, &SetDuty{Request: layout.NewRequestID(), Duty: d, At: EventTime(r.db)})
}

// SetDuty carries the version it expects and no registry time.
type SetDuty struct {
	Request layout.RequestID
	Duty    Duty
	At      time.Time // of the event
}

func (*SetDuty) CommandKind() txn.Kind { return txn.KindSetDuty }
func (x *SetDuty) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Duty.Code(c)
	codeEventTime(c, &x.At)
}

func (x *SetDuty) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		d := x.Duty
		if _, known := m.Stores[d.Store]; !known {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if m.Duties[d.Store].Version != d.Version {
			return txn.Refuse(txn.ErrDutyChanged), nil
		}
		d.Version++
		d.Since = m.Meta.Time
		m.Duties[d.Store] = d
		m.Meta.TopologyVersion++
		m.MembersChanged = true // the node's vote may have to go
		if err := m.Put(dutyKey(d.Store), d.Code); err != nil {
			return txn.Result{}, err
		}
		return txn.Result{}, m.Note(Event{Kind: EventDuty, Node: m.Stores[d.Store].Node, Store: d.Store, Reason: d.State.String() + ": " + d.Reason, At: x.At})
	})
}

func dutyKey(id layout.StoreID) []byte { return txn.RowKey(txn.RowDuty, id[:]) }

// Departures returns the stores that are not in, and so are to give up their slots.
func (t Topology) Departures() map[layout.StoreID]layout.Departure {
	departures := map[layout.StoreID]layout.Departure{}
	for _, d := range t.Duties {
		if d.State != DutyIn {
			departures[d.Store] = layout.Departure{Lost: d.State >= DutyOut, MayReturn: d.State == DutyOut, Since: d.Since}
		}
	}
	return departures
}
