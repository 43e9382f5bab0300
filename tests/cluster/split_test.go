package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// A cluster grows from 3 to 13 drives while clients write and read, which splits its groups
// twice. Then it loses a drive, and changes its scheme. Every acknowledged object stays whole.
func TestGroupsSplitAsTheClusterGrows(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	var growing atomic.Bool
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) {
		cfg.HealInterval, cfg.GCInterval, cfg.GCGrace = 300*time.Millisecond, 300*time.Millisecond, 100*time.Millisecond
		if !growing.Load() {
			return
		}
		cfg.StoreDirs = nil
		for i := range 4 {
			cfg.StoreDirs = append(cfg.StoreDirs, fmt.Sprint(driveOf(cfg.DataDir), i))
			if err := os.MkdirAll(cfg.StoreDirs[i], 0o700); err != nil {
				t.Error(err)
			}
		}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	objects := map[string][]byte{}
	for i := range 30 {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, others(3), key, uint64(i), []int{70_000, 1000}[i%2])
	}

	var clients sync.WaitGroup
	var stop atomic.Bool
	later := map[string][]byte{}
	defer clients.Wait()
	defer stop.Store(true)
	clients.Go(func() {
		for i := 0; !stop.Load(); i++ {
			key, through := fmt.Sprint("later-", i%30), 1+i%3 // later ones replace earlier ones, which makes garbage
			body, err := upload(t.Context(), c, []int{through}, key, uint64(1000+i), 70_000+i)
			old := fmt.Sprint("object-", i%len(objects))
			got, readErr := read(t.Context(), c.Client(through), old, "")
			if err != nil || readErr != nil || !bytes.Equal(got, objects[old]) {
				t.Errorf("while growing: writing %s: %v; reading %s: %d bytes, %v", key, err, old, len(got), readErr)
				return
			}
			later[key] = body
		}
	})
	changeRepair(c, 1, metadata.RepairHurry) // or the moves would mostly wait for the client
	growing.Store(true)
	c.Add()
	c.Add()
	awaitGroups(c, smallScheme, 128)
	awaitSettled(c, func(s admin.Store) bool { return s.Slots >= 20 })
	stop.Store(true)
	clients.Wait()
	maps.Copy(objects, later)
	waitUntilWhole(c, 1, objects)

	dir := fmt.Sprint(driveOf(c.Dir(4)), 0)
	drives := nodeNamed(c, 1, 4).Stores
	lost := drives[slices.IndexFunc(drives, func(s admin.Store) bool { return s.Dir == dir })]
	c.Must(c.Stop(4))
	c.Must(os.Rename(dir, dir+"-lost"))
	c.Must(c.Start(4))
	c.WaitReady()
	c.Await("the lost drive is marked dead", func() error {
		_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: lost.ID, Duty: "dead", Version: lost.Version, Reason: "lost", NoRoom: true})
		return err
	})
	awaitSettled(c, func(s admin.Store) bool { return s.ID != lost.ID || s.Slots == 0 })
	waitUntilWhole(c, 2, objects)
	for key, want := range objects {
		checkExact(t, c, rnd, 1+rnd.IntN(5), key, want)
	}

	wider := layout.Scheme{Data: 3, Parity: 1}
	setScheme(c, 1, wider)
	awaitGroups(c, wider, layout.GroupCount(12, wider.Total()))
	waitUntilWhole(c, 3, objects)
	for key, want := range objects {
		checkExact(t, c, rnd, 1+rnd.IntN(5), key, want)
	}
}

// awaitGroups waits until the cluster has so many groups of a scheme, and no others.
func awaitGroups(c *testcluster.Cluster, of layout.Scheme, groups int) {
	c.T.Helper()
	c.Await(fmt.Sprintf("there are only %d groups of %s", groups, of), func() error {
		s, err := c.Admin(1).Scheme(c.T.Context())
		if err != nil || len(s.Groups) != 1 || s.Groups[0].Scheme != of || s.Groups[0].Groups != groups {
			return errors.Join(err, fmt.Errorf("%+v", s))
		}
		return nil
	})
}

// awaitSettled waits until no slot is moving and every drive meets a condition.
func awaitSettled(c *testcluster.Cluster, ok func(admin.Store) bool) {
	c.T.Helper()
	c.Await("the slots have moved", func() error {
		list, err := c.Admin(1).Nodes(c.T.Context())
		for _, n := range list.Nodes {
			if slices.ContainsFunc(n.Stores, func(s admin.Store) bool { return s.Arriving > 0 || !ok(s) }) {
				return fmt.Errorf("%s: %+v", n.Name, n.Stores)
			}
		}
		return err
	})
}
