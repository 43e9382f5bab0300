// Package testcluster is the harness for real nodes inside the test's process. They run on a network
// that tests can partition.
package testcluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/embedded"
)

// The root key of every test cluster.
const (
	AccessKeyID     = "test-key"
	SecretAccessKey = "test-secret"
)

// These are longer than the defaults. Nodes that share two cores with other clusters pause for longer
// than real ones, and a pause must not cause an election, a 503 or a node that seems offline.
const (
	electionTimeout = 2 * time.Second
	registryTimeout = time.Minute
	probeTimeout    = 500 * time.Millisecond
)

// ShortGrace is the out_grace for tests that wait for a drive to be marked out. It outlasts a restart
// on a busy machine.
const ShortGrace = 5 * time.Second

// DefaultProbe restores the product's gossip timing, for tests of failure detection.
func DefaultProbe(cfg *node.Config) { cfg.GossipProbeTimeout = 0 }

// Number returns the number of the node that cfg configures.
func Number(cfg *node.Config) (i int) {
	_, _ = fmt.Sscanf(cfg.Name, "node%d", &i) // as package embedded names them
	return i
}

// Cluster is a running test cluster.
type Cluster struct {
	*embedded.Cluster
	testnodes.Observer
	Nodes int

	// Secret is no other cluster's: another may get a port that a node has just left,
	// and whoever still calls there must not be let in.
	Secret string

	count   atomic.Int64 // Nodes, for the nodes' own goroutines
	network *network
	http    *http.Client
	admins  sync.Map                         // *admin.Client by address, so that polling reuses connections
	token   string                           // of the admin API
	started atomic.Pointer[embedded.Cluster] // what owner may look at while nodes are starting
}

// Start starts n nodes with the given scheme, and waits until every feature can be used. configure
// changes a node's settings before each of its starts. The nodes stop when the test ends, and their
// logs are printed if it failed.
func Start(t testing.TB, n int, scheme layout.Scheme, configure ...func(*node.Config)) *Cluster {
	t.Helper()
	dir := t.TempDir()
	testnodes.PrintLogsOnFailure(t, dir)
	c := Launch(t, dir, n, scheme, configure...)
	c.WaitBootstrapped()
	return c
}

// Launch is like Start, but does not wait. The nodes keep their data and logs in dir.
func Launch(t testing.TB, dir string, n int, scheme layout.Scheme, configure ...func(*node.Config)) *Cluster {
	t.Helper()
	c := LaunchShared(t, dir, n, scheme, configure...)
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Errorf("close cluster: %v", err)
		}
	})
	return c
}

// LaunchShared is like Launch, but the nodes outlive the test. The caller must close the cluster.
func LaunchShared(t testing.TB, dir string, n int, scheme layout.Scheme, configure ...func(*node.Config)) *Cluster {
	t.Helper()
	c := &Cluster{Nodes: n, Secret: rand.Text()}
	c.http = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64, DialContext: c.dialClientPort}}
	c.Observer = testnodes.Observer{T: t, Of: c}
	c.count.Store(int64(n))
	c.network = newNetwork(c.owner)
	running, err := embedded.Start(t.Context(), embedded.Config{
		Nodes: n, Scheme: scheme, Dir: dir, Logger: fileLogger(dir, "cluster"),
		AccessKeyID: AccessKeyID, SecretAccessKey: SecretAccessKey, ClusterSecret: c.Secret,
		SealingKeys: "c2VhbGluZyBrZXkgb2YgdGhlIHRlc3QgY2x1c3Rlci4=",
		Configure: func(i int, cfg *node.Config) {
			cfg.Logger = fileLogger(dir, cfg.Name)
			cfg.DialPeer = c.network.dialer(i)
			cfg.GossipReachable = func(addr string) bool { return c.network.open(i, c.owner(addr)) }
			cfg.DrainTimeout = 5 * time.Second
			cfg.StoreFS = Drive{Taken: new(atomic.Int64)}
			cfg.IgnoreSharedHardware = true // each node stands for a machine
			cfg.ElectionTimeout, cfg.RegistryTimeout, cfg.GossipProbeTimeout = electionTimeout, registryTimeout, probeTimeout
			for _, f := range configure {
				f(cfg)
			}
			if c.started.Load() == nil {
				c.token = cfg.AdminToken
			}
		},
	})
	c.Must(err, "start the nodes")
	c.Cluster = running
	c.started.Store(running)
	return c
}

