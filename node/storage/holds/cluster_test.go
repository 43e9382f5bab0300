package holds

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/cluster/membership"
)

// trio is three voters on a simulated network.
type trio struct {
	*testing.T
	nodes  [3]*Cluster
	frozen [3]bool
}

func withTrio(t *testing.T, test func(*trio)) {
	synctest.Test(t, func(t *testing.T) {
		c := &trio{T: t}
		var servers []metadata.Server
		for i := range c.nodes {
			servers = append(servers, metadata.Server{Node: layout.NodeID{byte(i)}, Voter: true})
			c.start(i, ClusterConfig{
				Self: servers[i].Node, DataDir: t.TempDir(), Ask: c.ask, Lifetime: t.Context, Logger: slog.New(slog.DiscardHandler),
				Servers: func() []metadata.Server { return servers },
			})
		}
		test(c)
	})
}

func (c *trio) start(i int, cfg ClusterConfig) {
	dir, err := membership.OpenDir(membership.DirConfig{Path: cfg.DataDir, Name: "node", Logger: cfg.Logger})
	if err != nil {
		c.Fatal(err)
	}
	c.nodes[i] = NewCluster(New(dir, time.Now), cfg)
}

func (c *trio) restartAll() {
	for i, node := range c.nodes {
		c.start(i, node.cfg)
	}
}

func (c *trio) ask(ctx context.Context, to layout.NodeID, leases []nodebackup.Lease) ([]nodebackup.Lease, error) {
	if c.frozen[to[0]] {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	defer time.Sleep(50 * time.Millisecond)
	return c.nodes[to[0]].HandleBackups(ctx, layout.NodeID{}, leases)
}

func (c *trio) begin() string {
	c.Helper()
	name, err := c.nodes[0].Begin(c.Context())
	if err := errors.Join(err, c.nodes[0].Establish(c.Context(), name)); err != nil {
		c.Fatal(err)
	}
	return name
}

func (c *trio) expect(want error, nodes ...int) {
	c.Helper()
	for _, i := range nodes {
		if got := c.nodes[i].Confirm(); !errors.Is(got, want) {
			c.Errorf("node %d: %v, want %v", i, got, want)
		}
	}
}

func TestANodeThatMissedAHoldFreesNothing(t *testing.T) {
	withTrio(t, func(c *trio) {
		name, _ := c.nodes[0].Backups.BeginCluster()
		c.nodes[2].askAgain = time.Now().Add(confirmedFor) // it has asked just before
		c.frozen[2] = true
		if err := c.nodes[0].Establish(c.Context(), name); err != nil {
			c.Fatal(err)
		}
		c.frozen = [3]bool{0: true}
		c.expect(errBackingUp, 2)
	})
}

func TestAMinorityNeitherFreesNorBacksUp(t *testing.T) {
	withTrio(t, func(c *trio) {
		c.frozen = [3]bool{1: true, 2: true}
		c.expect(metadata.ErrUnavailable, 0)
		name, _ := c.nodes[0].Begin(c.Context())
		if err := c.nodes[0].Establish(c.Context(), name); !errors.Is(err, metadata.ErrUnavailable) {
			c.Errorf("Establish: %v", err)
		}
	})
}

func TestAnyNodeRenewsAHoldWhileAnotherHangs(t *testing.T) {
	withTrio(t, func(c *trio) {
		name := c.begin()
		c.frozen[0] = true
		for range 4 {
			time.Sleep(nodebackup.HoldTime / 2)
			if err := c.nodes[1].Renew(c.Context(), name); err != nil || !c.nodes[2].Backups.Active() {
				c.Fatalf("the hold has ended: %v", err)
			}
		}
		c.expect(errBackingUp, 0)
	})
}

func TestAnAbandonedHoldSurvivesRestartsUntilItExpires(t *testing.T) {
	withTrio(t, func(c *trio) {
		c.begin()
		for end := time.Now().Add(nodebackup.HoldTime); time.Until(end) > time.Second; time.Sleep(time.Second / 2) {
			c.restartAll()
			c.expect(errBackingUp, 0, 1, 2)
			for _, node := range c.nodes {
				node.CatchUp(c.Context())
			}
		}
		time.Sleep(time.Second)
		c.expect(nil, 0, 1, 2)
	})
}

func TestANodeThatMissedTheEndDoesNotBringAHoldBack(t *testing.T) {
	withTrio(t, func(c *trio) {
		name := c.begin()
		c.frozen[2] = true
		c.nodes[0].End(c.Context(), name)
		c.frozen[2] = false
		c.expect(nil, 0, 1)
		c.restartAll()
		c.nodes[2].CatchUp(c.Context())
		c.expect(nil, 0, 1, 2)
		if c.nodes[1].Renew(c.Context(), name) == nil {
			c.Error("an ended hold was renewed")
		}
	})
}
