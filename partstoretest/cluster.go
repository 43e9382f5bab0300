package partstoretest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/embedded"
	"github.com/partstore/partstore/node/ops/support"
)

// readyTimeout limits the wait for nodes that have started.
const readyTimeout = 2 * time.Minute

// Cluster is one or more running nodes, numbered from 1. Its methods may be called concurrently.
type Cluster struct {
	// Endpoint is the URL of the S3 API of node 1, such as http://127.0.0.1:20005.
	Endpoint string
	// Region is the region of all buckets.
	Region string
	// AccessKeyID and SecretAccessKey are the root access key.
	AccessKeyID, SecretAccessKey string

	settings settings
	label    string // of its goroutines
	dir      string
	addrs    []node.Addrs
	log      *support.Log

	mu    sync.Mutex
	nodes *embedded.Cluster // nil after Close
}

// Start starts one node, or the cluster that the options describe, and returns when it serves
// requests. It fails the test if that is not possible. When the test ends, the nodes stop and their
// data is deleted. Their log is printed only if the test has failed.
func Start(t testing.TB, options ...Option) *Cluster {
	t.Helper()
	c, err := Open(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("partstoretest: log of the nodes:\n%s", c.logText())
		}
	})
	return c
}

// Open is Start for code that has no testing.TB, such as TestMain. The caller must call Close.
func Open(options ...Option) (*Cluster, error) {
	s, err := newSettings(options)
	if err != nil {
		return nil, fmt.Errorf("partstoretest: %w", err)
	}
	c := &Cluster{Region: signature.DefaultRegion, settings: s, label: rand.Text(), log: new(support.Log)}
	if err := labeled(c.label, c.start); err != nil {
		return nil, errors.Join(fmt.Errorf("partstoretest: %w", err), c.Close())
	}
	return c, nil
}

func (c *Cluster) start() error {
	if runtime.GOOS == "windows" {
		return errors.New("nodes do not run on Windows; use Linux or macOS")
	}
	temp, err := filepath.Abs(os.TempDir()) // a test may change its working directory
	if err != nil {
		return err
	}
	drive, err := newDrive(temp, c.settings.nodes)
	if err != nil {
		return err
	}
	if c.dir, err = os.MkdirTemp(temp, "partstoretest-"); err != nil {
		return err
	}
	secrets := datadir.NewSecrets()
	c.nodes, err = embedded.Start(context.Background(), embedded.Config{
		Nodes: c.settings.nodes, Dir: c.dir,
		AccessKeyID: secrets.AccessKeyID, SecretAccessKey: secrets.SecretAccessKey,
		ClusterSecret: secrets.ClusterSecret, SealingKeys: secrets.SealingKeys,
		Logger: slog.New(slog.NewTextHandler(c.log, nil)),
		Configure: func(_ int, cfg *node.Config) {
			c.settings.configure(cfg)
			cfg.StoreFS, cfg.Temporary = drive, true
		},
	})
	if err != nil {
		return err
	}
	for i := 1; i <= c.settings.nodes; i++ {
		c.addrs = append(c.addrs, c.nodes.Addrs(i))
	}
	c.Endpoint, c.AccessKeyID, c.SecretAccessKey = c.NodeEndpoint(1), secrets.AccessKeyID, secrets.SecretAccessKey
	if err := c.waitReady(); err != nil {
		return fmt.Errorf("%w; log of the nodes:\n%s", err, c.logText())
	}
	return nil
}

// logText returns the end of the log of all nodes.
func (c *Cluster) logText() string {
	var text strings.Builder
	for _, record := range c.log.Records() {
		text.Write(record)
	}
	return text.String()
}

func (c *Cluster) waitReady() error {
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	return c.nodes.WaitReady(ctx)
}

// NodeEndpoint returns the URL of the S3 API of node i. It panics if there is no such node.
func (c *Cluster) NodeEndpoint(i int) string { return "http://" + c.addrsOf(i).S3 }

// QingStorEndpoint returns the URL of the QingStor API of node i. It panics if there is no such node.
func (c *Cluster) QingStorEndpoint(i int) string { return "http://" + c.addrsOf(i).Client }

func (c *Cluster) addrsOf(i int) node.Addrs {
	if err := c.checkNumber(i); err != nil {
		panic("partstoretest: " + err.Error())
	}
	return c.addrs[i-1]
}

func (c *Cluster) checkNumber(i int) error {
	if i < 1 || i > c.settings.nodes {
		return fmt.Errorf("there is no node %d; use 1 to %d", i, c.settings.nodes)
	}
	return nil
}

// StopNode shuts node i down, and returns when it has stopped. Running requests get five seconds to
// finish. The node keeps its data.
func (c *Cluster) StopNode(i int) error { return c.change(i, (*embedded.Cluster).Stop) }

// KillNode stops node i immediately, and breaks its connections. The node keeps its data.
func (c *Cluster) KillNode(i int) error { return c.change(i, (*embedded.Cluster).Kill) }

// StartNode starts a stopped node again, with the same endpoints and data, and waits until all
// running nodes serve requests. It does not wait while the cluster may have no quorum: that is, while
// half of the nodes, or more than two, are still stopped.
func (c *Cluster) StartNode(i int) error {
	return c.change(i, func(nodes *embedded.Cluster, i int) error {
		if err := nodes.Start(i); err != nil {
			return err
		}
		if nodes.Addrs(i) != c.addrs[i-1] {
			return errors.Join(fmt.Errorf("another program took a port of node %d while it was stopped", i), nodes.Kill(i))
		}
		stopped := 0
		for other := 1; other <= c.settings.nodes; other++ {
			if nodes.Node(other) == nil {
				stopped++
			}
		}
		if stopped > c.settings.spareNodes() {
			return nil
		}
		return c.waitReady()
	})
}

func (c *Cluster) change(i int, do func(*embedded.Cluster, int) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.checkNumber(i)
	switch {
	case c.nodes == nil:
		err = errors.New("the cluster is closed")
	case err == nil:
		err = labeled(c.label, func() error { return do(c.nodes, i) })
	}
	if err != nil {
		return fmt.Errorf("partstoretest: %w", err)
	}
	return nil
}

// Close stops all nodes and deletes their data. It also reports nodes that have failed by themselves.
// It may be called twice, and a cluster from Start does not need it.
func (c *Cluster) Close() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes != nil {
		for i := 1; i <= c.settings.nodes; i++ {
			err = errors.Join(err, c.discard(i))
		}
		err, c.nodes = errors.Join(err, c.nodes.Close()), nil
		waitForGossip(c.label)
	}
	if err = errors.Join(err, os.RemoveAll(c.dir)); err != nil {
		return fmt.Errorf("partstoretest: %w", err)
	}
	return nil
}

// discard ends a node without waiting for requests, such as a download that a test has left open.
func (c *Cluster) discard(i int) (err error) {
	if c.nodes.Node(i) != nil {
		ended, _ := c.nodes.Ended(i)
		select {
		case <-ended: // embedded.Cluster.Close reports why
		default:
			err = c.nodes.Kill(i)
		}
	}
	return err
}
