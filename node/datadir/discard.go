package datadir

import (
	"context"
	"errors"
	"fmt"
)

// ErrLastCopy reports that the node's copy of the registry (the metadata store that Raft replicates) must not be
// discarded, because no other node is known to have a working copy.
var ErrLastCopy = errors.New("this may be the last copy of the registry")

// CheckDiscard returns nil if it is safe to call Discard. That is the case if another node can read the registry,
// which proves that the cluster has a quorum and can send this node a new copy. secret is the cluster secret,
// which authenticates the queries to the other nodes.
func (d *Directory) CheckDiscard(ctx context.Context, secret string) error {
	if err := d.checkFormed(); err != nil {
		return err
	}
	if s := d.id.RestoredCluster; s != nil {
		return fmt.Errorf("directory %s %w", d.path, s.unfinishedError())
	}
	if !d.id.Made() {
		return fmt.Errorf("%w: node %q has already discarded its copy (%s); start the node to resync it", ErrNoCopy, d.id.Name, d.id.Damage)
	}
	if _, err := d.connect(secret); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	reader, err := d.findReader(ctx)
	if err == nil && reader == nil {
		err = fmt.Errorf("%w: no other node of cluster %s has a quorum; start the other nodes first", ErrLastCopy, d.id.Cluster)
	}
	return err
}

// Discard marks the stopped node's copy of the registry as discarded. A node numbers its successive copies, and
// keeps the current number, the generation, in its identity file, node.json. Discard only increments that number.
// At its next start, the node moves the old copy to a quarantine directory and resyncs from the other nodes.
func (d *Directory) Discard() error {
	return d.set(func(id *Identity) {
		id.Generation, id.Damage, id.Unusable = id.CurrentGeneration()+1, "discarded by an operator", ""
	})
}
