package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/peer/gossip"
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
		own, foreign := f.countMembers(f.Identity().Predecessors) // an old node that has survived a restore must not stop this one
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
		if _, m := f.countMembers(nil); m != nil {
			f.log.Warn("found a node of another cluster; check the seeds setting in both clusters", "peer", m.Name, "addr", m.PeerAddr(), "its_cluster", m.Cluster, "cluster", f.Cluster())
		}
		return nil
	})
}

// countMembers returns the number of other nodes of this cluster that gossip shows. It also returns one node of
// another cluster, or nil if gossip shows no such node. Among several foreign nodes, it prefers a node whose
// cluster was restored from this cluster. It skips the nodes of the clusters in `ignored`.
func (f *formation) countMembers(ignored []layout.ClusterID) (own int, foreign *gossip.Member) {
	mine := f.Cluster()
	for _, m := range f.gossip.Members() {
		switch {
		case m.ID == f.self || !m.Formed || slices.Contains(ignored, m.Cluster):
		case m.Cluster == mine:
			own++
		case foreign == nil || m.Predecessor == mine:
			foreign = &m
		}
	}
	return own, foreign
}

// withoutReplaced returns the members except those of a cluster from which another member's cluster was restored.
// Both clusters have the same secret, and so meet in gossip if the new nodes reuse the old addresses.
func withoutReplaced(members []gossip.Member) []gossip.Member {
	return slices.DeleteFunc(slices.Clone(members), func(old gossip.Member) bool {
		return old.Formed && slices.ContainsFunc(members, func(m gossip.Member) bool {
			return !m.Predecessor.IsZero() && m.Predecessor == old.Cluster
		})
	})
}

// adoptHint tells the operator how to move this node from its cluster to the restored cluster.
func adoptHint(from, to layout.ClusterID) string {
	return fmt.Sprintf("run \"partctl registry adopt\" with %s and %s to move this node to the restored cluster. "+
		"If \"partctl backup restore\" created that cluster, move this node's data aside and join it as a new node instead", from, to)
}

var (
	errForeignCluster  = errors.New("directory belongs to another cluster")
	errClusterRestored = errors.New("cluster was replaced by a restored one")
)
