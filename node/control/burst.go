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

// Reasons of moves that no decision about a store asks for.
const (
	reasonFill      = "adding a second copy"
	reasonWiden     = "improving fault tolerance"
	reasonRebalance = "rebalance"
	reasonRescue    = "no group accepts uploads"
	reasonReturn    = "returning to the drive that has the data"
	reasonStuck     = "the receiving drive is full"
)

// burst is moves with one reason, of which one event tells: the slots of a store that
// is not in, or all that even out what the stores hold. What it says is the plan when
// the first of them is decided; another leader tells of what is left by then. Slots
// that cannot move are told of in the same way.
type burst struct {
	subject  subject
	occasion occasion
	event    metadata.Event
}

// subject is what a burst is about.
type subject struct {
	store  layout.StoreID // whose slots they are; zero if of several
	kind   string         // of the event
	reason string         // if they are of several
}

// occasion is what gives rise to a burst: a decision about its store, or stores and
// decisions about them that are new.
type occasion struct {
	stores    int
	decisions uint64
}

// clearance is the burst that takes all slots off a store; nil if an event tells of it already.
func (c *Controller) clearance(t metadata.Topology, store layout.StoreID, steps []layout.Step) *burst {
	duty := t.Duty(store)
	b := &burst{subject: subject{store: store, kind: metadata.EventSlotsMove}, occasion: occasion{decisions: duty.Version}}
	if c.told[b.subject] == b.occasion {
		return nil
	}
	to := map[layout.StoreID]int{}
	for _, s := range steps {
		if s.From == store {
			to[s.To]++
		}
	}
	b.say(t, fmt.Sprintf("%s: %s to %s", duty.State, slots(sum(to)), shares(to)))
	return b
}

// waiting tells of a store whose slots no other may have now, or has room for; nil if
// events tell of all such stores already.
func (c *Controller) waiting(t metadata.Topology, s *schedule) *burst {
	count, bytes := map[layout.StoreID]int{}, map[layout.StoreID]int64{}
	for _, w := range s.Waiting {
		count[w.From]++
		bytes[w.From] += s.bytes[w.Group][w.Slot]
	}
	for _, w := range s.Waiting {
		duty := t.Duty(w.From)
		b := &burst{subject: subject{store: w.From, kind: metadata.EventSlotsWait}, occasion: occasion{decisions: duty.Version}}
		if c.told[b.subject] != b.occasion {
			b.say(t, fmt.Sprintf("%s: no eligible drive for %s with %d bytes; free space is %d bytes",
				duty.State, slots(count[w.From]), bytes[w.From], s.room))
			return b
		}
	}
	return nil
}

// say sets the event.
func (b *burst) say(t metadata.Topology, reason string) {
	s, _ := t.Store(b.subject.store) // else of no node
	b.event = metadata.Event{Kind: b.subject.kind, Node: s.Node, Store: b.subject.store, Reason: reason}
}

// series is the burst of steps with one reason; nil if an event tells of it already.
func (c *Controller) series(t metadata.Topology, reason string, steps func() []layout.Step) *burst {
	b := &burst{subject: subject{kind: metadata.EventSlotsMove, reason: reason}, occasion: occasion{stores: len(t.Stores)}}
	for _, d := range t.Duties {
		b.occasion.decisions += d.Version
	}
	if c.told[b.subject] == b.occasion {
		return nil
	}
	from, to := map[layout.StoreID]int{}, map[layout.StoreID]int{}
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
	if fresh > 0 {
		reason += fmt.Sprintf(", new drives: %d", fresh)
	}
	source := ""
	if len(from) > 0 {
		source = " from " + shares(from)
	}
	b.say(t, fmt.Sprintf("%s: %s%s to %s", reason, slots(sum(to)), source, shares(to)))
	return b
}

// tell records the event of a burst before its first move, once. A move of which no
// event tells is not made.
func (c *Controller) tell(ctx context.Context, b *burst) error {
	if b == nil {
		return nil
	}
	if err := c.cfg.Registry.RecordEvents(ctx, layout.NewRequestID(), []metadata.Event{b.event}); err != nil {
		return err
	}
	c.told[b.subject] = b.occasion
	return nil
}

func sum(counts map[layout.StoreID]int) (n int) {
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

// maxShares is how many stores an event names.
const maxShares = 8

// shares says how many slots each store has, the largest share first.
func shares(counts map[layout.StoreID]int) string {
	stores := slices.SortedFunc(maps.Keys(counts), func(a, b layout.StoreID) int {
		return cmp.Or(-cmp.Compare(counts[a], counts[b]), slices.Compare(a[:], b[:]))
	})
	var list []string
	for i, s := range stores {
		if i == maxShares {
			list = append(list, fmt.Sprintf("%d more drives", len(stores)-i))
			break
		}
		list = append(list, fmt.Sprintf("%s (%d)", s, counts[s]))
	}
	return strings.Join(list, ", ")
}
