// Package testprocess is the harness for tests that run real processes: a Cluster of partd nodes, or
// a single Process with any command line. Both end with their test, and print their logs if it failed.
package testprocess

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/processes"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

// ProbeTimeout is a gossip_probe_timeout with which a node that is short of CPU does not seem offline.
const ProbeTimeout = 500 * time.Millisecond

// Config describes a cluster. Partd defaults to the current build, and Dir to a temporary directory.
type Config = processes.Config

// Cluster is a set of partd processes, numbered from 1.
type Cluster struct {
	*processes.Cluster
	testnodes.Observer
	HTTP *http.Client // used by Client and S3

	admins []*admin.Client // kept, so that polling reuses connections
}

// Start starts a cluster, and waits until it is ready. Nodes use the long ProbeTimeout if their
// release supports it. Those that still run when the test ends must stop with status 0.
func Start(t testing.TB, cfg Config) *Cluster {
	t.Helper()
	cfg.ProbeTimeout = cmp.Or(cfg.ProbeTimeout, ProbeTimeout)
	return StartWithDefaultProbe(t, cfg)
}

// StartWithDefaultProbe is Start for tests of failure detection or promised deadlines, and for measurements.
func StartWithDefaultProbe(t testing.TB, cfg Config) *Cluster {
	t.Helper()
	if cfg.Partd == "" {
		cfg.Partd = testbin.Path(t, "partd")
	}
	if cfg.Dir == "" {
		cfg.Dir = t.TempDir()
	}
	testnodes.PrintLogsOnFailure(t, cfg.Dir)
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	running, err := processes.Start(ctx, cfg)
	if err != nil {
		t.Fatalf("start the cluster: %v", err)
	}
	c := &Cluster{Cluster: running, HTTP: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
	c.Observer = testnodes.Observer{T: t, Of: c}
	t.Cleanup(func() {
		c.HTTP.CloseIdleConnections()
		if err := c.Close(); err != nil {
			t.Errorf("nodes did not stop with status 0: %v", err)
		}
	})
	for _, setting := range cfg.Env {
		if token, ok := strings.CutPrefix(setting, "PARTSTORE_ADMIN_TOKEN="); ok {
			c.AdminToken = token
		}
	}
	for i := 1; i <= c.Nodes(); i++ {
		client, err := running.Admin(i)
		c.Must(err, "create an admin client")
		c.admins = append(c.admins, client)
	}
	c.AwaitEachOther()
	return c
}

// Count returns the number of nodes, running or not.
func (c *Cluster) Count() int { return c.Nodes() }

// AwaitReady waits until every running node is ready and sees the others. It fails the test if one exits.
func (c *Cluster) AwaitReady() {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), testwait.Timeout)
	defer cancel()
	if err := c.WaitReady(ctx); err != nil {
		c.T.Fatalf("%v\n%s", err, c.Describe())
	}
	c.AwaitEachOther()
}

// Admin returns a client of node i's admin API.
func (c *Cluster) Admin(i int) *admin.Client { return c.admins[i-1] }

// Client returns a client of node i's QingStor API, with the root key.
func (c *Cluster) Client(i int) *qsclient.Client {
	return &qsclient.Client{Endpoint: c.Endpoint(i), AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, HTTP: c.HTTP}
}

// S3 returns a client of node i's S3 API, with the root key.
func (c *Cluster) S3(i int) testnodes.S3 {
	return testnodes.S3{URL: c.Cluster.S3(i), HTTP: c.HTTP}.As(c.AccessKeyID, c.SecretAccessKey)
}
