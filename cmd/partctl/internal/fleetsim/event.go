package fleetsim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/units"
)

// Kind is a kind of Event.
type Kind string

// The kinds that ParseEvent accepts. The simulation chooses the node or drive at random.
const (
	FailDrive    Kind = "fail-drive"    // it is not replaced
	FailNode     Kind = "fail-node"     // with all its drives; it is not replaced
	ReplaceDrive Kind = "replace-drive" // it fails, and is replaced a day later
	Outage       Kind = "outage"        // a node is offline for Duration, and returns with its drives
	AddNode      Kind = "add-node"      // with Drives of Capacity, or like the first nodes
	DrainDrive   Kind = "drain-drive"
	DrainNode    Kind = "drain-node"
	Fill         Kind = "fill" // uploads, until they are refused
)

// Kinds that only random runs use.
const (
	failSSD     Kind = "fail-ssd" // an Outage, because the node rejoins with its drives
	cancelDrain Kind = "cancel-drain"
	overlap     Kind = "overlap" // a node is added, and other events follow while slots are moving
	fillAndAdd  Kind = "fill-and-add-node"
	fillAndSwap Kind = "fill-and-replace-drive"
)

// Event is something that happens to a cluster.
type Event struct {
	Kind     Kind
	Duration time.Duration
	Drives   int
	Capacity int64
}

// ParseEvent reads KIND, outage:DURATION or add-node:DRIVESxSIZE.
func ParseEvent(text string) (Event, error) {
	kind, argument, hasArgument := strings.Cut(text, ":")
	e := Event{Kind: Kind(kind)}
	var err error
	switch {
	case e.Kind == Outage:
		if e.Duration, err = units.ParseDuration(argument); err != nil || e.Duration <= 0 || e.Duration > year {
			return e, fmt.Errorf("event %q needs a duration of at most 365d, as in outage:4h", text)
		}
	case e.Kind == AddNode && hasArgument:
		drives, size, _ := strings.Cut(argument, "x")
		if e.Drives, err = units.ParseInt[int](drives); err == nil {
			e.Capacity, err = units.ParseBytes(size)
		}
		if err != nil || e.Drives < 1 || e.Drives > maxDrivesPerNode || e.Capacity < MinCapacity || e.Capacity > MaxCapacity {
			return e, fmt.Errorf("event %q needs 1 to %d drives of 100 GiB to 1 PiB, as in add-node:12x18TiB", text, maxDrivesPerNode)
		}
	case hasArgument || !slices.Contains([]Kind{FailDrive, FailNode, ReplaceDrive, AddNode, DrainDrive, DrainNode, Fill}, e.Kind):
		return e, fmt.Errorf("unknown event %q; use fail-drive, fail-node, replace-drive, outage:DURATION, add-node, add-node:DRIVESxSIZE, drain-drive, drain-node or fill", text)
	}
	return e, nil
}

// String returns the form that ParseEvent reads.
func (e Event) String() string {
	switch {
	case e.Duration > 0:
		text := e.Duration.String()
		if strings.HasSuffix(text, "m0s") {
			text = text[:len(text)-len("0s")]
		}
		if strings.HasSuffix(text, "h0m") {
			text = text[:len(text)-len("0m")]
		}
		return fmt.Sprintf("%s:%s", e.Kind, text)
	case e.Drives > 0 && e.Capacity < 1<<40:
		return fmt.Sprintf("%s:%dx%.4gGiB", e.Kind, e.Drives, float64(e.Capacity)/(1<<30))
	case e.Drives > 0:
		return fmt.Sprintf("%s:%dx%.4gTiB", e.Kind, e.Drives, float64(e.Capacity)/(1<<40))
	}
	return string(e.Kind)
}
