package holds

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
)

// gateBench is the Gate of node 0, with a simulated registry and simulated other nodes.
type gateBench struct {
	*Gate
	hungFrom atomic.Int32 // nodes from this number on do not respond
	asked    atomic.Int32
}

func withGate(t *testing.T, nodes, voters int, test func(*testing.T, *gateBench)) {
	synctest.Test(t, func(t *testing.T) {
		var servers []metadata.Server
		var refs []admin.NodeRef
		for i := range nodes {
			servers = append(servers, metadata.Server{Node: layout.NodeID{byte(i)}, Voter: i < voters})
			refs = append(refs, admin.NodeRef{ID: servers[i].Node})
		}
		b := &gateBench{}
		b.hungFrom.Store(int32(nodes))
		cfg := ClusterConfig{
			DataDir: t.TempDir(), Lifetime: t.Context, Logger: slog.New(slog.DiscardHandler),
			Servers: func() []metadata.Server { return servers },
			Ask: func(ctx context.Context, to layout.NodeID, _ []nodebackup.Lease) ([]nodebackup.Lease, error) {
				return nil, b.call(ctx, to)
			},
		}
		lock, err := datadir.Lock(cfg.DataDir)
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
		dir, err := membership.OpenDir(membership.DirConfig{
			Path: cfg.DataDir, Lock: lock, Name: "node", Temporary: true, Logger: cfg.Logger,
			Mirror: func() {}, Announce: func(datadir.Identity) error { return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		b.Gate = NewGate(NewCluster(New(dir, time.Now), cfg), GateConfig{
			Registry: faultyRegistry{}, Diverged: func() error { return nil }, Nodes: func() []admin.NodeRef { return refs },
			AskRestore: func(ctx context.Context, to layout.NodeID) (bool, error) { return false, b.call(ctx, to) },
		})
		test(t, b)
	})
}

func (b *gateBench) call(ctx context.Context, to layout.NodeID) error {
	b.asked.Add(1)
	if int32(to[0]) >= b.hungFrom.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

type faultyRegistry struct{ topology, versions, freeable error }

func (r faultyRegistry) Topology(context.Context) (metadata.Topology, error) {
	return metadata.Topology{}, r.topology
}
func (r faultyRegistry) VersionsHeld() (bool, error)    { return false, r.versions }
func (r faultyRegistry) Freeable(context.Context) error { return r.freeable }

func TestTheGateNeedsOnlyAMajorityOfTheVoters(t *testing.T) {
	for _, tc := range []struct {
		nodes, voters, online int
		want                  error
	}{
		{1, 1, 1, nil}, {2, 1, 1, nil}, {3, 3, 2, nil}, {4, 3, 2, nil}, {6, 5, 3, nil},
		{3, 3, 1, errUnconfirmed}, {4, 4, 2, errUnconfirmed}, {6, 5, 2, errUnconfirmed}, {1, 0, 1, errUnconfirmed},
	} {
		withGate(t, tc.nodes, tc.voters, func(t *testing.T, b *gateBench) {
			b.hungFrom.Store(int32(tc.online))
			if free, expire := b.MayFree(t.Context()), b.MayExpire(t.Context()); !errors.Is(free, tc.want) || !errors.Is(expire, tc.want) {
				t.Errorf("%+v: MayFree = %v, MayExpire = %v", tc, free, expire)
			}
		})
	}
}

func TestAnErrorOfTheRegistryIsARefusal(t *testing.T) {
	for name, tc := range map[string]struct {
		registry     faultyRegistry
		free, expire error
	}{
		"unreadable":     {faultyRegistry{versions: syscall.EIO, freeable: syscall.EIO}, syscall.EIO, syscall.EIO},
		"lagging":        {faultyRegistry{topology: metadata.ErrUnavailable}, nil, metadata.ErrUnavailable},
		"no second copy": {faultyRegistry{freeable: metadata.ErrOneCopy}, metadata.ErrOneCopy, nil},
	} {
		withGate(t, 2, 1, func(t *testing.T, b *gateBench) {
			b.cfg.Registry = tc.registry
			if free, expire := b.MayFree(t.Context()), b.MayExpire(t.Context()); !errors.Is(free, tc.free) || !errors.Is(expire, tc.expire) {
				t.Errorf("%s: MayFree = %v, MayExpire = %v", name, free, expire)
			}
		})
	}
}

func TestAHungNodeDoesNotDelayEveryDeletion(t *testing.T) {
	withGate(t, 3, 3, func(t *testing.T, b *gateBench) {
		b.hungFrom.Store(2)
		for range 100 {
			if b.KeepsObjects(t.Context()) || b.asked.Load() != 2 {
				t.Fatalf("refused, or sent %d requests", b.asked.Load())
			}
		}
		b.hungFrom.Store(1)
		time.Sleep(maxTrust)
		if !b.KeepsObjects(t.Context()) {
			t.Error("an old check is still trusted")
		}
	})
}

func TestALongRefusalIsReportedWhileItLasts(t *testing.T) {
	for what, ask := range map[string]func(*Gate, context.Context) error{"freeing": (*Gate).MayFree, "lifecycle": (*Gate).MayExpire} {
		withGate(t, 3, 3, func(t *testing.T, b *gateBench) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			go b.Run(ctx)
			after := func(d time.Duration, reported bool) {
				t.Helper()
				time.Sleep(d)
				if got := b.Blocked(); strings.Contains(got, what) != reported {
					t.Errorf("%s: Blocked = %q", what, got)
				}
			}
			b.hungFrom.Store(1)
			_ = ask(b.Gate, ctx)
			after(longRefusal-time.Second, false)
			after(time.Second, true)
			b.hungFrom.Store(3)
			after(3*recheckInterval, false)
			b.asked.Store(0)
			after(time.Hour, false)
			if n := b.asked.Load(); n > 0 {
				t.Errorf("an idle gate sent %d requests", n)
			}
		})
	}
}

func TestOnlyAVeryLongBackupIsReported(t *testing.T) {
	withGate(t, 1, 1, func(t *testing.T, b *gateBench) {
		name, _ := b.holds.Begin(t.Context())
		for range longBackup / time.Minute {
			if err := b.holds.Backups.Renew(name); err != nil || !b.KeepsChunks() || b.Blocked() != "" {
				t.Fatalf("Renew = %v, Blocked = %q", err, b.Blocked())
			}
			time.Sleep(time.Minute)
		}
		if got := b.Blocked(); !strings.Contains(got, `backup create" is running on the machine of node node`) {
			t.Errorf("Blocked = %q", got)
		}
	})
}

func TestUnreadableBackupHoldsLastUntilTheyMustHaveExpired(t *testing.T) {
	withTrio(t, func(c *trio) {
		if err := os.Mkdir(filepath.Join(c.nodes[0].cfg.DataDir, leasesFile), 0o700); err != nil {
			c.Fatal(err)
		}
		c.restartAll()
		c.expect(errBackingUp, 0, 1, 2)
		time.Sleep(nodebackup.HoldTime)
		c.expect(nil, 0, 1, 2)
	})
}

func TestAClockStepDoesNotEndAPause(t *testing.T) {
	withGate(t, 1, 1, func(t *testing.T, b *gateBench) {
		if _, err := b.holds.Handle(t.Context(), layout.NodeID{}, Change{Pause: time.Hour}); err != nil {
			t.Fatal(err)
		}
		b.holds.now = func() time.Time { return time.Now().AddDate(0, 0, 40) }
		time.Sleep(59 * time.Minute)
		if err := b.MayFree(t.Context()); !errors.Is(err, errGCPaused) {
			t.Errorf("during the pause: %v", err)
		}
		time.Sleep(2 * time.Minute)
		if err := b.MayFree(t.Context()); err != nil {
			t.Errorf("after the pause: %v", err)
		}
	})
}
