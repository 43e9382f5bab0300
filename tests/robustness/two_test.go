package robustness

import (
	"os"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Property: of two nodes, the one that decides alone what is in the registry may be lost for
// good at any moment: the other's copy has every part that was acknowledged, and another node
// takes the place of the lost one. The steps are those of the manual.
func TestTheLossOfOneOfTwoNodesLosesNothing(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	c := startNodes(t, 2)
	old := c.id(1)
	underUploads(t, c, rnd, func(progress func()) {
		progress()
		s, err := c.Status(1)
		c.Must(err)
		lost, left := 1, 2
		if s.Voters[0].Name == "node2" {
			lost, left = 2, 1
		}
		c.Must(c.Kill(lost))
		c.Must(os.RemoveAll(c.DataDir(lost)))
		c.Must(c.Kill(left))
		successor := c.succeed("registry", "recover", "--data-dir", c.DataDir(left), "--confirm", old)
		c.Must(c.Start(left))
		if id := c.id(left); id != successor {
			t.Errorf("node%d is of cluster %s, not of %s", left, id, successor)
		}
		client := c.Admin(left)
		c.Await("the drive of the lost node is given up", func() error {
			list, err := client.Nodes(t.Context())
			if err != nil {
				return err
			}
			for _, n := range list.Nodes {
				if n.ID == s.Voters[0].ID {
					c.partctl(0, "drive", "replace", n.Stores[0].ID.String(), "--override", "allow-data-loss", "--admin", c.AdminURL(left))
				}
			}
			return nil
		})
		c.Must(c.Start(lost))
		c.AwaitReady()
		progress()
	})
}
