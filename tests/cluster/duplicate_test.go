package cluster

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
)

// A copy of a node's directory is refused while the node runs, and the node goes on.
func TestADirectoryStartedTwiceIsRefused(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	rnd := testrand.New(t)
	c := testcluster.Start(t, 3, smallScheme)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	c.Must(c.Stop(3))
	copied := t.TempDir()
	c.Must(os.CopyFS(copied, os.DirFS(c.Dir(3))))
	c.Must(c.Start(3))
	c.WaitReady()

	twin, err := node.Open(t.Context(), node.Config{
		DataDir: copied, Name: "node3", Seeds: []string{c.Addrs(1).Gossip, c.Addrs(2).Gossip, c.Addrs(3).Gossip}, Scheme: smallScheme,
		ClientListen: "127.0.0.1:0", S3Listen: "off", ConsoleListen: "off", PeerListen: "127.0.0.1:0", GossipListen: "127.0.0.1:0", AdminListen: "127.0.0.1:0",
		AccessKeyID: "test-key", SecretAccessKey: "test-secret", ClusterSecret: c.Secret,
	})
	c.Must(err)
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	if err := twin.Run(ctx); err == nil || !strings.Contains(err.Error(), "copy of a running node") || !strings.Contains(err.Error(), c.Addrs(3).Peer) {
		t.Errorf("the copy ended with %v", err)
	}
	c.Must(twin.Close())
	c.WaitReady()
	if refilled(c, 3) == nil {
		t.Error("the copy, which is an earlier one, took the node's place in the registry")
	}
	var body []byte
	c.Await("the node takes parts", func() (err error) {
		body, err = upload(t.Context(), c, []int{3}, "after", 2, 4<<20, 17)
		return err
	})
	checkExact(t, c, rnd, 1, "after", body)
}

// An operator's word makes a new cluster of nodes that all miss their drives.
func TestAClusterIsFoundedByHand(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c := testcluster.Start(t, 3, smallScheme)
	before, err := c.Admin(1).Status(t.Context())
	c.Must(err)
	for i := 1; i <= 3; i++ {
		c.Must(c.Kill(i))
	}
	for i := 1; i <= 3; i++ {
		c.Must(os.RemoveAll(c.Dir(i)))
		c.Must(c.Start(i))
	}
	c.Await("all see each other and wait", func() error {
		plan, err := c.Admin(2).FoundCluster(t.Context(), true)
		if err == nil && (len(plan.Nodes) != 3 || !plan.Cluster.IsZero() || !strings.Contains(plan.Before, before.Cluster.String())) {
			t.Logf("plan %+v", plan)
			return context.DeadlineExceeded
		}
		return err
	})
	if _, err := c.Admin(2).Status(t.Context()); err == nil || !strings.Contains(err.Error(), "is its drive mounted?") {
		t.Errorf("status of a node that waits: %v", err)
	}
	founding, err := c.Admin(2).FoundCluster(t.Context(), false)
	c.Must(err)
	c.WaitReady()
	for i := 1; i <= 3; i++ {
		s, err := c.Admin(i).Status(t.Context())
		if c.Must(err); s.Cluster != founding.Cluster || s.Cluster == before.Cluster {
			t.Errorf("node%d is of cluster %s; founded %s", i, s.Cluster, founding.Cluster)
		}
	}
	if _, err := c.Admin(1).FoundCluster(t.Context(), false); err == nil {
		t.Error("founded again")
	}
}
