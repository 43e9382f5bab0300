package topology

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Member is a node that is registered in the cluster.
type Member struct {
	ID          layout.NodeID
	Name        string
	Zone        string
	Incarnation layout.Incarnation // the number that StartNode assigned at the node's latest start

	// MaintenanceUntil is the end of the node's latest maintenance, which is a planned outage that an operator has
	// announced. The time may be in the past. Use InMaintenance to check whether the node is in maintenance.
	MaintenanceUntil time.Time
	MaintenanceDetails
}

// Drive is a registered drive.
type Drive struct {
	ID   layout.DriveID
	Node layout.NodeID
	Zone string
	// CapacityBytes is the size of the drive, as its node reported it at registration or in a later ResizeDrive
	// command.
	CapacityBytes int64
}

func (m *Member) Code(c *codec.Coder) {
	c.Fixed(m.ID[:])
	c.String(&m.Name, txn.MaxNameSize)
	c.String(&m.Zone, txn.MaxNameSize)
	c.Uint32((*uint32)(&m.Incarnation))
	txn.CodeEnd(c, &m.MaintenanceUntil, codeMaintenanceEnd)
	txn.CodeEnd(c, &m.MaintenanceDetails, (*MaintenanceDetails).code)
}

func (m *Machine) putMember(member Member) error {
	if m.Members[member.ID] = member; m.usesMarks() {
		member.MaintenanceDetails = MaintenanceDetails{}
	}
	return m.Put(memberKey(member.ID), member.Code)
}

func (s *Drive) Code(c *codec.Coder) {
	c.Fixed(s.ID[:])
	c.Fixed(s.Node[:])
	c.String(&s.Zone, txn.MaxNameSize)
	c.Size(&s.CapacityBytes)
}

func memberKey(id layout.NodeID) []byte { return txn.RowKey(txn.RowMember, id[:]) }
func DriveKey(id layout.DriveID) []byte { return txn.RowKey(txn.RowDrive, id[:]) }

// StartNode is the request with which a starting node registers itself and its drives.
type StartNode struct {
	Request layout.RequestID
	Node    layout.NodeID
	Name    string
	Zone    string
	Stores  []Drive // the node's drives; the command overwrites each drive's Node and Zone with those of this request
}

type StartNodeCommand struct{ StartNode }

func (*StartNodeCommand) CommandKind() txn.Kind { return txn.KindStartNode }
func (x *StartNodeCommand) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Node[:])
	c.String(&x.Name, txn.MaxNameSize)
	c.String(&x.Zone, txn.MaxNameSize)
	codec.List(c, &x.Stores, txn.MaxDrives, (*Drive).Code)
}

func (x *StartNodeCommand) Apply(m *Machine) (txn.Result, error) {
	var assigned layout.Incarnation
	code := func(c *codec.Coder) { c.Uint32((*uint32)(&assigned)) }
	r, err := m.Once(x.Request, func() (txn.Result, error) { return x.start(m) })
	if err != nil || r.Code != txn.CodeOK {
		return r, err
	}
	if err := codec.Decode(r.Payload, code); err != nil {
		return txn.Result{}, err
	}
	if m.Members[x.Node].Incarnation != assigned {
		return txn.Refuse(txn.ErrIncarnationStale), nil // this command is a delayed duplicate, and the node has started again since the original
	}
	return r, nil
}

func (x *StartNodeCommand) start(m *Machine) (txn.Result, error) {
	if x.Node.IsZero() {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	for _, s := range x.Stores {
		if s.ID.IsZero() {
			return txn.Refuse(txn.ErrInvalid), nil
		}
	}
	m.Meta.Incarnation++
	inc := m.Meta.Incarnation
	delete(m.Live, m.Members[x.Node].Incarnation)
	m.Live[inc] = true
	member := m.Members[x.Node]
	member.ID, member.Name, member.Zone, member.Incarnation = x.Node, x.Name, x.Zone, inc
	if err := m.putMember(member); err != nil {
		return txn.Result{}, err
	}
	for _, s := range x.Stores {
		s.Node, s.Zone = x.Node, x.Zone
		m.Drives[s.ID] = s
		if err := m.Put(DriveKey(s.ID), s.Code); err != nil {
			return txn.Result{}, err
		}
	}
	m.Meta.TopologyVersion++
	payload, err := codec.Encode(func(c *codec.Coder) { c.Uint32((*uint32)(&inc)) })
	return txn.Result{Payload: payload}, err
}

// StartNode registers a starting node and returns its new incarnation, a number that is unique to this start.
// Uploads that the node began under an earlier incarnation can no longer be committed; see
// Machine.AttemptMayCommit.
func (r *Catalog) StartNode(ctx context.Context, s StartNode) (inc layout.Incarnation, err error) {
	err = r.db.ProposeFor(ctx, &StartNodeCommand{s}, func(c *codec.Coder) { c.Uint32((*uint32)(&inc)) })
	return inc, err
}
