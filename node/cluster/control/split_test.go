package control

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// upgrading is a cluster that reaches Version7 at a given time, without a change of its topology.
type upgrading struct {
	*fakeCluster
	at time.Time
}

func (u upgrading) Knows(v metadata.Version) bool {
	return v < metadata.Version7 || !time.Now().Before(u.at)
}

// splitting returns a controller that may split groups, for a cluster whose nodes all respond.
func splitting(u upgrading, rebalance bool) *Controller {
	return New(Config{
		Registry: u, Leads: func() bool { return true },
		Ask:     func(context.Context, layout.NodeID) (Report, error) { return Report{}, nil },
		Gossips: func(layout.NodeID) bool { return true },
		Split: func(_ context.Context, t metadata.Topology) error {
			u.t.Groups = layout.Split(t.Groups)
			u.version++
			return nil
		},
		SlotBytes: func(_ context.Context, t metadata.Topology) (layout.SlotBytes, error) {
			return layout.NewSlotBytes(t.Groups), nil
		},
		Grace: 10 * time.Minute, Pace: 100 * time.Millisecond, Moves: 4, Rebalance: rebalance, Logger: slog.New(slog.DiscardHandler),
	})
}

func TestGroupsAreSplitWhenTheClusterOutgrowsThem(t *testing.T) {
	for name, c := range map[string]struct {
		upgrade        time.Duration
		rebalance      bool
		splits, fewest int
	}{
		"at version 7":        {0, true, 2, 25},
		"after an upgrade":    {2 * time.Minute, true, 2, 25},
		"before version 7":    {time.Hour, true, 0, 6},
		"without rebalancing": {0, false, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(t, 6)
				for i := 7; i <= 30; i++ {
					f.add(i, string(rune('a'+i%3)), "new")
				}
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
				defer cancel()
				if err := splitting(upgrading{f, time.Now().Add(c.upgrade)}, c.rebalance).Run(ctx); err != nil {
					t.Fatal(err)
				}
				events := slices.DeleteFunc(f.events, func(e metadata.Event) bool { return e.Kind != metadata.EventGroupsSplit })
				if len(events) != c.splits || len(f.t.Groups) != 64<<c.splits-32 {
					t.Errorf("%d group IDs after the events %+v", len(f.t.Groups), events)
				}
				moved := 0
				for i := 7; i <= 30; i++ {
					if moved += f.held(i); f.held(i) < c.fewest || f.held(i) > c.fewest+1 {
						t.Errorf("drive %d has %d slots, want %d or one more", i, f.held(i), c.fewest)
					}
				}
				if c.upgrade == 0 && len(f.moves) != moved {
					t.Errorf("%d moves gave the new drives %d slots", len(f.moves), moved)
				}
			})
		})
	}
}

// BenchmarkDecision measures one rebalancing decision in a cluster that has grown to 1,000 drives.
func BenchmarkDecision(b *testing.B) {
	for name, zones := range map[string]int{"one zone": 1, "three zones": 3, "a zone per node": 100} {
		b.Run(name, func(b *testing.B) {
			f := &fakeCluster{}
			var drives []layout.Candidate
			for i := range 1000 {
				s := metadata.Drive{ID: layout.DriveID{1, byte(i), byte(i >> 8)}, Node: node(1 + i/10), Zone: string(rune('a' + i/10%zones))}
				if i%10 == 0 {
					f.t.Members = append(f.t.Members, metadata.Member{ID: s.Node})
				}
				f.t.Stores, drives = append(f.t.Stores, s), append(drives, layout.Candidate{Drive: s.ID, Node: s.Node, Zone: s.Zone})
			}
			groups, err := layout.NewGroups(layout.Scheme{Data: 4, Parity: 2}, drives[:990], 2048)
			if err != nil {
				b.Fatal(err)
			}
			f.t.Groups = layout.Split(groups)
			c := splitting(upgrading{fakeCluster: f}, true)
			c.ask(b.Context(), f.t)
			for version := uint64(1); b.Loop(); version++ {
				move, event, err := c.move(b.Context(), f.t, version)
				if move == nil || err != nil || c.record(b.Context(), event) != nil {
					b.Fatalf("no move: %v", err)
				}
			}
		})
	}
}
