package metadata

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

// pair starts a simulated cluster of two nodes with one drive each. Only one of the nodes is a voter.
func pair(t *testing.T, seed uint64) (w *world, voter, other *process) {
	t.Helper()
	w = newWorld(t, seed, 1)
	w.form(2)
	voter = w.theLeader()
	for _, p := range w.running() {
		w.registerDrive(p)
		if p != voter {
			other = p
		}
	}
	return w, voter, other
}

// registerDrive registers one drive for a node.
func (w *world) registerDrive(p *process) {
	w.t.Helper()
	w.within(time.Minute, "incarnation", func() bool { return p.incarnation.Load() != 0 }) // wait for the node's own StartNode, which would otherwise supersede the one below
	s := StartNode{Request: layout.NewRequestID(), Node: p.node.id, Stores: []Drive{{ID: layout.DriveID(p.node.id), CapacityBytes: 1}}}
	inc, err := p.StartNode(w.t.Context(), s)
	if err != nil {
		w.t.Fatal(err)
	}
	p.incarnation.Store(uint32(inc))
}

// recoverFrom recovers the registry on the disk of a stopped node, and starts it as a new single-node cluster.
func (w *world) recoverFrom(n *virtualNode) (*world, *process) {
	w.t.Helper()
	config := func(w *world, n *virtualNode) Config { return w.config(n, w.net.host(n.id)) }
	s, err := OpenSurvivor(config(w, n))
	if err != nil {
		w.t.Fatalf("seed %d: OpenSurvivor: %v", w.seed, err)
	}
	next := newWorld(w.t, w.seed, w.slowdown)
	restored := &virtualNode{id: n.id, disk: newVirtualDisk(n.disk.rng), generation: 2}
	if _, err := s.Recover(config(next, restored), func(int) {}); err != nil {
		w.t.Fatalf("seed %d: Recover: %v", w.seed, err)
	}
	if err := s.Close(); err != nil {
		w.t.Errorf("seed %d: Close: %v", w.seed, err)
	}
	next.nodes = append(next.nodes, restored)
	next.start(restored)
	return next, next.theLeader()
}

// In a two-node cluster, the voter's drive is lost at a random moment and the other node loses power. The other
// node's copy must have every acknowledged write.
func TestTheOtherCopyHasAllThatWasAcknowledged(t *testing.T) {
	rng := testrand.New(t)
	for range 8 {
		seed := rng.Uint64()
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 2))
			w, voter, other := pair(t, seed)
			w.net.setWeather(weather{delay: time.Duration(1+rng.IntN(5)) * time.Millisecond})
			var mu sync.Mutex
			open, ended := map[UploadRef]bool{}, map[UploadRef]bool{}
			ctx, stop := context.WithCancel(t.Context())
			for i := range 6 {
				through := []*process{voter, other}[i%2]
				w.working.Go(func() {
					for ctx.Err() == nil {
						ref := UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}
						time.Sleep(time.Millisecond) // advance virtual time, because a closed registry fails calls instantly
						if through.CreateUpload(ctx, Upload{UploadRef: ref, Created: time.Unix(1, 0)}) != nil {
							continue
						}
						mu.Lock()
						open[ref] = true
						mu.Unlock()
						if ref.ID[15]%2 == 0 {
							continue
						}
						mu.Lock()
						delete(open, ref) // the abort may take effect even if it returns an error
						mu.Unlock()
						if through.AbortUpload(ctx, ref) == nil {
							mu.Lock()
							ended[ref] = true
							mu.Unlock()
						}
					}
				})
			}
			time.Sleep(time.Duration(200+rng.IntN(1000)) * time.Millisecond) // long enough for some aborts to finish
			w.crash(voter, rng.IntN(20), 0, time.Second)
			w.crash(other, 0, 0, 0)
			stop()
			w.working.Wait()
			next, alone := w.recoverFrom(other.node)
			for ref := range open {
				if _, err := alone.Upload(t.Context(), ref); err != nil {
					t.Errorf("seed %d: an upload that was begun = %v", seed, err)
				}
			}
			for ref := range ended {
				if _, err := alone.Upload(t.Context(), ref); !errors.Is(err, ErrUploadNotFound) {
					t.Errorf("seed %d: an upload that was ended = %v, want ErrUploadNotFound", seed, err)
				}
			}
			if len(open) == 0 || len(ended) == 0 {
				t.Errorf("seed %d: %d uploads begun, %d ended: that is no test", seed, len(open), len(ended))
			}
			next.close()
			w.close()
		})
	}
}

