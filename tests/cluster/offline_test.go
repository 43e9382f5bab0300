package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// The address, drives and last-seen time of a dead node come from a node that joined later, and
// from a lone survivor after a restart.
func TestADeadNodeCanBeLocated(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme)
	alive := nodeNamed(c, 1, 3)
	saved := func(want func(datadir.Peer) bool) bool {
		peers, err := datadir.LoadPeers(c.Dir(1))
		return err == nil && slices.ContainsFunc(peers, func(p datadir.Peer) bool { return p.Node == alive.ID && want(p) })
	}
	c.Eventually("node1 has saved the drives of node3", func() bool { return saved(func(p datadir.Peer) bool { return p.Drives != nil && len(*p.Drives) == 1 }) })
	var first time.Time
	saved(func(p datadir.Peer) bool { first = p.Seen; return true })
	time.Sleep(2500 * time.Millisecond) // so that the time of the stop differs from the saved one
	c.Must(c.Stop(3))
	c.Eventually("node1 has saved when node3 stopped", func() bool { return saved(func(p datadir.Peer) bool { return p.Seen.After(first) }) })
	stopped := time.Now()

	locates := func(through int) {
		t.Helper()
		operator := c.Admin(through)
		c.Await(fmt.Sprintf("node%d locates node3", through), func() error {
			s, err := operator.Status(t.Context())
			if err != nil {
				return err
			}
			at := slices.IndexFunc(s.Offline, func(n admin.OfflineNode) bool { return n.ID == alive.ID })
			if at < 0 {
				return fmt.Errorf("offline: %+v", s.Offline)
			}
			n := s.Offline[at]
			if n.LastAddress != alive.Addresses.Peer || n.Drives[0].Dir != alive.Stores[0].Dir || !n.LastSeen.After(first) || n.LastSeen.After(stopped) {
				return fmt.Errorf("status: %+v", n)
			}
			d, err := operator.Doctor(t.Context())
			if !slices.ContainsFunc(d.Checks, func(c admin.Check) bool {
				return c.Node == "node3" && strings.Contains(c.Found, n.Location()) && !strings.Contains(c.Cure, "partctl health")
			}) {
				return fmt.Errorf("doctor: %+v, %w", d, err)
			}
			return nil
		})
	}
	locates(1)
	c.Add()
	locates(4)
	for _, i := range []int{4, 2, 1} {
		c.Must(c.Stop(i))
	}
	c.Must(c.Start(1))
	locates(1)
}
