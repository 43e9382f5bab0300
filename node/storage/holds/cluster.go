package holds

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/peer/calls"
)

// The backup of a cluster needs its hold on every node, also on one that was offline when it began. Two rules ensure it:
//
//   - A snapshot is taken only after a majority of the voters has the hold. If any node lacks it, the snapshot also
//     waits for confirmedFor.
//   - A node frees chunks only within confirmedFor of asking the others for their holds, and only if a majority of the
//     voters responded.
//
// Should a hold fail anyway, the backup lacks a part and says so. It never gets wrong data.
const (
	exchangeTimeout = 2 * time.Second
	confirmedFor    = exchangeTimeout + time.Second
)

var (
	errNoMajority  = fmt.Errorf("%w: too few nodes responded to agree on whether a backup is running", metadata.ErrUnavailable)
	errUnconfirmed = fmt.Errorf("%w: too few voters confirmed that data may be deleted", metadata.ErrUnavailable)
)

// ClusterConfig holds the dependencies of a Cluster. All fields are required.
type ClusterConfig struct {
	DataDir string
	Logger  *slog.Logger
	Self    layout.NodeID
	Servers func() []metadata.Server
	// Ask sends calls.BackupHolds to another node.
	Ask func(context.Context, layout.NodeID, []nodebackup.Lease) ([]nodebackup.Lease, error)
	// Lifetime ends when the node stops. Callers of Confirm share its requests, so none of their contexts will do.
	Lifetime func() context.Context
}

// Cluster shares the holds of backups with the other nodes. It is safe for concurrent use.
type Cluster struct {
	*Holds
	cfg    ClusterConfig
	saving sync.Mutex

	mu          sync.Mutex // held while Confirm asks
	unconfirmed error      // the outcome of that
	askAgain    time.Time
}

// NewCluster adds the holds that the node had before it restarted to h, and returns a Cluster that shares them.
func NewCluster(h *Holds, cfg ClusterConfig) *Cluster {
	c := &Cluster{Holds: h, cfg: cfg}
	c.load()
	return c
}

// AskWith returns a function for ClusterConfig.Ask.
func AskWith(c *calls.Client) func(context.Context, layout.NodeID, []nodebackup.Lease) ([]nodebackup.Lease, error) {
	return func(ctx context.Context, node layout.NodeID, leases []nodebackup.Lease) ([]nodebackup.Lease, error) {
		if _, alive := c.Gossip.Member(node); !alive {
			return nil, calls.ErrDown
		}
		return calls.Ask[[]nodebackup.Lease](ctx, c, node, calls.BackupHolds, leases)
	}
}

// Begin starts a hold on every node that responds, and returns its name.
func (c *Cluster) Begin(ctx context.Context) (string, error) {
	name, err := c.Backups.BeginCluster()
	if err == nil {
		c.announce(ctx, name)
	}
	return name, err
}

// Renew extends a hold. That of a cluster is also taken on every node that responds and lacks it.
func (c *Cluster) Renew(ctx context.Context, name string) error {
	err := c.Backups.Renew(name)
	if err == nil {
		c.announce(ctx, name)
	}
	return err
}

// Establish is like Renew, but returns nil only once no node can free a chunk without hearing of the hold.
func (c *Cluster) Establish(ctx context.Context, name string) error {
	if err := c.Backups.Renew(name); err != nil {
		return err
	}
	switch c.announce(ctx, name) {
	case minority:
		return errNoMajority
	case majority:
		return tick.Sleep(ctx, confirmedFor)
	}
	return nil
}

// End ends a hold. On a node that never hears of that, it expires.
func (c *Cluster) End(ctx context.Context, name string) {
	c.Backups.End(name)
	c.announce(ctx, name)
}

// Confirm is like Reason, but also covers the backups that this node has not heard of yet. It is a step of
// Gate.MayFree. If it cannot tell, the error wraps metadata.ErrUnavailable.
func (c *Cluster) Confirm() error {
	if err := c.Reason(); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if began := time.Now(); !began.Before(c.askAgain) {
		c.unconfirmed, c.askAgain = nil, began.Add(confirmedFor)
		if c.exchange(c.cfg.Lifetime(), nil) == minority || time.Now().After(c.askAgain) {
			c.unconfirmed, c.askAgain = errUnconfirmed, time.Now().Add(calls.StartRetry)
		}
	}
	if err := c.Reason(); err != nil {
		return err
	}
	return c.unconfirmed
}

// CatchUp learns which backups began or ended while this node was offline.
func (c *Cluster) CatchUp(ctx context.Context) error {
	for c.exchange(ctx, nil) == minority {
		if err := tick.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// reach says which nodes responded.
type reach int

const (
	minority reach = iota // of the voters
	majority
	everyNode
)

// announce sends the state of one hold to the nodes that need it.
func (c *Cluster) announce(ctx context.Context, name string) reach {
	c.NoteMachine(ctx, name)
	for _, lease := range c.Backups.Leases() {
		if lease.Name == name {
			c.save()
			return c.exchange(ctx, []nodebackup.Lease{lease})
		}
	}
	return everyNode // it is the hold of a single node
}

// exchange sends leases to the other nodes, and adopts theirs. Without leases, it asks only the voters.
func (c *Cluster) exchange(ctx context.Context, leases []nodebackup.Lease) reach {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	began, servers := time.Now(), c.cfg.Servers()
	members := metadata.Voting(servers, nil)
	responded := fanout.Map(servers, func(s metadata.Server) bool {
		if s.Node == c.cfg.Self {
			return true
		}
		if len(leases) == 0 && !members.Votes(s.Node) { // so that the cost of Confirm does not grow with the cluster
			return false
		}
		theirs, err := c.cfg.Ask(ctx, s.Node, leases)
		// Counting from before the request keeps nodes from prolonging each other's holds.
		c.adopt(theirs, began)
		return err == nil
	})
	return reachOf(servers, func(i int) bool { return responded[i] })
}

// reachOf counts the servers that responded, by their index.
func reachOf(servers []metadata.Server, responded func(int) bool) reach {
	members := metadata.Voting(servers, responded)
	switch {
	case !members.Quorum().Holds():
		return minority
	case slices.ContainsFunc(members, func(m safety.Member) bool { return !m.Online }):
		return majority
	}
	return everyNode
}
