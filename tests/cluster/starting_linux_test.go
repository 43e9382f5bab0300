package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
)

// unopenedDrive keeps a node from opening its drive until release is closed.
type unopenedDrive struct {
	vfs.FS
	reached *atomic.Bool
	release chan struct{}
}

func (d unopenedDrive) Lock(name string) (io.Closer, error) {
	d.reached.Store(true)
	<-d.release
	return d.FS.Lock(name)
}

// startStuck starts a cluster, kills node 1 and starts it again. It returns while that node is opening its drive.
func startStuck(t *testing.T, nodes int, scheme layout.Scheme) (c *testcluster.Cluster, release func()) {
	var stuck atomic.Bool
	reached, released := new(atomic.Bool), make(chan struct{})
	c = testcluster.Start(t, nodes, scheme, func(cfg *node.Config) {
		if stuck.Load() && testcluster.Number(cfg) == 1 {
			cfg.StoreFS = unopenedDrive{cfg.StoreFS, reached, released}
		}
	})
	release = sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	awaitSavedPeers(c)
	stuck.Store(true)
	c.Must(errors.Join(c.Kill(1), c.Start(1)))
	c.Eventually("node 1 opens its drive", reached.Load)
	return c, release
}

func awaitSavedPeers(c *testcluster.Cluster) {
	c.Eventually("node 1 has saved its peers", func() bool {
		peers, err := datadir.LoadPeers(c.Dir(1))
		return err == nil && len(peers) == c.Nodes-1
	})
}

// refusesClients returns nil if no client port of node i accepts a connection, while its liveness probe passes.
func refusesClients(c *testcluster.Cluster, i int) error {
	a := c.Addrs(i)
	for _, addr := range []string{a.S3, a.Client, a.Console} {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			return errors.Join(fmt.Errorf("%s accepts connections", addr), conn.Close())
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return err
		}
	}
	_, err := testnodes.S3{URL: "http://" + a.Admin}.OK(c.T.Context(), "GET", "/livez", "")
	return err
}

// answersInBothAPIs returns nil if node i answers a listing of the buckets with a status and a text.
func answersInBothAPIs(c *testcluster.Cluster, i, status int, text string) error {
	s3Client, qsClient := c.S3(i), c.Client(i)
	s3Client.HTTP, qsClient.HTTP = http.DefaultClient, http.DefaultClient // the cluster's own would wait for a closed port
	s3, err := s3Client.Do(c.T.Context(), "GET", "/", "")
	if err != nil {
		return err
	}
	qs, err := qsClient.Do(c.T.Context(), qsclient.Request{Method: "GET"})
	if err != nil {
		return err
	}
	defer qs.Body.Close()
	body, err := io.ReadAll(qs.Body)
	if s3.Status != status || qs.StatusCode != status || !strings.Contains(s3.Body, text) || !strings.Contains(string(body), text) {
		return fmt.Errorf("S3: %d %s; QingStor: %d %s", s3.Status, s3.Body, qs.StatusCode, body)
	}
	return err
}

func TestAStartingNodeWithPeersLooksDown(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c, release := startStuck(t, 3, layout.Scheme{Data: 2, Parity: 1})
	c.Must(refusesClients(c, 1))
	release()
	c.Await("node 1 is ready", func() error { return c.Admin(1).Ready(t.Context()) })
	c.Must(answersInBothAPIs(c, 1, http.StatusOK, ""))
}

func TestASingleNodeSaysThatItIsStarting(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c, _ := startStuck(t, 1, layout.Scheme{})
	c.Must(answersInBothAPIs(c, 1, http.StatusServiceUnavailable, "The node is starting"))
}

// Node 1 starts without a network. It then hears from a leader, but cannot finish its start until its proposals get through.
func TestAStartingNodeAnswersOnlyWhileItFindsNoQuorum(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	var mute atomic.Bool
	c := testcluster.Start(t, 3, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) {
		if !mute.Load() {
			return
		}
		cfg.RegistryTimeout = 5 * time.Second
		checkWrites(cfg, func(string) func([]byte) error {
			return func(b []byte) error {
				if mute.Load() && bytes.Contains(b, []byte(url.PathEscape(peer.ServicePropose))) {
					return net.ErrClosed
				}
				return nil
			}
		})
	})
	awaitThreeVoters(c)
	awaitSavedPeers(c)
	c.Must(c.Stop(1))
	c.Await("a write that keeps node 1 from being elected", func() error { return c.Client(2).CreateBucket(t.Context(), bucket) })
	mute.Store(true)
	c.Isolate(1)
	c.Must(c.Start(1))
	c.Await("node 1 answers 503", func() error { return answersInBothAPIs(c, 1, http.StatusServiceUnavailable, "") })
	c.Heal(1)
	c.Await("node 1 looks down", func() error { return refusesClients(c, 1) })
	mute.Store(false)
	c.Await("node 1 serves without a probe", func() error { return answersInBothAPIs(c, 1, http.StatusOK, "") })
}

func TestANodeThatWaitsForItsClusterSaysSo(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := testcluster.Launch(t, t.TempDir(), 1, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) { cfg.BootstrapExpect = 3 })
	c.Await("it answers 503", func() error { return answersInBothAPIs(c, 1, http.StatusServiceUnavailable, "The node is starting") })
}
