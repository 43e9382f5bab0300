package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

// At every size, the fullest drive has at most 1.3 times the data of the emptiest, and adding a
// node moves at most 1.1 times its share.
func TestGrowthStaysEvenAndMovesLittle(t *testing.T) {
	for _, in := range []GrowthInput{
		{Scheme: layout.Scheme{Data: 4, Parity: 2}, Zones: 100, DrivesPerNode: 1, Drives: 220},
		{Scheme: layout.Scheme{Data: 4, Parity: 2}, Zones: 100, DrivesPerNode: 12, Drives: 240},
		{Scheme: layout.Scheme{Data: 2, Parity: 1}, Zones: 1, DrivesPerNode: 4, Drives: 120},
	} {
		t.Run(fmt.Sprintf("%s, %d per node, %d zones", in.Scheme, in.DrivesPerNode, in.Zones), func(t *testing.T) {
			in.DriveBytes, in.Seed = 1<<40, testrand.Seed(t)
			r, err := Grow(t.Context(), in, func(string) {})
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range r.Steps {
				if s.Imbalance() > 1.3 || s.MovedBytes > 1.1*s.NecessaryBytes {
					t.Errorf("%d drives, %d groups: imbalance %.2f, moved %.2f times the necessary bytes", s.Drives, s.Groups, s.Imbalance(), s.MovedBytes/s.NecessaryBytes)
				}
			}
			if first, last := r.Steps[0], r.Steps[len(r.Steps)-1]; first.Drives != 1 || last.Drives != in.Drives || last.Slots.Mean < 16 || r.MovedBytes < 0.9*r.NecessaryBytes || r.MovedBytes == 0 {
				t.Errorf("from %+v to %+v, %.0f of %.0f bytes moved", first, last, r.MovedBytes, r.NecessaryBytes)
			}
		})
	}
}

func TestGrowthCanBeCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	in := GrowthInput{Scheme: layout.Scheme{Data: 4, Parity: 2}, Zones: 1, DrivesPerNode: 1, Drives: maxGrowth, DriveBytes: 1}
	if _, err := Grow(ctx, in, func(string) { cancel() }); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestCancellingDoesNotWaitForTheSchedule(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	endless := func() int {
		cancel()
		<-t.Context().Done()
		return 0
	}
	if _, err := untilCancelled(ctx, endless); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// With fewer nodes than slots, the controller skips some moves that would spread a group further.
func TestGrowthFollowsTheScheduleOfTheController(t *testing.T) {
	f := &fleet{
		Input:  Input{Scheme: layout.Scheme{Data: 8, Parity: 3}, Zones: 3, DrivesPerNode: 12, DriveBytes: 1 << 40},
		random: rand.New(rand.NewPCG(testrand.Seed(t), 0)),
		node:   map[layout.DriveID]int{},
	}
	f.add()
	var err error
	if f.groups, err = layout.NewGroups(f.Scheme, f.drives, 256); err != nil { // enough to need no split
		t.Fatal(err)
	}
	for nodes := 2; nodes <= 12; nodes++ {
		f.add()
		want := f.plan(nil)
		want.Schedule(true)
		if _, err := f.growTo(t.Context(), f.drives); err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(f.groups, want.Groups, func(a, b layout.Group) bool { return slices.Equal(a.Slots, b.Slots) }) {
			t.Fatalf("%d nodes: the slots are not where the schedule puts them", nodes)
		}
	}
}
