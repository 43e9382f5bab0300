package robustness

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// servesAfter is the promised time from the repair of a fault to the last failed request.
const servesAfter = 5 * time.Second

// putAndGet writes an object through a node and reads it back, with one try for each.
func (c *cluster) putAndGet(ctx context.Context, through int) error {
	key := fmt.Sprint("through-", through, "-", time.Now().UnixNano())
	body := bytes.Repeat([]byte(key), 5000)
	if err := c.Client(through).PutObject(ctx, bucket, key, bytes.NewReader(body), int64(len(body))); err != nil {
		return fmt.Errorf("PUT through node %d: %w", through, err)
	}
	r, err := c.Client(through).GetObject(ctx, bucket, key, "")
	if err != nil {
		return fmt.Errorf("GET through node %d: %w", through, err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, body) {
		return fmt.Errorf("GET through node %d: %d of %d bytes: %w", through, len(got), len(body), err)
	}
	return nil
}

// awaitListening waits until the process of a node has started. The node need not be ready.
func (c *cluster) awaitListening(node int) {
	c.T.Helper()
	c.Await("an open port", func() error {
		conn, err := new(net.Dialer).DialContext(c.T.Context(), "tcp", strings.TrimPrefix(c.Endpoint(node), "http://"))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// The leader is killed or frozen under load, for long enough that the others give up on it.
// Soon after it is back, every node serves a client that does not retry.
//
// The deadline holds only for nodes that get CPU time. So the test is not parallel.
func TestEveryNodeServesSoonAfterARepair(t *testing.T) {
	testtier.Slow(t)
	for nodes, fault := range map[int]faults.Kind{2: faults.Kill, 3: faults.Freeze} {
		t.Run(fmt.Sprint(fault, " one of ", nodes), func(t *testing.T) {
			t.Parallel()
			c := runWithDefaultProbe(t, testprocess.Config{Nodes: nodes})
			ctx, stop := context.WithCancel(t.Context())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop()
			for _, i := range upTo(nodes) {
				clients.Go(func() {
					for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
						_ = c.putAndGet(ctx, i)
					}
				})
			}
			leader := c.withRole(admin.RoleLeader)
			undo := c.inject(fault, leader)
			time.Sleep(6 * time.Second) // the length of the outage
			undo()
			c.awaitListening(leader)
			time.Sleep(servesAfter)
			for _, i := range upTo(nodes) {
				c.Must(c.putAndGet(t.Context(), i))
			}
		})
	}
}
