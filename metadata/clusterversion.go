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

// MinimumVersions gives access to the minimum versions of nodes. A node's minimum version (its pledge) is a durable
// promise never to run a release that does not support that cluster version. The cluster version determines which
// data formats may be written. Every member raises its minimum version before the cluster version rises, so every
// member can always read the log.
type MinimumVersions interface {
	// Own returns this node's minimum version.
	Own() Version
	// Ask makes a node, which may be this one, raise its minimum version to v. If that node's registry is open,
	// the node must save the version through Raft.RaiseMinimumVersion.
	Ask(ctx context.Context, node layout.NodeID, v Version) error
}

// fixedVersion is the default MinimumVersions. It cannot raise minimum versions, so the cluster version never rises.
type fixedVersion struct{}

func (fixedVersion) Own() Version { return Version1 }

func (fixedVersion) Ask(context.Context, layout.NodeID, Version) error { return errFixedVersion }

var errFixedVersion = errors.New("this registry is not configured to raise the minimum version")

// Version returns the cluster version according to this node's copy of the registry.
func (r *Raft) Version() Version { return Version(r.fsm.version.Load()) }

// Knows reports whether the cluster version is at least v. If so, all members support v, and the data formats that
// were introduced in v may be written.
func (r *Raft) Knows(v Version) bool { return r.Version() >= v }

// Require returns ErrNotYet unless the cluster version is at least v. Use it for features that have no older
// format to fall back to. A command needs no such call, because its version is checked when it is proposed.
func (r *Raft) Require(v Version) error { return txn.Require(r.Version(), v) }

// RaiseMinimumVersion calls save, which must durably raise this node's minimum version. During the call, RaiseMinimumVersion holds the lock
// for membership changes. The lock is needed because a leader makes each joining node adopt the leader's minimum
// version. Without the lock, this node could check a joining node against the old minimum version, and add it
// after the minimum version had risen.
func (r *Raft) RaiseMinimumVersion(ctx context.Context, save func() error) error {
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
// The cluster version is raised by one log entry, called the version entry here. If that entry takes effect, every
// member supports v. That holds even if a node joins concurrently, and so is not asked by RaiseVersion. A leader
// adds such a node with a configuration entry, and there are three cases:
//
//   - The configuration entry precedes the version entry in the log. The state machine then rejects the version
//     entry, because the membership differs from the one that RaiseVersion read.
//   - The configuration entry follows the version entry, and the leader that adds the node already has the minimum
//     version v. That leader first makes the node raise its minimum version to v too.
//   - The leader that adds the node still has a minimum version below v, and so does not require v of the node.
//     Because of the lock in RaiseMinimumVersion, that leader appends the configuration entry before it raises its own minimum
//     version, and therefore before the version entry is proposed. Usually the configuration entry then precedes
//     the version entry in the log, and the first case applies. Otherwise the configuration entry has a later term
//     than the version entry. In that case, RaiseVersion runs on a deposed leader, and the version entry is never
//     committed.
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
	r.wakeMirrorWorker() // the new cluster version may allow a newer format for the mirror's log; see upgradeMirror
	r.log.Info("raised the cluster version", "version", v)
	return nil
}

// askMinimumVersion asks all members concurrently to raise their minimum version to v.
func (r *Raft) askMinimumVersion(ctx context.Context, members []RaftMember, v Version) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return errors.Join(fanout.Map(members, func(m RaftMember) error {
		if err := r.cfg.MinimumVersions.Ask(ctx, m.Node, v); err != nil {
			return fmt.Errorf("node %s is not ready to finish the upgrade: %w", m.Node, err)
		}
		return nil
	})...)
}

// askNewcomer makes a joining node raise its minimum version to v, which is the leader's minimum version. It sends
// no request if v is Version1. Old releases, which do not understand the request, can therefore join only while
// the leader's minimum version is Version1.
func (r *Raft) askNewcomer(ctx context.Context, node layout.NodeID, v Version) error {
	if v == Version1 || node == r.cfg.Node {
		return nil
	}
	if err := r.cfg.MinimumVersions.Ask(ctx, node, v); err != nil {
		r.log.Warn("a joining node has not confirmed that it supports the cluster version; upgrade it if it runs an older release", "peer", node, "version", v, "err", err)
		return fmt.Errorf("%w: node %s must run the release of the other nodes to be a member: %w", ErrInvalid, node, err)
	}
	return nil
}
