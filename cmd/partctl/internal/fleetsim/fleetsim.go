// Package fleetsim puts a cluster through failures, purchases and drains in virtual time. The controller,
// the registry's state machine, placement and the forecasts of status are the real ones. Only the drives
// and links are modelled: their sizes and rates, and which drives have the bytes of each slot.
//
// Each run checks the rules in checks.go against that model. The same seed gives the same result.
package fleetsim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Limits of an Input.
const (
	MaxDrives = 2000
	MaxYears  = 20
	MaxEvents = 100
	// MinCapacity keeps the work of a move well above the controller's fixed delays.
	MinCapacity = 100 << 30
	MaxCapacity = 1 << 50
)

// Input is a cluster and what happens to it.
type Input struct {
	Scheme        layout.Scheme // zero: the one that a new cluster chooses
	Nodes, Zones  int
	DrivesPerNode int
	Capacity      int64 // bytes, of a drive
	// Unequal gives each node drives of 40 to 100% of Capacity.
	Unequal bool
	// Stored is the share of the usable capacity that is in use at first.
	Stored    float64
	Bandwidth int64 // heal_bandwidth of each node; 0: no limit
	Link      int64 // bytes per second of each node's link, in each direction; 0: 10 Gbit/s
	// Events happen one after the other, each once the moves of the previous one have ended.
	Events []Event
	// Years of random events follow them.
	Years int
	Seed  uint64
}

// Validate reports everything that is wrong with the input.
func (in Input) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	sized := in.Nodes >= 1 && in.Nodes <= MaxDrives && in.DrivesPerNode >= 1 && in.DrivesPerNode <= maxDrivesPerNode
	check(sized && in.Nodes*in.DrivesPerNode <= MaxDrives, "the cluster must have 1 to %d drives per node, and at most %d drives", maxDrivesPerNode, MaxDrives)
	check(!sized || in.Nodes*in.DrivesPerNode >= max(in.Scheme.Total(), 2), "the cluster needs at least %d drives", max(in.Scheme.Total(), 2))
	check(in.Zones >= 1 && in.Zones <= max(in.Nodes, 1), "the number of zones must be between 1 and the number of nodes")
	check(in.Capacity >= MinCapacity && in.Capacity <= MaxCapacity, "a drive must have 100 GiB to 1 PiB")
	check(in.Stored >= 0 && in.Stored <= 1, "the data on a drive must not exceed its capacity")
	check(in.Bandwidth == 0 || in.Bandwidth >= 1<<20, "the bandwidth must be at least 1 MiB/s")
	check(in.Link == 0 || in.Link >= 1<<20, "the link must carry at least 1 MiB/s")
	check(in.Years >= 0 && in.Years <= MaxYears, "the number of years must be between 0 and %d", MaxYears)
	check(len(in.Events) <= MaxEvents, "there can be at most %d events", MaxEvents)
	return errors.Join(errs...)
}

const maxDrivesPerNode = 64

// Result is what the events cost.
type Result struct {
	Seed     uint64        `json:"seed"`
	Scheme   layout.Scheme `json:"scheme"`
	Start    State         `json:"start"`
	Outcomes []Outcome     `json:"events"`
	Checks
}

// State is a cluster in which nothing is moving, as status describes it.
type State struct {
	Nodes       int   `json:"nodes"`
	Drives      int   `json:"drives"`
	StoredBytes int64 `json:"stored_bytes"`
	FreeBytes   int64 `json:"free_bytes"` // for objects
	// WaitingSlots belong to drives that are lost or draining, and fit nowhere else.
	WaitingSlots int `json:"waiting_slots"`
	// DegradedGroups lack chunks until hardware is added, and LostGroups have too few left to be read.
	DegradedGroups int `json:"degraded_groups"`
	LostGroups     int `json:"lost_groups"`
}

// Outcome is one event, until all its moves have ended.
type Outcome struct {
	Event string  `json:"event"`
	Day   float64 `json:"day"`
	// MovedBytes were copied or rebuilt. NecessaryBytes is the sum of what each drive gained by that.
	MovedBytes     int64 `json:"moved_bytes"`
	NecessaryBytes int64 `json:"necessary_bytes"`
	// Seconds is the time until the last move ended, and DegradedSeconds the part of it in which some
	// chunks were on no online drive.
	Seconds         float64 `json:"seconds"`
	DegradedSeconds float64 `json:"degraded_seconds"`
	After           State   `json:"after"`
}

// Run simulates the input. progress hears of each event.
func Run(ctx context.Context, in Input, progress func(string)) (r Result, err error) {
	if err := in.Validate(); err != nil {
		return r, err
	}
	c, err := newCluster(ctx, in, rand.New(rand.NewPCG(in.Seed, 0)))
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, c.registry.Close()) }()
	c.upload(in.Stored * float64(c.forecast().Capacity().Payload))
	r = Result{Seed: in.Seed, Scheme: c.topology().Scheme(), Start: c.state(), Outcomes: []Outcome{}}
	happen := func(e Event) {
		progress(e.String())
		r.Outcomes = append(r.Outcomes, c.happen(ctx, e))
	}
	for _, e := range in.Events {
		if c.err == nil {
			happen(e)
		}
	}
	for end := c.now.Add(time.Duration(in.Years) * year); in.Years > 0 && c.err == nil; {
		if c.pass(ctx, c.quietTime()); !c.now.Before(end) {
			break
		}
		happen(c.randomEvent())
	}
	r.Checks = c.Checks
	return r, c.err
}

const (
	day  = 24 * time.Hour
	year = 365 * day
)
