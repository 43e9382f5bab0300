package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
)

// What is left of the registry does not say whether other voters exist, so the node keeps it
// until a leader agrees to refill it.
func TestARegistryWithNothingIntactIsRefilled(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	want := uploadWhole(t, c, others(3), "object", 1, 100_000)
	c.Must(c.Stop(3))
	registry := filepath.Join(c.Dir(3), datadir.RegistryDir)
	for _, name := range []string{"state", "snapshots", "archive", "raft.db"} {
		c.Must(os.RemoveAll(filepath.Join(registry, name)))
	}
	c.Must(c.Start(3))
	c.WaitReady()
	checkExact(t, c, testrand.New(t), 3, "object", want)
}
