package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/cluster"
)

// foreignGrace is how long a starting node may see only members of another (foreign) cluster before it shuts down.
const foreignGrace = 5 * time.Second

// checkForeignCluster watches gossip just after a node has restarted, and returns an error in two cases:
//
//   - It sees a member of a cluster that was restored from a backup of this node's cluster. A restored cluster has
//     a new ID and replaces the original, so this node's data directory is out of date.
//   - For longer than foreignGrace, it sees members of another cluster and no members of its own. The data
//     directory is then probably on the wrong machine.
//
// The check ends, and returns nil, once it has run for foreignGrace and sees another member of its own cluster. It
// also ends once it has run for three times foreignGrace and sees no foreign node. A foreign node that appears
// after the check has ended is assumed to be misconfigured, and this node keeps running.
func (f *formation) checkForeignCluster(ctx context.Context) error {
	tick := time.NewTicker(formationRound)
	defer tick.Stop()
	started, foreignSince := time.Now(), time.Time{}
	for {
		own, foreign := f.countMembers()
		switch {
		case foreign != nil && foreign.Predecessor == f.Cluster():
			return fmt.Errorf("%w: this data directory belongs to cluster %s, which was restored as cluster %s (seen on node %s); %s",
				errClusterRestored, f.Cluster(), foreign.Cluster, foreign.Name, adoptHint(f.Cluster(), foreign.Cluster))
		case foreign == nil && time.Since(started) > 3*foreignGrace, own > 0 && time.Since(started) > foreignGrace:
			return nil
		case foreign == nil || own > 0:
			foreignSince = time.Time{}
		case foreignSince.IsZero():
			foreignSince = time.Now()
		case time.Since(foreignSince) > foreignGrace:
			return fmt.Errorf("%w: this data directory belongs to cluster %s, but node %s and the other visible members belong to %s",
				errForeignCluster, f.Cluster(), foreign.Name, foreign.Cluster)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// foreignInterval is how often a running node checks gossip for members of another cluster.
const foreignInterval = time.Minute

// logForeignClusters periodically logs a warning while gossip shows a member of another cluster. Such nodes do not
// affect this cluster, but an operator may believe that the two clusters are one.
func (f *formation) logForeignClusters(ctx context.Context) error {
	return tick.Every(ctx, foreignInterval, func() error {
		if _, m := f.countMembers(); m != nil {
			f.log.Warn("found a node of another cluster; check the seeds setting in both clusters", "peer", m.Name, "addr", m.PeerAddr(), "its_cluster", m.Cluster, "cluster", f.Cluster())
		}
		return nil
	})
}

// countMembers returns the number of other nodes of this cluster that gossip shows. It also returns one node of
// another cluster, or nil if gossip shows no such node. Among several foreign nodes, it prefers a node whose
// cluster was restored from this cluster.
func (f *formation) countMembers() (own int, foreign *cluster.Member) {
	mine := f.Cluster()
	for _, m := range f.gossip.Members() {
		switch {
		case m.ID == f.self || !m.Formed:
		case m.Cluster == mine:
			own++
		case foreign == nil || m.Predecessor == mine:
			foreign = &m
		}
	}
	return own, foreign
}

// adoptHint tells the operator how to move this node from its cluster to the restored cluster.
func adoptHint(from, to layout.ClusterID) string {
	return fmt.Sprintf("run \"partctl registry adopt\" with %s and %s to move this node to the restored cluster", from, to)
}

var (
	errForeignCluster  = errors.New("directory belongs to another cluster")
	errClusterRestored = errors.New("cluster was replaced by a restored one")
)
