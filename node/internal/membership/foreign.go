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

// foreignGrace is how long a starting node that sees only members of another
// cluster waits for one of its own before it refuses to start.
const foreignGrace = 5 * time.Second

// checkForeignCluster returns an error if a node that has just started sees members of
// a successor of its cluster, or members of another cluster and, for
// foreignGrace, none of its own: its directory is of another time, or has been
// put in the wrong place. It returns nil once that is ruled out; what a running
// node sees later is somebody else's mistake.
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

// foreignInterval is how often a node looks whether its gossip reaches another cluster.
const foreignInterval = time.Minute

// logForeignClusters logs that members of another cluster are seen. They have no part in
// this one, but somebody may take the two for one.
func (f *formation) logForeignClusters(ctx context.Context) error {
	return tick.Every(ctx, foreignInterval, func() error {
		if _, m := f.countMembers(); m != nil {
			f.log.Warn("found a node of another cluster; check the seeds setting in both clusters", "peer", m.Name, "addr", m.PeerAddr(), "its_cluster", m.Cluster, "cluster", f.Cluster())
		}
		return nil
	})
}

// countMembers counts the other visible members of the node's own cluster and
// returns one of another cluster, of a successor if there is one.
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

func adoptHint(from, to layout.ClusterID) string {
	return fmt.Sprintf("run \"partctl registry adopt\" with %s and %s to move this node to the restored cluster", from, to)
}

var (
	errForeignCluster  = errors.New("directory belongs to another cluster")
	errClusterRestored = errors.New("cluster was replaced by a restored one")
)
