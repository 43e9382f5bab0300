package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func reportsFinding(code string, severity admin.Severity) func(admin.Status) bool {
	return func(s admin.Status) bool {
		return slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == code && r.Severity == severity })
	}
}

func TestFiveVotersShrinkOnceTwoAreLost(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c := testcluster.Start(t, 5, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) { cfg.OutGrace = 3 * time.Second })
	c.AwaitStatus(1, "five voters", func(s admin.Status) bool { return len(s.Voters) == 5 })
	c.Must(c.Client(1).CreateBucket(t.Context(), "photos"))
	for lost := 1; lost <= 2; lost++ {
		c.Must(c.Stop(6 - lost))
		c.AwaitStatus(1, "the data is rebuilt", func(s admin.Status) bool { return s.Nodes.Retired == lost })
	}
	c.AwaitStatus(1, "three voters tolerate a failure", func(s admin.Status) bool { return len(s.Voters) == 3 && s.Tolerance.Nodes == 1 })
	c.Must(c.Stop(3))
	c.Await("a write without the third node", func() error { return c.Client(1).CreateBucket(t.Context(), "reports") })
}

func TestHealthSaysThatAnAnnouncedStopBecameUnsafe(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, layout.Scheme{Data: 2, Parity: 1})
	l, err := c.Admin(1).Members(t.Context())
	c.Must(err)
	c.Await("the maintenance begins", func() error {
		_, err := admin.StartMaintenance.Call(t.Context(), c.Admin(1), admin.MaintenanceRequest{Node: member(t, l, "node2").ID, For: time.Hour})
		return err
	})
	c.AwaitStatus(1, "the stop is safe", reportsFinding(admin.ReasonMaintenance, admin.SeverityInfo))
	c.Must(c.Stop(3))
	c.AwaitStatus(1, "the stop is unsafe", reportsFinding(admin.ReasonMaintenance, admin.SeverityWarning))
}

func TestARemovedNodeThatStartsAgainSaysSo(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 4, layout.Scheme{Data: 2, Parity: 1})
	c.AwaitStatus(1, "three voters", func(s admin.Status) bool { return len(s.Voters) == 3 && s.Health == admin.HealthOK })
	c.Must(c.Stop(4))
	decide(t, c, 1, metadata.MembersRemove, "node4", "")
	c.Must(c.Start(4))
	if s := c.AwaitStatus(4, "it was removed", reportsFinding(admin.ReasonRemoved, admin.SeverityWarning)); len(s.Reasons) > 1 {
		t.Errorf("it also reports %+v", s.Reasons[1:])
	}
}
