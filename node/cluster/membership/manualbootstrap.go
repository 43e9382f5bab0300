package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/gossip"
)

// FoundCluster implements "partctl cluster bootstrap". It bootstraps a new cluster from all nodes that are online,
// and waits until the cluster has formed. With dryRun, it only checks that a bootstrap is allowed, and lists the
// nodes.
func (a *Agent) FoundCluster(ctx context.Context, dryRun bool) (admin.Founding, error) {
	f, members := a.formation, a.cfg.Calls.Gossip.Members()
	result := admin.Founding{Before: f.previousUse}
	for _, m := range members {
		result.Nodes = append(result.Nodes, admin.NodeRef{ID: m.ID, Name: m.Name})
	}
	if err := f.requestBootstrap(members, dryRun); err != nil || dryRun {
		return result, err
	}
	ctx, cancel := context.WithTimeout(ctx, bootstrapTimeout)
	defer cancel()
	for !f.Identity().Formed {
		if tick.Sleep(ctx, formationRound/4) != nil {
			return result, errors.Join(a.WhyStarting(), ctx.Err())
		}
	}
	result.Cluster = f.Cluster()
	return result, nil
}

// bootstrapTimeout is how long FoundCluster waits for the cluster to form.
const bootstrapTimeout = 20 * time.Second

// requestBootstrap sets f.manual, unless dryRun is true. That makes the bootstrap loop, formation.run, propose a
// new cluster to all online nodes. The argument `members` lists those nodes. requestBootstrap refuses if any of
// those nodes already belongs to a cluster, or has promised to join a cluster that another node has proposed.
func (f *formation) requestBootstrap(members []gossip.Member, dryRun bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	proposed := layout.ClusterID{} // the ID of the cluster that this node has proposed, or zero
	if f.id.Proposer == f.self {
		proposed = f.id.Cluster
	}
	for _, m := range members {
		switch {
		case m.Formed:
			return fmt.Errorf("%w: node %s belongs to the existing cluster %s, which this node is joining", admin.ErrRefused, m.Name, m.Cluster)
		case !m.Cluster.IsZero() && m.Cluster != proposed:
			return fmt.Errorf("%w: node %s is already bootstrapping cluster %s; run this command on the node that proposed it, or empty the data directories of the nodes that agreed to it", admin.ErrRefused, m.Name, m.Cluster)
		}
	}
	f.manual = f.manual || !dryRun
	return nil
}

func (f *formation) isManual() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.manual
}
