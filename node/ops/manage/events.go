package manage

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Events returns the last events, at most limit, oldest first. It reads this node's copy of the registry, which may
// lag.
func (o *Operator) Events(_ context.Context, limit int) ([]admin.Event, error) {
	kept, registryNow, err := o.Registry.Events(limit)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	times := eventTimes(kept, max(registryNow, o.Registry.RunningTime()), now)
	events := make([]admin.Event, len(kept))
	for i, e := range kept {
		events[i] = admin.Event{
			Sequence: e.Sequence, RegistryMillis: uint64(e.Time), Kind: e.Kind, Reason: shownReason(e), Subject: e.Subject,
			Time: times[i].UTC().Truncate(time.Second), TimeEstimated: e.At.IsZero(),
			AgeSeconds: max(0, now.Sub(times[i])).Truncate(time.Millisecond).Seconds(),
		}
		if !e.Node.IsZero() {
			events[i].Node = new(o.Ref(e.Node))
		}
		if !e.Drive.IsZero() {
			events[i].Store = &e.Drive
		}
	}
	return events, nil
}

func shownReason(e metadata.Event) string {
	if e.Kind == metadata.EventRepairChanged {
		return repairWording.Replace(e.Reason)
	}
	return e.PublicReason()
}

// eventTimes returns the wall-clock time of each event. For an event without a stored time it
// counts back, in registry time, from the next event that has one, or else from now. Registry time
// stops while there is no leader, so the estimate is late by any downtime in between.
func eventTimes(events []metadata.Event, registryTime layout.RegistryTime, wall time.Time) []time.Time {
	times := make([]time.Time, len(events))
	for i, e := range slices.Backward(events) {
		if !e.At.IsZero() {
			registryTime, wall = e.Time, e.At
		}
		times[i] = wall.Add(-time.Duration(registryTime-e.Time) * time.Millisecond)
	}
	return times
}

// repairWording rewords texts that the state machine writes. They cannot change there, because
// nodes of different releases must produce identical rows.
var repairWording = strings.NewReplacer(
	"bytes a second", "bytes per second",
	"throttle to what each node is configured for", "reset the bandwidth limit of each node to its heal_bandwidth",
	"throttle all nodes together no more", "remove the cluster-wide bandwidth limit",
	"bound no more how many chunks are made at once", "remove the limit on concurrent chunk rebuilds",
	"on all nodes together", "cluster-wide",
	"make ", "rebuild at most ",
)
