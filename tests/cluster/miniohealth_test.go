package cluster

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// awaitMinIOHealth waits until node i passes exactly the given checks.
func awaitMinIOHealth(c *testcluster.Cluster, i int, want ...string) {
	c.T.Helper()
	c.Await(fmt.Sprint("the node passes ", want), func() error {
		passed := slices.DeleteFunc([]string{"live", "ready", "cluster/read", "cluster"}, func(check string) bool {
			r, err := testnodes.S3{URL: c.S3(i).URL}.Do(c.T.Context(), "GET", "/minio/health/"+check, "")
			c.Must(err)
			return r.Status != http.StatusOK
		})
		if !slices.Equal(passed, want) {
			return fmt.Errorf("it passes %v", passed)
		}
		return nil
	})
}

func TestMinIOHealthReportsUnreadableGroups(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	var taken atomic.Int64
	c := testcluster.Start(t, 5, layout.Scheme{Data: 4, Parity: 1}, func(cfg *node.Config) { cfg.StoreFS = testcluster.Drive{Taken: &taken} })
	c.AwaitStatus(1, "all nodes vote", func(s admin.Status) bool { return len(s.Voters) == 5 })
	c.Must(c.Stop(5))
	awaitMinIOHealth(c, 1, "live", "ready", "cluster/read", "cluster")
	c.Must(c.Stop(4))
	awaitMinIOHealth(c, 1, "live", "ready")

	taken.Store(100)
	c.Must(c.Start(4))
	c.AwaitStatus(1, "the drives are full", func(s admin.Status) bool { return s.Stores.Full == 4 })
	awaitMinIOHealth(c, 1, "live", "ready", "cluster/read", "cluster")
}

func TestMinIOHealthReportsRefusedWrites(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c := testcluster.Start(t, 2, layout.Scheme{Data: 1, Parity: 1})
	voter, other := 1, 2
	if s := c.AwaitStatus(1, "one node votes", func(s admin.Status) bool { return len(s.Voters) == 1 }); s.Voters[0].Name != s.Node.Name {
		voter, other = other, voter
	}
	awaitMinIOHealth(c, voter, "live", "ready", "cluster/read", "cluster")
	c.Must(c.Stop(other))
	awaitMinIOHealth(c, voter, "live", "ready", "cluster/read")
}
