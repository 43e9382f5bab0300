package s3_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/embedded"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/qsclient"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

const (
	testKey    = "test-key"
	testSecret = "test-secret"
)

// patience bounds every wait; it is no claim about speed.
const patience = 3 * time.Minute

// cluster is that of all tests: to start one takes longer than most of them.
var cluster struct {
	sync.Once
	*embedded.Cluster
	dir    string
	err    error
	raised sync.Once // to the version that its nodes know
}

func TestMain(m *testing.M) {
	status := m.Run()
	if cluster.Cluster != nil {
		cluster.err = errors.Join(cluster.err, cluster.Close(), os.RemoveAll(cluster.dir))
	}
	if cluster.err != nil {
		println(cluster.err.Error())
		status = 1
	}
	os.Exit(status)
}

func startCluster() {
	if cluster.dir, cluster.err = os.MkdirTemp("", "s3-test-"); cluster.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cluster.Cluster, cluster.err = embedded.Start(ctx, embedded.Config{
		Nodes: 3, Scheme: layout.Scheme{Data: 2, Parity: 1}, Dir: cluster.dir,
		AccessKeyID: testKey, SecretAccessKey: testSecret, ClusterSecret: "secret of the tests",
		SealingKeys: "c2VhbGluZyBrZXkgb2YgdGhlIHRlc3QgY2x1c3Rlci4=",
		// A busy machine pauses for longer than nodes do.
		Configure: func(_ int, cfg *node.Config) {
			cfg.ElectionTimeout, cfg.RegistryTimeout = 2*time.Second, time.Minute
			cfg.BaseDomains, cfg.TrustedProxies = []string{"s3.test"}, []string{"127.0.0.0/8"}
		},
	})
	if cluster.err == nil {
		cluster.err = cluster.WaitReady(ctx)
	}
}

// server is a node that speaks S3, and another that speaks QingStor.
type server struct {
	T        testing.TB
	endpoint string
	qingstor *qsclient.Client
}

// newServer returns the server with nothing in it.
func newServer(t testing.TB) *server {
	t.Helper()
	cluster.Do(startCluster)
	if cluster.err != nil {
		t.Fatal(cluster.err)
	}
	s := &server{t, "http://" + cluster.Addrs(1).S3, &qsclient.Client{
		Endpoint: "http://" + cluster.Addrs(2).Client, AccessKeyID: testKey, SecretAccessKey: testSecret, HTTP: http.DefaultClient,
	}}
	for _, b := range decode[struct {
		Names []string `xml:"Buckets>Bucket>Name"`
	}](t, s.must(request{target: "/"}, 200)).Names {
		for _, e := range decode[versionPage](t, s.must(request{target: "/" + b + "?versions&encoding-type=url"}, 200)).Entries {
			if e.ID != "" {
				s.must(request{method: "DELETE", target: "/" + b + "/" + e.Key + "?versionId=" + e.ID, header: []string{bypass}}, 204)
			}
		}
		s.must(request{method: "DELETE", target: "/" + b}, 204)
	}
	cluster.raised.Do(func() {
		s.must(request{method: "PUT", target: "/first"}, 200)
		s.answers("the cluster has its version", request{method: "PUT", target: "/first?tagging", body: emptyTags}, 200)
		s.answers("the cluster has version 7", request{method: "POST", target: "/first/a?uploads", header: []string{"X-Amz-Checksum-Algorithm: SHA512"}}, 200)
		s.must(request{method: "DELETE", target: "/first"}, 204)
		operator, err := admin.NewClient("http://"+cluster.Addrs(1).Admin, testSecret)
		s.Must(err)
		s.Must(addUnusedWebhook(t.Context(), operator))
	})
	return s
}

// Must fails the test if something did.
func (s *server) Must(err error, what ...string) {
	s.T.Helper()
	if err != nil {
		s.T.Fatalf("%s: %v", strings.Join(what, " "), err)
	}
}

// Eventually waits until something holds.
func (s *server) Eventually(what string, holds func() bool) {
	s.T.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.T.Fatal(what + ": never")
		}
	}
}
