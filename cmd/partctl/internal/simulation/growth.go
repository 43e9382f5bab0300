package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/partstore/partstore/internal/layout"
)

// maxGrowth is the largest cluster that Grow simulates, in drives.
const maxGrowth = 10_000

// GrowthInput describes a cluster that starts with one drive, gets the other drives of its first
// node, and then grows one node at a time. It uses 1+1 until it has enough drives for Scheme.
type GrowthInput struct {
	Scheme        layout.Scheme
	Zones         int
	DrivesPerNode int   `json:"StoresPerNode"`
	Drives        int   `json:"Stores"`     // at the end
	DriveBytes    int64 `json:"StoreBytes"` // on the average drive, each time before drives are added
	Seed          uint64
}

// Growth is the result of Grow.
type Growth struct {
	Seed  uint64 `json:"seed"`
	Steps []Step `json:"steps"`

	MovedBytes     float64 `json:"moved_bytes"`
	NecessaryBytes float64 `json:"necessary_bytes"`
}

// Step is the cluster after drives were added and the slots have moved.
type Step struct {
	Drives int           `json:"stores"`
	Scheme layout.Scheme `json:"scheme"`
	Groups int           `json:"groups"` // that accept new parts
	Slots  Spread        `json:"slots"`

	// MovedBytes leaves out second copies and re-encoding, which add redundancy.
	MovedBytes float64 `json:"moved_bytes"`
	// NecessaryBytes is the new drives' share of all data; 0 in a step that adds redundancy.
	NecessaryBytes float64 `json:"necessary_bytes"`
}

// Validate reports an input that cannot be simulated.
func (in GrowthInput) Validate() error {
	if err := in.Scheme.Validate(); err != nil {
		return err
	}
	if in.Zones < 1 || in.DrivesPerNode < 1 || in.DriveBytes < 1 {
		return fmt.Errorf("invalid count %d: every count must be at least 1", min(int64(in.Zones), int64(in.DrivesPerNode), in.DriveBytes))
	}
	if in.Drives <= in.Scheme.Total() || in.Drives > maxGrowth {
		return fmt.Errorf("cannot grow to %d drives: expected %d to %d with scheme %s", in.Drives, in.Scheme.Total()+1, maxGrowth, in.Scheme)
	}
	return nil
}

// Grow simulates the decisions of the controller while a cluster grows. All groups have the same
// amount of data, so the result does not depend on the number of objects. It calls say before each step.
func Grow(ctx context.Context, in GrowthInput, say func(doing string)) (Growth, error) {
	if err := in.Validate(); err != nil {
		return Growth{}, err
	}
	f := &fleet{
		Input: Input{Scheme: in.Scheme, Zones: in.Zones, DrivesPerNode: min(in.DrivesPerNode, in.Drives), DriveBytes: in.DriveBytes},
		say:   say, random: rand.New(rand.NewPCG(in.Seed, 0)), node: map[layout.DriveID]int{},
	}
	for len(f.drives) < in.Drives {
		f.add()
	}
	r, all := Growth{Seed: in.Seed}, f.drives[:in.Drives]
	f.drives = nil
	for n := 1; len(f.drives) < len(all); n = min(n-n%f.DrivesPerNode+f.DrivesPerNode, len(all)) {
		say(fmt.Sprintf("growing to %d drives", n))
		step, err := f.growTo(ctx, all[:n])
		if err != nil {
			return r, err
		}
		r.Steps = append(r.Steps, step)
		r.MovedBytes, r.NecessaryBytes = r.MovedBytes+step.MovedBytes, r.NecessaryBytes+step.NecessaryBytes
	}
	return r, nil
}

// growTo adds drives. Like the controller, it then fills empty slots, splits the groups and follows layout.Plan.Schedule.
func (f *fleet) growTo(ctx context.Context, drives []layout.Candidate) (s Step, err error) {
	before := len(f.drives)
	f.drives = drives
	s.Drives, s.Scheme = len(drives), f.Scheme
	if len(drives) < f.Scheme.Total() {
		s.Scheme = layout.Scheme{Data: 1, Parity: 1}
	}
	fresh := before == 0 || f.groups[0].Scheme != s.Scheme
	if fresh {
		if f.groups, err = layout.NewGroups(s.Scheme, drives, layout.GroupCount(len(drives), s.Scheme.Total())); err != nil {
			return s, err
		}
		f.groups = layout.Balanced(f.groups, drives)
	}
	filled := f.fillEmptySlots()
	for l := f.without(nil); l.NeedsSplit(f.groups); {
		f.groups = layout.Split(f.groups)
	}
	p := f.plan(nil)
	moved, err := untilCancelled(ctx, func() int { return len(p.Schedule(true).Steps) })
	if err != nil {
		return s, err
	}
	f.groups, s.Slots = p.Groups, f.spread(p, nil)
	for _, g := range f.groups {
		if !g.Old {
			s.Groups++
		}
	}
	if !fresh && filled == 0 {
		stored := float64(f.DriveBytes) * float64(before)
		s.MovedBytes = stored * float64(moved) / float64(s.Groups*s.Scheme.Total())
		s.NecessaryBytes = stored * float64(len(drives)-before) / float64(len(drives))
	}
	return s, ctx.Err()
}

// untilCancelled returns the result of compute, or abandons it when ctx ends. A schedule for thousands of new drives
// takes minutes and cannot be interrupted, and partctl exits after a cancelled simulation.
func untilCancelled(ctx context.Context, compute func() int) (int, error) {
	result := make(chan int, 1)
	go func() { result <- compute() }()
	select {
	case n := <-result:
		return n, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// fillEmptySlots assigns drives to the slots that a cluster of one drive left empty, and returns how many.
func (f *fleet) fillEmptySlots() (n int) {
	p := f.plan(nil)
	for c, ok := p.Fill(); ok; c, ok = p.Fill() {
		p.Apply(c)
		n++
	}
	f.groups = p.Groups
	return n
}

// Imbalance is how many times the data of the emptiest drive the fullest one has.
func (s Step) Imbalance() float64 { return s.Slots.Max / s.Slots.Min }