// Close stops all nodes.
func (c *Cluster) Close() error {
	c.http.CloseIdleConnections()
	return c.Cluster.Close()
}

// In returns the same nodes for another test, which then gets the failures. Add nodes only through c.
func (c *Cluster) In(t testing.TB) *Cluster {
	in := &Cluster{Cluster: c.Cluster, Nodes: c.Nodes, Secret: c.Secret, network: c.network, http: c.http, token: c.token}
	in.Observer = testnodes.Observer{T: t, Of: in}
	return in
}

// Add starts one node more, and waits until it is ready.
func (c *Cluster) Add() {
	c.T.Helper()
	_, err := c.Cluster.Add(c.T.Context())
	c.Must(err)
	c.Nodes++
	c.count.Add(1)
	c.WaitReady()
}

// owner is the node that listens on a peer or gossip address.
func (c *Cluster) owner(addr string) int {
	running := c.started.Load()
	if running == nil {
		return 0 // nothing is cut yet
	}
	for i := 1; i <= int(c.count.Load()); i++ {
		if a := running.Addrs(i); addr == a.Peer || addr == a.Gossip {
			return i
		}
	}
	return 0
}

// WaitReady waits until every running node is ready and sees the others.
func (c *Cluster) WaitReady() {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), testwait.Timeout)
	defer cancel()
	if err := c.Cluster.WaitReady(ctx); err != nil {
		c.T.Fatalf("%v\n%s", err, c.Describe())
	}
	c.AwaitEachOther()
}

// WaitBootstrapped waits until each node of a new cluster is ready, sees all drives and has the newest
// cluster version.
func (c *Cluster) WaitBootstrapped() {
	c.T.Helper()
	c.WaitReady()
	for i := 1; i <= c.Nodes; i++ {
		c.AwaitStatus(i, "all drives are online", func(s admin.Status) bool { return s.Stores.Down == 0 })
		c.Await("the newest cluster version", func() error {
			u, err := c.Admin(i).Upgrade(c.T.Context())
			if err == nil && u.Version != metadata.Known {
				err = fmt.Errorf("node %d reports %+v", i, u)
			}
			return err
		})
	}
}

// Count returns the number of nodes, including stopped ones.
func (c *Cluster) Count() int { return c.Nodes }

// Running reports whether node i is running.
func (c *Cluster) Running(i int) bool { return c.Node(i) != nil }

// Admin returns a client of the admin API of node i.
func (c *Cluster) Admin(i int) *admin.Client {
	url := "http://" + c.Addrs(i).Admin
	client, err := admin.NewClient(url, c.token)
	c.Must(err)
	first, _ := c.admins.LoadOrStore(url, client)
	return first.(*admin.Client)
}

// Client returns a client of the QingStor API of node i, with the root key.
func (c *Cluster) Client(i int) *qsclient.Client {
	return &qsclient.Client{Endpoint: "http://" + c.Addrs(i).Client, AccessKeyID: AccessKeyID, SecretAccessKey: SecretAccessKey, HTTP: c.http}
}

// S3 returns a client of the S3 API of node i, with the root key.
func (c *Cluster) S3(i int) testnodes.S3 {
	return testnodes.S3{URL: "http://" + c.Addrs(i).S3, HTTP: c.http}.As(AccessKeyID, SecretAccessKey)
}

// Isolate cuts node i off from the others; its clients still reach it.
func (c *Cluster) Isolate(i int) { c.network.isolate(i) }

// Heal undoes Isolate.
func (c *Cluster) Heal(i int) { c.network.heal(i) }
