package cluster

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

func TestHealthWaitsForTheVoteOfAResyncedNode(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, layout.Scheme{Data: 2, Parity: 1})
	healthy := func(s admin.Status) bool { return s.Health == admin.HealthOK }
	c.AwaitStatus(3, "three voters", func(s admin.Status) bool { return healthy(s) && len(s.Voters) == 3 })
	c.Must(c.Stop(3))
	d, err := datadir.Open(c.Dir(3), "")
	c.Must(err)
	c.Must(errors.Join(d.Discard(), d.Close()))
	c.Must(c.Start(3))
	if s := c.AwaitStatus(3, "health is ok", healthy); len(s.Voters) != 3 {
		t.Errorf("health is ok with the voters %v", s.Voters)
	}
}
