package metadata

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
)

// Pledges are promises never to run a program again that does not know a version. A
// member gives one before the cluster gets that version, so that nobody is left behind.
type Pledges interface {
	// Own is the version that this node has pledged.
	Own() Version
	// Ask has a node pledge, this one included. A node whose registry is open does so
	// in Raft.Pledge.
	Ask(ctx context.Context, node layout.NodeID, v Version) error
}

// noPledges is for a registry whose node cannot pledge: its cluster stays at the
// version it has.
type noPledges struct{}

func (noPledges) Own() Version { return Version1 }

func (noPledges) Ask(context.Context, layout.NodeID, Version) error { return errNoPledges }

var errNoPledges = errors.New("this registry is not configured to raise the minimum version")

// Version returns the version of the cluster, as this node's rows have it.
func (r *Raft) Version() Version { return Version(r.fsm.version.Load()) }

// Knows reports whether all members know v, so that a new form may take the place of
// an old one.
func (r *Raft) Knows(v Version) bool { return r.Version() >= v }

// Require returns nil if all members know v, else ErrNotYet. It is for what has no
// old form; a command asks by itself.
func (r *Raft) Require(v Version) error { return txn.Require(r.Version(), v) }

// Pledge runs save, which makes a pledge of this node durable. Meanwhile the node adds
// no member, for it would have asked less of it.
func (r *Raft) Pledge(ctx context.Context, save func() error) error {
	done, err := r.changeServers(ctx)
	if err != nil {
		return err
	}
	defer done()
	return save()
}

// RaiseVersion has every member pledge v, and then gives the cluster that version.
// It is for the node that leads. If it fails half-way, some have pledged and the
// version is what it was; another try goes on from there.
//
// Why no member is left behind: the entry counts only if the membership is still the
// one that was asked. Whoever joins after the entry is let in by a leader that has
// pledged, and so has to pledge first. A leader that looked at its pledge earlier has
// appended the new member before it pledged (Pledge), and so before the entry; or it led
// in a later term, and then the entry is never committed.
func (r *Raft) RaiseVersion(ctx context.Context, v Version) error {
	if v > Known {
		return fmt.Errorf("%w: version %d requested, but this release supports only up to %d", ErrInvalid, v, Known)
	}
	if r.Knows(v) {
		return nil
	}
	if _, ok := r.leads(); !ok {
		return fmt.Errorf("%w: %w", ErrUnavailable, errNotLeader)
	}
	var members Members
	err := r.view(func(rows pebble.Reader) (err error) {
		members, err = readMembers(rows)
		return err
	})
	if err == nil {
		err = r.askPledges(ctx, members.Members, v)
	}
	if err != nil {
		return err
	}
	p, err := catalog.EncodeCommand(&catalog.RaiseVersion{To: v, Members: members.Version})
	if err != nil {
		return err
	}
	results, err := r.proposePack(txn.Pack{Time: r.clock(), Commands: [][]byte{p.Command}})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if err := results[0].Err(); err != nil {
		return err
	}
	r.lookAfterMirror() // its format depends on the version
	r.log.Info("raised the cluster version", "version", v)
	return nil
}

// askPledges asks all members at the same time.
func (r *Raft) askPledges(ctx context.Context, members []RaftMember, v Version) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return errors.Join(fanout.Map(members, func(m RaftMember) error {
		if err := r.cfg.Pledges.Ask(ctx, m.Node, v); err != nil {
			return fmt.Errorf("node %s is not ready to finish the upgrade: %w", m.Node, err)
		}
		return nil
	})...)
}

// askNewcomer has a node that wants to be a member pledge what the leader has pledged.
// A program that knows of no pledges does for Version1 alone.
func (r *Raft) askNewcomer(ctx context.Context, node layout.NodeID, v Version) error {
	if v == Version1 || node == r.cfg.Node {
		return nil
	}
	if err := r.cfg.Pledges.Ask(ctx, node, v); err != nil {
		r.log.Warn("a joining node has not confirmed that it supports the cluster version; upgrade it if it runs an older release", "peer", node, "version", v, "err", err)
		return fmt.Errorf("%w: node %s must run the release of the other nodes to be a member: %w", ErrInvalid, node, err)
	}
	return nil
}
