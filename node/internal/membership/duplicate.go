package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/cluster"
)

// A data directory that was copied may be started twice. Then two processes are the
// same node, and gossip finds it at two addresses. The one that the registry knew
// last ends; so does one that it does not know yet, if it knows the other. The other
// takes a new incarnation, for the registry holds its attempts for those of a process
// that is gone.

// processReply says which of the processes that are the same node answers.
type processReply struct {
	Run         layout.RequestID   `json:"run"` // of the process
	Node        layout.NodeID      `json:"node"`
	Name        string             `json:"name"`
	Incarnation layout.Incarnation `json:"incarnation"` // its first; 0 if the registry has not given one yet
}

func (a *Agent) processReply() *processReply {
	reply := &processReply{Run: a.run, Node: a.cfg.Dir.self, Name: a.formation.name}
	if member := a.member.Load(); member != nil {
		reply.Incarnation = layout.Incarnation(member.registered.Load())
	}
	return reply
}

// WatchDuplicates ends the node if another process is the same node and was first.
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

// checkDuplicate asks whoever gossip says is this node. It may be nobody: the node may have
// moved, and gossip not know yet; or the node itself, which has two addresses.
func (a *Agent) checkDuplicate(ctx context.Context, m cluster.Member) error {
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
			return a.member.Load().takeIncarnation(ctx) // a node that has registered is a member
		}
	}
	return nil // gossip will tell again
}

var errDuplicate = errors.New("the data directory is a copy of a running node's; empty it to create a new node")
