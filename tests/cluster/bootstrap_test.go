package cluster

import (
	"bytes"
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/auth/iam"
)

// filteredConn fails the writes that its filter rejects.
type filteredConn struct {
	net.Conn
	rejects func([]byte) bool
}

func (c filteredConn) Write(b []byte) (int, error) {
	if c.rejects(b) {
		return 0, os.ErrDeadlineExceeded
	}
	return c.Conn.Write(b)
}

// Only a new cluster gives its root key the admin policy, and that needs the newest version.
func TestANewClusterWaitsForSlowNodesToAcceptItsVersion(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	firstTry := sync.OnceValue(time.Now)
	rejects := func(b []byte) bool {
		return bytes.Contains(b, []byte(`"raises":true`)) && time.Since(firstTry()) < 4*time.Second
	}
	c := testcluster.Start(t, 3, smallScheme, func(cfg *node.Config) {
		dial := cfg.DialPeer
		cfg.DialPeer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return filteredConn{conn, rejects}, nil
		}
	})
	if waited := time.Since(firstTry()); waited < 4*time.Second {
		t.Fatalf("the version was delayed by only %s", waited)
	}
	root, err := c.Admin(1).User(t.Context(), metadata.RootUser)
	if err != nil || !slices.Contains(root.Policies, iam.AdminPolicy) {
		t.Errorf("root is %+v, %v; want the admin policy", root, err)
	}
}
