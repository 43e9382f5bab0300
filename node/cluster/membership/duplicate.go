package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/gossip"
)

// If a data directory is copied and both copies are started, two processes have the same node ID, and gossip sees
// that ID at two addresses. This file decides which of the two processes shuts down.
//
// At startup, a process registers itself in the registry, and gets a higher incarnation number than any earlier
// process of the node. If only one of the two processes has registered, the other one shuts down.
//
// If both have registered, the process that registered later shuts down. The registry accepts uploads only from a
// node's latest incarnation, which belongs to the process that is shutting down. The surviving process therefore
// registers again, to get a newer incarnation.

// processReply identifies a process. It is the response to a formDuplicate request, which a node sends to a
// suspected duplicate of itself.
type processReply struct {
	Run         layout.RequestID   `json:"run"` // a random ID that is unique to the process
	Node        layout.NodeID      `json:"node"`
	Name        string             `json:"name"`
	Incarnation layout.Incarnation `json:"incarnation"` // the incarnation number that the process got when it first registered; 0 if it has not registered yet
}

func (a *Agent) processReply() *processReply {
	reply := &processReply{Run: a.run, Node: a.cfg.Dir.self, Name: a.formation.name}
	if member := a.member.Load(); member != nil {
		reply.Incarnation = layout.Incarnation(member.registered.Load())
	}
	return reply
}

// WatchDuplicates runs until ctx ends. It returns an error, which shuts the node down, if another process with the
// same node ID registered first.
func (a *Agent) WatchDuplicates(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case m := <-a.cfg.Calls.Gossip.Twins():
			if err := a.checkDuplicate(ctx, m); err != nil {
				return err
			}
		}
	}
}

// checkDuplicate contacts m, which gossip reports with this node's ID at another address, and decides which
// process must shut down. The report can be a false alarm: gossip may still have this node's previous address, or
// this process may be reachable at two addresses.
func (a *Agent) checkDuplicate(ctx context.Context, m gossip.Member) error {
	reply, err := a.callFormation(ctx, m.PeerAddr(), formRequest{Kind: formDuplicate, Node: a.cfg.Dir.self})
	own, other := a.processReply(), reply.Process
	switch {
	case err != nil || other == nil || other.Node != a.cfg.Dir.self || other.Run == own.Run:
		return nil
	case other.Incarnation != 0 && (own.Incarnation == 0 || own.Incarnation > other.Incarnation):
		return fmt.Errorf("%w: node %s, ID %s, runs at %s", errDuplicate, other.Name, other.Node, m.PeerAddr())
	case own.Incarnation != 0:
		a.cfg.Logger.Error("another process was started from a copy of this node's data directory; stop it and empty that copy", "addr", m.PeerAddr())
		if other.Incarnation != 0 {
			return a.member.Load().takeIncarnation(ctx) // a.member is not nil, because this process has registered
		}
	}
	return nil // if the other process keeps running, gossip reports it again and this check is repeated
}

// sentByDuplicate reports whether another, registered process is running as the sender of req. A copy can find its
// registry stale before it learns that it is a copy, and must not then replace the running node as a member.
func (a *Agent) sentByDuplicate(ctx context.Context, req formRequest) bool {
	m, alive := a.cfg.Calls.Gossip.Member(req.Node)
	if !alive || req.Run == (layout.RequestID{}) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, formationTimeout/2) // the sender is waiting
	defer cancel()
	reply, err := a.callFormation(ctx, m.PeerAddr(), formRequest{Kind: formDuplicate, Node: a.cfg.Dir.self})
	running := reply.Process
	return err == nil && running != nil && running.Node == req.Node && running.Run != req.Run && running.Incarnation != 0
}

var errDuplicate = errors.New("the data directory is a copy of a running node's; empty it to create a new node")
