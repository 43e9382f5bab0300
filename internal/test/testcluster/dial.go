package testcluster

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// startTimeout is well above the time for which a node without a quorum refuses connections.
const startTimeout = 30 * time.Second

// dialClientPort waits while a node that was started refuses connections, so that no test races with the end of a start.
func (c *Cluster) dialClientPort(ctx context.Context, network, addr string) (net.Conn, error) {
	for began := time.Now(); ; {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if !errors.Is(err, syscall.ECONNREFUSED) || !c.runsAt(addr) || time.Since(began) > startTimeout {
			return conn, err
		}
		if tick.Sleep(ctx, 10*time.Millisecond) != nil {
			return nil, err
		}
	}
}

// runsAt reports whether addr is the S3 or QingStor address of a running node.
func (c *Cluster) runsAt(addr string) bool {
	running := c.started.Load()
	for i := 1; running != nil && i <= int(c.count.Load()); i++ {
		if a := running.Addrs(i); addr == a.S3 || addr == a.Client {
			return running.Node(i) != nil
		}
	}
	return false
}
