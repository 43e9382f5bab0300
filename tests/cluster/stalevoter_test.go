package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// The only voter of two nodes comes back from a copy that is one write old. It denies nothing
// and accepts nothing, and the other node's copy has everything.
func TestAStaleCopyOfTheOnlyVoterDoesNotServe(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 2, layout.Scheme{Data: 1, Parity: 1}, func(cfg *node.Config) { cfg.RegistryTimeout = 5 * time.Second })
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	voter := leader(c)
	other := 3 - voter
	c.Must(c.Stop(voter))
	stale := copyOf(c, voter)
	c.Must(c.Start(voter))
	c.WaitReady()
	c.Must(c.Client(voter).PutObject(t.Context(), bucket, "acknowledged", strings.NewReader("payload"), 7))
	c.Must(errors.Join(c.Kill(voter), c.Kill(other)))

	putBack(c, voter, stale)
	c.Must(errors.Join(c.Start(voter), c.Start(other)))
	c.Await("the voter says that it is a stale copy", func() error {
		if _, err := c.Client(voter).HeadObject(t.Context(), bucket, "acknowledged"); qsclient.StatusOf(err) == http.StatusNotFound {
			t.Fatal("it denies an acknowledged object")
		}
		s, err := c.Admin(other).Status(t.Context())
		if err == nil && len(s.Damaged) == 0 {
			err = fmt.Errorf("status says %+v", s.Reasons)
		}
		return err
	})
	if err := c.Client(voter).CreateBucket(t.Context(), "forked"); qsclient.StatusOf(err) != http.StatusServiceUnavailable {
		t.Errorf("a write is answered %v, want 503", err)
	}

	c.Must(errors.Join(c.Stop(voter), c.Stop(other)))
	d, err := datadir.Open(c.Dir(voter), "")
	c.Must(err)
	_, err = d.Adopt(d.Identity().Cluster, recoverOn(c, other))
	c.Must(errors.Join(err, d.Close(), c.Start(other), c.Start(voter)))
	c.WaitReady()
	if got, err := read(t.Context(), c.Client(voter), "acknowledged", ""); err != nil || string(got) != "payload" {
		t.Errorf("after the recovery: %q, %v", got, err)
	}
}
