package catalog

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// This file adds the commands that register and resize drives to the reference model in model_test.go.

func (m *model) addDrive(d topology.Drive) error {
	zone, isMember := m.slots.zones[d.Node]
	old, registered := m.slots.drives[d.ID]
	switch {
	case !isMember || d.ID.IsZero():
		return txn.ErrInvalid
	case !registered:
		d.Zone = zone
		m.slots.drives[d.ID] = d
		m.reached["a drive is added"]++
	case old.Node != d.Node:
		m.reached["a drive of another node is refused"]++
		return txn.ErrInvalid
	}
	return nil
}

func (m *model) resizeDrive(x *topology.ResizeDrive) error {
	d, registered := m.slots.drives[x.Drive]
	switch {
	case !registered || x.To <= 0:
		return txn.ErrInvalid
	case d.CapacityBytes == x.From:
		d.CapacityBytes = x.To
		m.slots.drives[d.ID] = d
		m.reached["a drive is resized"]++
	default:
		m.reached["an obsolete resize is ignored"]++
	}
	return nil
}

// addEmptyNode registers node 2, without drives and in a zone of its own.
func (b *bench) addEmptyNode() {
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(1 << 50), Node: testNodeID(2), Zone: "second"}})
}

// driveChange returns a random command that adds or resizes a drive.
func (g *generator) driveChange(registered map[layout.DriveID]topology.Drive) txn.Command {
	id := layout.DriveID{1, byte(1 + g.IntN(16))} // half of these are registered from the start
	if g.IntN(20) == 0 {
		id = layout.DriveID{}
	}
	size := g.Int64N(4) << 30
	if g.IntN(2) == 0 {
		node := testNodeID(byte(1 + g.IntN(3))) // the last of these is not a member
		return &topology.AddDrive{Store: topology.Drive{ID: id, Node: node, Zone: "ignored", CapacityBytes: size}}
	}
	from := registered[id].CapacityBytes
	if g.IntN(3) == 0 {
		from = g.Int64N(4) << 30
	}
	return &topology.ResizeDrive{Drive: id, From: from, To: size}
}
