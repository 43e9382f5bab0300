package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file builds the events that tell operators about slot moves. A slot is one drive's position in a placement
// group. A drain or rebalance can move thousands of slots, so the controller records one event for a whole series
// of moves, before the first move.

// The reasons that are recorded with a move. A move off a draining, out or dead drive has the drive's state as its
// reason instead.
const (
	reasonFill      = "adding a second copy"
	reasonSpread    = "improving fault tolerance"
	reasonRebalance = "rebalance"
	reasonRescue    = "no group accepts uploads"
	reasonReturn    = "returning to the drive that has the data"
	reasonStuck     = "the receiving drive is full"
)

// announcement is an event that has yet to be recorded. It describes either a series of moves with the same
// reason, such as all moves off a draining drive, or the slots of one drive that cannot move. The event for a
// series describes the moves as they were planned when the first one started.
//
// Controller.announced maps each subject to the trigger of its last event, so that the same event is not recorded
// twice. A new leader starts with an empty map, and so records another event for the moves that are left.
type announcement struct {
	subject subject
	trigger trigger
	event   metadata.Event
}

// subject identifies what an announcement is about.
type subject struct {
	drive  layout.DriveID // the drive concerned; zero if the moves concern several drives
	kind   string         // the kind of event
	reason string         // one of the reason constants, or "" for a draining, out or dead drive
}

// trigger is a fingerprint of the cluster state that caused an announcement. A subject is announced again only
// when its trigger changes. Triggers are only compared for equality, so the fields have no fixed meaning: each
// kind of announcement stores values in them that change when a new event is due. For example, announceSeries sets
// `stores` to the number of drives, and `decisions` to a sum that grows whenever the state of any drive is
// changed.
type trigger struct {
	drives    int
	decisions uint64
}

// announceDeparture returns the announcement that all slots move off a draining, out or dead drive. It returns nil
// if that has already been announced.
func (c *Controller) announceDeparture(t metadata.Topology, drive layout.DriveID, steps []layout.Step) *announcement {
	state := t.DriveState(drive)
	b := &announcement{subject: subject{drive: drive, kind: metadata.EventSlotsMove}, trigger: trigger{decisions: state.Version}}
	if c.announced[b.subject] == b.trigger {
		return nil
	}
	to := map[layout.DriveID]int{}
	for _, s := range steps {
		if s.From == drive {
			to[s.To]++
		}
	}
	b.setEvent(t, fmt.Sprintf("%s: %s to %s", state.State, slots(sum(to)), shares(to)))
	return b
}

// announceWaiting returns an announcement for a drive whose slots must move but cannot, because no other drive is
// eligible or has enough free space. It returns nil if all such drives have already been announced.
func (c *Controller) announceWaiting(t metadata.Topology, s *schedule) *announcement {
	for _, taker := range s.fleet.Takers { // a drive that was just added takes the slots as soon as gossip shows it
		if r, refuses := c.unwritable[taker.Drive]; refuses && !r.full && c.since(r.since) < askInterval {
			return nil
		}
	}
	count, bytes := map[layout.DriveID]int{}, map[layout.DriveID]int64{}
	for _, w := range s.Waiting {
		count[w.From]++
		bytes[w.From] += s.bytes[w.Group][w.Slot]
	}
	for _, w := range s.Waiting {
		state := t.DriveState(w.From)
		b := &announcement{subject: subject{drive: w.From, kind: metadata.EventSlotsWait}, trigger: trigger{decisions: state.Version}}
		if c.announced[b.subject] != b.trigger {
			b.setEvent(t, fmt.Sprintf("%s: no eligible drive for %s with %d bytes; free space is %d bytes",
				state.State, slots(count[w.From]), bytes[w.From], s.available))
			return b
		}
	}
	return nil
}

// setEvent builds the event with the given text.
func (b *announcement) setEvent(t metadata.Topology, reason string) {
	s, _ := t.Store(b.subject.drive) // if the subject has no drive, s is the zero value, so the event names no node
	b.event = metadata.Event{Kind: b.subject.kind, Node: s.Node, Drive: b.subject.drive, Reason: reason}
}

// announceSeries returns the announcement for a series of moves that all have the given reason, or nil if the
// series has already been announced. The callback `steps` lists the moves.
func (c *Controller) announceSeries(t metadata.Topology, reason string, steps func() []layout.Step) *announcement {
	b := &announcement{subject: subject{kind: metadata.EventSlotsMove, reason: reason}, trigger: trigger{drives: len(t.Stores)}}
	for _, d := range t.DriveStates {
		b.trigger.decisions += d.Version
	}
	if c.announced[b.subject] == b.trigger {
		return nil
	}
	from, to := map[layout.DriveID]int{}, map[layout.DriveID]int{}
	for _, s := range steps() {
		if !s.From.IsZero() {
			from[s.From]++
		}
		to[s.To]++
	}
	empty := maps.Clone(to)
	for _, g := range t.Groups {
		for _, s := range g.Slots {
			if !g.Old {
				delete(empty, s)
			}
		}
	}
	fresh := len(empty)
	if fresh == 1 {
		reason += ", 1 new drive"
	} else if fresh > 1 {
		reason += fmt.Sprintf(", %d new drives", fresh)
	}
	source := ""
	if len(from) > 0 {
		source = " from " + shares(from)
	}
	b.setEvent(t, fmt.Sprintf("%s: %s%s to %s", reason, slots(sum(to)), source, shares(to)))
	return b
}

// record writes the event of an announcement to the registry. It does nothing if b is nil. The caller must not
// start the move if record fails, so that every move is covered by an event.
func (c *Controller) record(ctx context.Context, b *announcement) error {
	if b == nil {
		return nil
	}
	if err := c.cfg.Registry.RecordEvents(ctx, layout.NewRequestID(), []metadata.Event{b.event}); err != nil {
		return err
	}
	c.announced[b.subject] = b.trigger
	return nil
}

func sum(counts map[layout.DriveID]int) (n int) {
	for _, more := range counts {
		n += more
	}
	return n
}

func slots(n int) string {
	if n == 1 {
		return "1 slot"
	}
	return fmt.Sprintf("%d slots", n)
}

// maxShares is the largest number of drives that the function `shares` lists by ID.
const maxShares = 8

// shares formats the number of slots of each drive as a list, the largest number first.
func shares(counts map[layout.DriveID]int) string {
	drives := slices.SortedFunc(maps.Keys(counts), func(a, b layout.DriveID) int {
		return cmp.Or(-cmp.Compare(counts[a], counts[b]), slices.Compare(a[:], b[:]))
	})
	var list []string
	for i, s := range drives {
		if i == maxShares {
			list = append(list, fmt.Sprintf("%d more drives", len(drives)-i))
			break
		}
		list = append(list, fmt.Sprintf("%s (%d)", s, counts[s]))
	}
	return strings.Join(list, ", ")
}