// While the non-voter of a two-node cluster is offline, client writes fail with ErrOneCopy: at first after a
// timeout, and later immediately. Reads still work, and so do the commands needed to continue without that node.
// Writes resume when the node returns, is removed, or has its drive marked out.
func TestWithoutTheOtherCopyClientsWriteNothing(t *testing.T) {
	for _, ending := range []string{"back", "removed", "given up"} {
		t.Run(ending, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, voter, other := pair(t, 1)
				ref := newUpload(t, voter, "b", "k")
				w.crash(other, 0, 0, 0)
				for i := range 3 {
					began := time.Now()
					err := voter.AbortUpload(t.Context(), ref)
					if took := time.Since(began); !errors.Is(err, ErrOneCopy) || !errors.Is(err, ErrUnavailable) || took > voter.cfg.Timeout || i == 2 && took > time.Millisecond {
						t.Errorf("write %d without the other node = %v after %s", i, err, took)
					}
				}
				if _, err := voter.Bucket(t.Context(), "b"); err != nil {
					t.Errorf("read without the other node = %v", err)
				}
				if _, err := voter.StillNamed(t.Context(), nil); !errors.Is(err, ErrOneCopy) {
					t.Errorf("ask for garbage without the other node = %v, want ErrOneCopy", err)
				}
				began := time.Now()
				switch ending {
				case "back":
					w.start(other.node)
				case "removed":
					if err := change(voter, MembersChange{Verb: MembersRemove, Node: other.node.id, Force: true}); err != nil {
						t.Errorf("remove the other node = %v", err)
					}
				case "given up":
					if err := voter.SetDriveState(t.Context(), DriveState{Drive: layout.DriveID(other.node.id), State: DriveOut}); err != nil {
						t.Errorf("give the drive of the other node up = %v", err)
					}
				}
				if took := time.Since(began); took > time.Second {
					t.Errorf("that took %s", took)
				}
				w.within(time.Minute, "write", func() bool {
					err := voter.AbortUpload(t.Context(), ref)
					return err == nil || errors.Is(err, ErrUploadNotFound)
				})
				newUpload(t, voter, "b", "k")
				w.close()
			})
		})
	}
}

// With a mirror, the registry is still on two drives while the other node is offline, so writes continue.
func TestWithAMirrorTheOtherNodeMayBeOffline(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Timeout = 2 * time.Second
		mirrorIn(cfg, cfg.Dir+"-mirror")
	})
	voter, other := c.leader(), c.add()
	do := func(what string, do func() error) { // retries until the call succeeds
		t.Helper()
		c.eventually(what, func() bool { return do() == nil })
	}
	do("a bucket", func() error { return voter.CreateBucket(t.Context(), Bucket{Name: "b"}) })
	do("a member", func() error { return voter.AddMember(t.Context(), other.id, 1) })
	for _, n := range c.nodes {
		s := StartNode{Request: layout.NewRequestID(), Node: n.id, Stores: []Drive{{ID: layout.DriveID(n.id), CapacityBytes: 1}}}
		do("a drive", func() error { _, err := voter.StartNode(t.Context(), s); return err })
	}
	c.mirrored(voter)
	c.stop(other)
	write := func() error {
		return voter.CreateUpload(t.Context(), Upload{UploadRef: UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}, Created: time.Unix(1, 0)})
	}
	do("a write without the other node", write)
	if len(voter.secondCopyServers()) != 1 || voter.Status().Alone {
		t.Errorf("%d nodes should have a copy, and writes are refused: %t; want 1 and false", len(voter.secondCopyServers()), voter.Status().Alone)
	}
}

// A joining node has no registered drives yet, so writes do not wait for it.
func TestWritesDoNotWaitForAJoiningNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(1)
		lone := w.theLeader()
		w.registerDrive(lone)
		if err := lone.AddMember(t.Context(), layout.NewNodeID(), 1); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		newUpload(t, lone, "b", "k")
		if took := time.Since(began); took > time.Second {
			t.Errorf("a write took %s", took)
		}
		w.close()
	})
}
