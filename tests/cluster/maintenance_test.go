package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func announce(c *testcluster.Cluster, through int, q admin.MaintenanceRequest) (admin.Maintenance, error) {
	return admin.StartMaintenance.Call(c.T.Context(), c.Admin(through), q)
}

func TestOnlyOneOfThreeNodesEntersMaintenance(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme)
	ids := []layout.NodeID{nodeNamed(c, 1, 1).ID, nodeNamed(c, 1, 2).ID, nodeNamed(c, 1, 3).ID}
	for i, id := range ids {
		c.Await("a dry run passes", func() error {
			m, err := announce(c, i+1, admin.MaintenanceRequest{Node: id, For: time.Hour, DryRun: true})
			if err == nil && (m.Done || len(m.Stop.Problems) > 0) {
				err = errors.New(strings.Join(m.Stop.Problems, "; "))
			}
			return err
		})
	}
	for q, want := range map[admin.MaintenanceRequest]error{
		{Node: ids[0]}:                  admin.ErrInvalid,
		{Node: ids[0], For: -time.Hour}: admin.ErrInvalid,
		{Node: ids[0], For: metadata.MaxMaintenance + time.Second}: admin.ErrInvalid,
		{Node: layout.NodeID{9}, For: time.Hour}:                   admin.ErrNotFound,
	} {
		if _, err := announce(c, 1, q); !errors.Is(err, want) {
			t.Errorf("%+v: %v, want %v", q, err, want)
		}
	}

	errs := fanout.Map([]int{0, 1, 2}, func(i int) error {
		_, err := announce(c, i+1, admin.MaintenanceRequest{Node: ids[i], For: metadata.MaxMaintenance})
		return err
	})
	winner := slices.Index(errs, nil)
	for i, err := range errs {
		if winner < 0 || i != winner && !errors.Is(err, admin.ErrMargin) {
			t.Fatalf("concurrent requests: %v", errs)
		}
	}
	other := ids[(winner+1)%3]
	if err := mayStop(c, other); err == nil || !strings.Contains(err.Error(), "in maintenance") {
		t.Errorf("ok-to-stop of another node: %v", err)
	}
	forced, err := announce(c, 1, admin.MaintenanceRequest{Node: other, For: time.Hour, AllowDowntime: true})
	if err != nil || !forced.Done || len(forced.Stop.Problems) == 0 {
		t.Errorf("with the override: %+v, %v", forced, err)
	}
	for _, id := range []layout.NodeID{ids[winner], other} {
		_, err := admin.EndMaintenance.Call(t.Context(), c.Admin(1), id)
		c.Must(err)
	}
	c.Await("another node may stop", func() error { return mayStop(c, other) })
	c.Eventually("the events say who did it", func() bool {
		events, err := c.Admin(1).Events(t.Context(), admin.MaxEventLimit)
		has := func(text string) bool {
			return slices.ContainsFunc(events.Events, func(e admin.Event) bool {
				return strings.HasPrefix(e.Reason, text+" maintenance node="+ids[winner].String())
			})
		}
		return err == nil && has("start") && has("end")
	})
}

func TestMaintenanceOutlastsTheLeaderAndExpires(t *testing.T) {
	testtier.Gate(t)
	const grace = 2 * time.Second
	c := startNodes(t, 4, smallScheme, func(cfg *node.Config) { cfg.OutGrace = grace })
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	uploadWhole(t, c, []int{1}, "object", 1, 200_000)
	away := leader(c)
	asked := away%4 + 1
	q := admin.MaintenanceRequest{Node: nodeNamed(c, asked, away).ID, For: time.Hour}
	set := func() (m admin.Maintenance) {
		c.Await("the maintenance is accepted", func() (err error) {
			m, err = announce(c, asked, q)
			return err
		})
		return m
	}
	m := set()
	c.Must(c.Stop(away))
	c.AwaitStatus(asked, "another node leads", func(s admin.Status) bool { return s.Leader != nil && s.Leader.ID != q.Node && len(s.Down) == 1 })
	since := time.Now()
	s := c.AwaitStatus(asked, "the grace period has passed twice", func(admin.Status) bool { return time.Since(since) > 2*grace })
	n := nodeNamed(c, asked, away)
	if n.Stores[0].Duty != "in" || !n.MaintenanceUntil.Equal(m.Until) {
		t.Errorf("the drive is %s, and the maintenance lasts until %v, want %v", n.Stores[0].Duty, n.MaintenanceUntil, m.Until)
	}
	if s.Health != admin.HealthDegraded || !hasFinding(s, admin.ReasonMaintenance) || !hasFinding(s, admin.ReasonWithoutMargin) || s.LongOffline {
		t.Errorf("health is %s: %+v", s.Health, s.Reasons)
	}

	q.For = time.Second
	set()
	c.AwaitStatus(asked, "the data is rebuilt", func(s admin.Status) bool {
		return s.Nodes.Retired == 1 && !hasFinding(s, admin.ReasonMaintenance)
	})
	c.Await("the object is whole", func() error { return whole(c, asked, "object") })
}

func TestADrainMovesNoVoteToANodeInMaintenance(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 4, smallScheme)
	spare := 0
	c.Eventually("three of four nodes vote", func() bool {
		nonvoters := slices.DeleteFunc([]int{1, 2, 3, 4}, func(i int) bool { return nodeNamed(c, 1, i).Role != admin.RoleNonvoter })
		if len(nonvoters) == 1 {
			spare = nonvoters[0]
		}
		return spare > 0
	})
	id, drained := nodeNamed(c, 1, spare).ID, 2
	if spare == drained {
		drained = 3
	}
	c.Await("the maintenance is accepted", func() error {
		_, err := announce(c, 1, admin.MaintenanceRequest{Node: id, For: time.Hour})
		return err
	})
	startDrain(c, 1, nodeNamed(c, 1, drained).Stores[0].ID)
	getsNoVote := func(while string) {
		time.Sleep(7 * time.Second) // an idle leader checks the members every five seconds
		if role := nodeNamed(c, 1, spare).Role; role != admin.RoleNonvoter {
			t.Fatalf("the node in maintenance became a %s while the drained node was %s", role, while)
		}
	}
	getsNoVote("running")
	c.Must(c.Stop(drained))
	getsNoVote("stopped")
	c.Must(c.Start(drained))
	_, err := admin.EndMaintenance.Call(t.Context(), c.Admin(1), id)
	c.Must(err)
	c.Eventually("the vote moves", func() bool {
		return nodeNamed(c, 1, spare).Role != admin.RoleNonvoter && nodeNamed(c, 1, drained).Role == admin.RoleNonvoter
	})
}
