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

// Pledges gives access to the minimum versions of nodes. A node's minimum version (its pledge) is a durable
// promise never to run a release that does not support that cluster version. The cluster version determines which
// data formats may be written. Every member raises its minimum version before the cluster version rises, so every
// member can always read the log.
type Pledges interface {
	// Own returns this node's minimum version.
	Own() Version
	// Ask makes a node, which may be this one, raise its minimum version to v. If that node's registry is open,
	// the node must save the version through Raft.Pledge.
	Ask(ctx context.Context, node layout.NodeID, v Version) error
}

// fixedVersion is the default Pledges. It cannot raise minimum versions, so the cluster version never rises.
type fixedVersion struct{}

func (fixedVersion) Own() Version { return Version1 }

func (fixedVersion) Ask(context.Context, layout.NodeID, Version) error { return errFixedVersion }

var errFixedVersion = errors.New("this registry is not configured to raise the minimum version")

// Version returns the cluster version according to this node's copy of the registry.
func (r *Raft) Version() Version { return Version(r.fsm.version.Load()) }

// Knows reports whether the cluster version is at least v. If so, all members support v, and its formats may be
// used instead of older ones.
func (r *Raft) Knows(v Version) bool { return r.Version() >= v }

// Require returns ErrNotYet unless the cluster version is at least v. Use it for features that have no older
// format to fall back to. Commands are checked automatically when they are proposed.
func (r *Raft) Require(v Version) error { return txn.Require(r.Version(), v) }

// Pledge calls save, which must durably raise this node's minimum version. The node adds no member during the
// call, because it might have asked that member only for the old minimum version.
func (r *Raft) Pledge(ctx context.Context, save func() error) error {
	done, err := r.changeServers(ctx)
	if err != nil {
		return err
	}
	defer done()
	return save()
}

// RaiseVersion makes every member raise its minimum version to v, and then raises the cluster version to v. It
// must be called on the leader. If it fails partway, some members have a higher minimum version and the cluster
// version is unchanged. It is safe to call again.
//
// Every member that receives the log entry supports v:
//
//   - The entry takes effect only if the membership is still the one that was asked.
//   - After the entry, every leader has the minimum version v, and requires v of a new member before adding it.
//   - Suppose that a leader checked a new member against its old minimum version. The lock in Pledge ensures that
//     it appended that member before it raised its own minimum version. Either the member then precedes the entry
//     in the log, and the first case applies, or that leader had a later term, and the entry is never committed.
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
		err = r.askMinimumVersion(ctx, members.Members, v)
	}
	if err != nil {
		return err
	}
	p, err := catalog.EncodeCommand(&catalog.RaiseVersion{To: v, Members: members.Version})
	if err != nil {
		return err
	}
	results, err := r.proposeBatch(txn.CommandBatch{Time: r.clock(), Commands: [][]byte{p.Command}})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if err := results[0].Err(); err != nil {
		return err
	}
	r.wakeMirrorWorker() // the mirror's format depends on the cluster version
	r.log.Info("raised the cluster version", "version", v)
	return nil
}

// askMinimumVersion asks all members concurrently to raise their minimum version to v.
func (r *Raft) askMinimumVersion(ctx context.Context, members []RaftMember, v Version) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return errors.Join(fanout.Map(members, func(m RaftMember) error {
		if err := r.cfg.Pledges.Ask(ctx, m.Node, v); err != nil {
			return fmt.Errorf("node %s is not ready to finish the upgrade: %w", m.Node, err)
		}
		return nil
	})...)
}

// askNewcomer makes a joining node raise its minimum version to v, the leader's own. Version1 needs no request, so
// a release that has no minimum versions can join only a cluster at Version1.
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
