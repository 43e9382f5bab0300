package metadata

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/testbubble"
	"github.com/partstore/partstore/internal/testrand"
)

// pair makes a world of two nodes that have a drive each, of which one votes.
func pair(t *testing.T, seed uint64) (w *world, voter, other *process) {
	t.Helper()
	w = newWorld(t, seed, 1)
	w.form(2)
	voter = w.theLeader()
	for _, p := range w.running() {
		w.equip(p)
		if p != voter {
			other = p
		}
	}
	return w, voter, other
}

// equip registers a drive of a node.
func (w *world) equip(p *process) {
	w.t.Helper()
	w.within(time.Minute, "incarnation", func() bool { return p.incarnation.Load() != 0 }) // so that none takes this one away
	s := StartNode{Request: layout.NewRequestID(), Node: p.node.id, Stores: []Store{{ID: layout.StoreID(p.node.id), CapacityBytes: 1}}}
	inc, err := p.StartNode(w.t.Context(), s)
	if err != nil {
		w.t.Fatal(err)
	}
	p.incarnation.Store(uint32(inc))
}

// succeed starts a registry made of the copy on the disk of a node that is down, alone.
func (w *world) succeed(n *virtualNode) (*world, *process) {
	w.t.Helper()
	config := func(w *world, n *virtualNode) Config { return w.config(n, w.net.host(n.id)) }
	s, err := OpenSurvivor(config(w, n))
	if err != nil {
		w.t.Fatalf("seed %d: OpenSurvivor: %v", w.seed, err)
	}
	next := newWorld(w.t, w.seed, w.pace)
	heir := &virtualNode{id: n.id, disk: newVirtualDisk(n.disk.rng), generation: 2}
	if _, err := s.Recover(config(next, heir), func(int) {}); err != nil {
		w.t.Fatalf("seed %d: Recover: %v", w.seed, err)
	}
	if err := s.Close(); err != nil {
		w.t.Errorf("seed %d: Close: %v", w.seed, err)
	}
	next.nodes = append(next.nodes, heir)
	next.start(heir)
	return next, next.theLeader()
}

// Of two nodes one votes. If its drive is lost at any moment, and the power of the other
// fails, the copy on the other has all that was acknowledged.
func TestTheOtherCopyHasAllThatWasAcknowledged(t *testing.T) {
	rng := testrand.New(t)
	for range 8 {
		seed := rng.Uint64()
		testbubble.Run(t, func(t *testing.T) {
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
						time.Sleep(time.Millisecond) // else no time passes: a registry that ended answers at once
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
						delete(open, ref) // it may be gone from now on
						mu.Unlock()
						if through.AbortUpload(ctx, ref) == nil {
							mu.Lock()
							ended[ref] = true
							mu.Unlock()
						}
					}
				})
			}
			time.Sleep(time.Duration(200+rng.IntN(1000)) * time.Millisecond) // some have ended by then
			w.crash(voter, rng.IntN(20), 0, time.Second)
			w.crash(other, 0, 0, 0)
			stop()
			w.working.Wait()
			next, alone := w.succeed(other.node)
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

// While one of two nodes is away, clients write nothing, and hear why at once after a
// while. They read, and all that may be needed to go on without the node is done. When it is
// back, or does not count any more, clients write.
func TestWithoutTheOtherCopyClientsWriteNothing(t *testing.T) {
	for _, way := range []string{"back", "removed", "given up"} {
		t.Run(way, func(t *testing.T) {
			testbubble.Run(t, func(t *testing.T) {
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
				switch way {
				case "back":
					w.start(other.node)
				case "removed":
					if err := change(voter, MembersChange{Verb: MembersRemove, Node: other.node.id, Force: true}); err != nil {
						t.Errorf("remove the other node = %v", err)
					}
				case "given up":
					if err := voter.SetDuty(t.Context(), Duty{Store: layout.StoreID(other.node.id), State: DutyOut}); err != nil {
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

// A registry that has a mirror is on two disks while the other node is away.
func TestWithAMirrorTheOtherCopyMayBeAway(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Timeout = 2 * time.Second
		mirrorIn(cfg, cfg.Dir+"-mirror")
	})
	voter, other := c.leader(), c.add()
	do := func(what string, do func() error) { // however long that takes
		t.Helper()
		c.eventually(what, func() bool { return do() == nil })
	}
	do("a bucket", func() error { return voter.CreateBucket(t.Context(), Bucket{Name: "b"}) })
	do("a member", func() error { return voter.AddMember(t.Context(), other.id, 1) })
	for _, n := range c.nodes {
		s := StartNode{Request: layout.NewRequestID(), Node: n.id, Stores: []Store{{ID: layout.StoreID(n.id), CapacityBytes: 1}}}
		do("a drive", func() error { _, err := voter.StartNode(t.Context(), s); return err })
	}
	c.mirrored(voter)
	c.stop(other)
	write := func() error {
		return voter.CreateUpload(t.Context(), Upload{UploadRef: UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}, Created: time.Unix(1, 0)})
	}
	do("a write without the other node", write)
	if len(voter.backers()) != 1 || voter.Status().Alone {
		t.Errorf("%d nodes should have a copy, and writes are refused: %t; want 1 and false", len(voter.backers()), voter.Status().Alone)
	}
}

// A node that joins has no drives yet, and nobody waits for it.
func TestNobodyWaitsForANewcomer(t *testing.T) {
	testbubble.Run(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(1)
		lone := w.theLeader()
		w.equip(lone)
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
