package cluster

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// awaitUniqueNames returns the names of the nodes once all of them are up and named differently.
func awaitUniqueNames(c *testcluster.Cluster, nodes int) (names []string) {
	c.T.Helper()
	c.Await("all nodes are up with unique names", func() error {
		list, err := c.Admin(1).Nodes(c.T.Context())
		names = nil
		for _, n := range list.Nodes {
			if n.Alive {
				names = append(names, n.Name)
			}
		}
		if len(slices.Compact(slices.Clone(names))) != nodes {
			return fmt.Errorf("names %q: %w", names, err)
		}
		return nil
	})
	return names
}

// All nodes of this cluster have one host name, and the first three start at the same time.
func TestNodesOfOneHostGetUniqueNamesAndKeepThem(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) { cfg.Name = "" })
	awaitUniqueNames(c, 3)
	c.Add()
	names := awaitUniqueNames(c, 4)
	host, err := os.Hostname()
	c.Must(err)
	host, _, _ = strings.Cut(strings.ToLower(host), ".")
	for _, name := range names {
		if !strings.HasPrefix(name, host[:min(len(host), 54)]) && !strings.HasPrefix(name, "node-") { // as in a container
			t.Errorf("a node on host %s is named %s", host, name)
		}
	}
	for i := 1; i <= 4; i++ {
		c.Must(c.Stop(i))
	}
	for i := 1; i <= 4; i++ {
		c.Must(c.Start(i))
	}
	c.WaitReady()
	if again := awaitUniqueNames(c, 4); !slices.Equal(again, names) {
		t.Errorf("names after a restart: %q, want %q", again, names)
	}
}

// Gossip does not show a namesake that is down, or that joined at the same moment through
// another member. The node learns of the first when it asks to join, and of the second from the
// registry.
func TestAHostNameThatGossipDoesNotShowIsStillTaken(t *testing.T) {
	testtier.Gate(t)
	var host string
	var cluster layout.ClusterID
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) {
		if cfg.Name == "node1" || cfg.Name == "node2" {
			return
		}
		if cfg.Name == "node5" && datadir.LacksIdentity(cfg.DataDir) { // it was told that the name is free
			id := datadir.Identity{Version: metadata.Version1, Node: layout.NewNodeID(), Name: host, Cluster: cluster, Formed: true}
			if err := errors.Join(datadir.Make(cfg.DataDir), datadir.Save(cfg.DataDir, id)); err != nil {
				t.Error(err)
			}
		}
		cfg.Name = ""
	})
	id, err := datadir.Load(c.Dir(3), "")
	c.Must(err)
	if host, cluster = id.Name, id.Cluster; host == "node-"+id.Node.String()[:8] {
		t.Skip("SKIPPED: the host name of this machine is not used as a node name")
	}
	c.Must(c.Stop(3))
	for i := 4; i <= 5; i++ {
		_, err := c.Cluster.Add(t.Context())
		c.Must(err)
		c.Eventually("the new node has a name of its own", func() bool { // the stopped one may still be listed
			names := awaitUniqueNames(c, i-1)
			id, err := datadir.Load(c.Dir(i), "")
			return err == nil && slices.Contains(names, host+"-"+id.Node.String()[:8])
		})
	}
}
