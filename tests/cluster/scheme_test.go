package cluster

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// startNarrow starts six nodes of 2+1 that know all commands, with objects.
func startNarrow(t *testing.T) (c *testcluster.Cluster, objects map[string][]byte) {
	t.Helper()
	c = startNodes(t, 6, smallScheme, eagerly, func(cfg *node.Config) {
		cfg.HealInterval = 200 * time.Millisecond
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	objects = map[string][]byte{}
	for i := range 20 {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, others(6), key, uint64(i), []int{200_000, 1000}[i%2])
	}
	return c, objects
}

func setScheme(c *testcluster.Cluster, through int, to layout.Scheme) {
	c.T.Helper()
	plan, err := c.Admin(through).ChangeScheme(c.T.Context(), admin.SchemeChange{To: to, Force: true})
	if err != nil || !plan.Done || plan.To != to {
		c.T.Fatalf("change the scheme to %s: %+v, %v", to, plan, err)
	}
}

// waitUntilMoved waits until every part is in a group of the scheme.
func waitUntilMoved(c *testcluster.Cluster, through int, to layout.Scheme) {
	c.T.Helper()
	c.Await("all parts are in groups of "+to.String(), func() error {
		s, err := c.Admin(through).Scheme(c.T.Context())
		if err != nil {
			return err
		}
		for _, g := range s.Groups {
			if s.Scheme != to || g.Scheme != to && g.Parts > 0 {
				return fmt.Errorf("%+v", s)
			}
		}
		return nil
	})
}

// ledger is what clients stored, and may store while a test does something else.
type ledger struct {
	*testcluster.Cluster
	mu      sync.Mutex
	objects map[string][]byte
}

// write stores objects through all nodes until stop is closed.
func (l *ledger) write(stop <-chan struct{}) {
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		default:
		}
		key := fmt.Sprint("later-", i)
		body, err := upload(l.T.Context(), l.Cluster, []int{1 + i%6}, key, uint64(1000+i), 100_000+i)
		if err != nil {
			continue // a node is away; nothing was promised
		}
		l.mu.Lock()
		l.objects[key] = body
		l.mu.Unlock()
	}
}

// The scheme changes and goes back while clients write and nodes are killed: nothing that
// was acknowledged is lost. In peace no more bytes are moved than it takes.
func TestTheSchemeChangesUnderLoad(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	c, objects := startNarrow(t)
	plan, err := c.Admin(2).ChangeScheme(t.Context(), admin.SchemeChange{To: scheme, DryRun: true})
	c.Must(err)
	if plan.Done || plan.Parts != 20 || plan.Survives != layout.LevelNode || plan.Problem != "" {
		t.Errorf("the dry run says %+v", plan)
	}
	setScheme(c, 2, scheme)
	waitUntilMoved(c, 3, scheme)
	moved := 0
	for i := 1; i <= 6; i++ {
		n, err := metric(c, i, "partstore_scheme_moved_bytes_total")
		c.Must(err)
		moved += n
	}
	if must := int(plan.Bytes); moved < must || moved > must+must/10 {
		t.Errorf("%d bytes were moved, %d must be", moved, must)
	}

	l, stop := &ledger{Cluster: c, objects: objects}, make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() { l.write(stop) })
	for _, to := range []layout.Scheme{smallScheme, scheme, smallScheme} {
		victim := 1 + rnd.IntN(6)
		setScheme(c, 1+victim%6, to)
		c.Must(c.Kill(victim))
		c.Must(c.Start(victim))
		c.WaitReady()
	}
	close(stop)
	writer.Wait()
	waitUntilMoved(c, 1, smallScheme)
	waitUntilWhole(c, 1, objects)
	for key, want := range objects {
		checkExact(t, c, rnd, 1+rnd.IntN(6), key, want)
	}
}

// A backup from before a change of scheme names chunks of which none is left, and does not
// know the groups of the others.
func TestBackupOlderThanTheSchemeLosesNothing(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	c, objects := startNarrow(t)
	var backup bytes.Buffer
	c.Must(c.Admin(2).RegistryBackup(t.Context(), &backup))
	setScheme(c, 1, scheme)
	waitUntilMoved(c, 1, scheme)
	waitUntilFreed(c, 1)
	for i := 1; i <= 6; i++ {
		c.Must(c.Stop(i))
	}
	succeed(c, backup.Bytes())
	waitUntilWhole(c, 1, objects)
	for key, want := range objects {
		checkExact(t, c, rnd, 1+rnd.IntN(6), key, want)
	}
}
