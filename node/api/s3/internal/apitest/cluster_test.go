package apitest

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/node"
)

const (
	testKey    = testcluster.AccessKeyID
	testSecret = testcluster.SecretAccessKey
)

// cluster is shared by all tests, because starting one takes longer than most tests do.
var cluster struct {
	sync.Once
	*testcluster.Cluster
	dir   string
	ready bool
}

func TestMain(m *testing.M) {
	status := m.Run()
	if cluster.Cluster != nil {
		if err := errors.Join(cluster.Close(), os.RemoveAll(cluster.dir)); err != nil {
			println(err.Error())
			status = 1
		}
	}
	os.Exit(status)
}

// sharedCluster returns the cluster of all tests, and starts it for the first one.
func sharedCluster(t testing.TB) *testcluster.Cluster {
	t.Helper()
	defer func() { testnodes.PrintLogsOnFailure(t, cluster.dir) }()
	cluster.Do(func() {
		var err error
		if cluster.dir, err = os.MkdirTemp("", "s3-test-"); err != nil { //nolint:usetesting // it outlives the first test
			t.Fatal(err)
		}
		cluster.Cluster = testcluster.LaunchShared(t, cluster.dir, 3, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) {
			cfg.BaseDomains, cfg.TrustedProxies = []string{"s3.test"}, []string{"127.0.0.0/8"}
		})
		cluster.WaitBootstrapped()
		cluster.Must(addUnusedWebhook(t.Context(), cluster.Admin(1)))
		cluster.ready = true
	})
	if !cluster.ready {
		t.Fatal("the shared cluster did not start")
	}
	return cluster.In(t)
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
	c := sharedCluster(t)
	s := &server{t, c.S3(1).URL, c.Client(2)}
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
	return s
}

// Must fails the test if something did.
func (s *server) Must(err error, what ...string) {
	s.T.Helper()
	if err != nil {
		s.T.Fatalf("%s: %v", strings.Join(what, " "), err)
	}
}
