package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
)

// delayedReads is a drive whose reads take longer while delay is set.
type delayedReads struct {
	vfs.FS
	delay *atomic.Int64
}

func (d delayedReads) OpenWrite(name string) (vfs.File, error) {
	f, err := d.FS.OpenWrite(name)
	return delayedFile{f, d.delay}, err
}

type delayedFile struct {
	vfs.File
	delay *atomic.Int64
}

func (f delayedFile) ReadAt(b []byte, offset int64) (int, error) {
	time.Sleep(time.Duration(f.delay.Load()))
	return f.File.ReadAt(b, offset)
}

func errorUnless(ok bool) error {
	if !ok {
		return errors.New("not yet")
	}
	return nil
}

func TestHealingBacksOffForTheClientsOfAnotherNode(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	const objects, size = 150, 40 << 10
	var delay atomic.Int64
	c := testcluster.Start(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.StoreFS = delayedReads{cfg.StoreFS, &delay} })
	c.Must(c.Client(2).CreateBucket(t.Context(), bucket))
	for i := range objects {
		c.Must(c.Client(2).PutObject(t.Context(), bucket, fmt.Sprint(i), bytes.NewReader(payload(uint64(i), size)), size))
	}
	changeRepair(c, 1, metadata.RepairPause)
	c.Must(c.Stop(3))
	empty(c, 3)
	c.Must(c.Start(3))
	c.WaitReady()
	awaitLimit := func(want string) {
		c.Await("healing is limited by "+want, func() error {
			list, err := c.Admin(1).Nodes(t.Context())
			for _, n := range list.Nodes {
				if n.Name == "node3" && n.Heal != nil && n.Heal.LimitedBy == want {
					limited, err := metric(c, 3, `partstore_heal_limited{by="`+want+`"}`)
					return errors.Join(err, errorUnless(limited == 1))
				}
			}
			return errors.Join(err, errorUnless(false))
		})
	}
	awaitLimit("paused")

	delay.Store(int64(50 * time.Millisecond))
	var stop atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop.Store(true)
	var served atomic.Int64
	for range 8 {
		clients.Go(func() {
			for ; !stop.Load(); served.Add(1) {
				if _, err := read(t.Context(), c.Client(1), "0", ""); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	c.Await("the clients are running", func() error { return errorUnless(served.Load() > 40) })
	changeRepair(c, 1, metadata.RepairResume)
	awaitLimit("clients")

	stop.Store(true)
	delay.Store(0)
	for i := range objects {
		c.Await("the object is whole", func() error { return whole(c, 1, fmt.Sprint(i)) })
	}
}
