package catalog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Event is something an operator may want to know of afterwards: a decision, or
// a change of state. The registry keeps the last MaxEvents.
type Event struct {
	Sequence uint64              // given by the registry, one more for each
	Time     layout.RegistryTime // given by the registry
	Kind     string              // one of the Event constants, or of those that decide
	Node     layout.NodeID       // it is about, or that saw it; may be zero
	Store    layout.StoreID      // it is about; may be zero
	Reason   string              // for people

	// At is when it happened, by the wall clock of the node that proposed the command.
	// It is zero for events recorded before Version7.
	At time.Time
}

// Kinds of events. They are for filters and alerts, and do not change.
const (
	EventDuty          = "store-duty"     // a store is for something else from here on
	EventSlotsMove     = "slots-move"     // the controller begins to give slots to other stores
	EventSlotsWait     = "slots-wait"     // slots of a store should go to others, and none may have them or has room
	EventStoreFenced   = "store-fenced"   // a store takes no more writes, for good
	EventStoreMissing  = "store-missing"  // a node started without a store, or left a directory for one alone
	EventHealBlocked   = "heal-blocked"   // a node found chunks it cannot heal now
	EventHealClear     = "heal-clear"     // it could, since
	EventRebuilt       = "chunks-rebuilt" // a pass of a node's healer rebuilt some
	EventWidened       = "parts-widened"  // a pass of a node's healer gave narrow parts the full scheme
	EventScrubDamage   = "scrub-damage"   // a pass of a node's scrub found some damaged
	EventGarbageNamed  = "garbage-named"  // a record names what is in the garbage queue, against all rules
	EventMember        = "member-changed" // an operator decided about the membership
	EventScheme        = "scheme-raised"  // more stores made the cluster choose a wider scheme
	EventRepairChanged = "repair-changed" // an operator paused, resumed or throttled healing
	EventFindingBegins = "finding-begins" // something is wrong for a while; the reason begins with its code and a colon
	EventFindingEnds   = "finding-ends"   // it is no more; the reason is its code

	EventRegistryRebuilt = "registry-rebuilt"   // the only voter rebuilt its damaged registry without loss
	EventGroupsSplit     = "groups-split"       // the controller doubled the placement groups
	EventQuota           = "quota-warning"      // a bucket or user has reached 80% of a quota
	EventBucketClock     = "bucket-clock-reset" // the clock moved back, and a versioned bucket follows it

	// Of these, and of EventMember, the reason ends with who did it.
	EventUser     = "user-changed"     // an operator made or deleted a user
	EventKey      = "key-changed"      // an operator made, disabled, enabled, deleted or resealed access keys
	EventLayout   = "layout-changed"   // an operator decided about a store or the scheme
	EventSettings = "settings-changed" // a client changed a setting of a bucket, or an operator one of the cluster
)

// Bounds of events.
const (
	MaxEvents       = 1000 // kept
	MaxEventsAtOnce = 64   // recorded by one command
	MaxEventReason  = 1024 // bytes
)

func (e *Event) code(c *codec.Coder) {
	c.Uint((*uint64)(&e.Time))
	e.codeNews(c)
	codeEventTime(c, &e.At)
}

// codeEventTime codes the optional wall-clock time at the end of a command or a row.
func codeEventTime(c *codec.Coder, at *time.Time) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && at.IsZero() {
		return
	}
	needs(c, Version7)
	if c.Time(at); at.IsZero() {
		c.Fail("the time of an event is present but zero")
	}
}

// eventTime returns the time to propose for an event that happens now. It is zero until the
// cluster can store times.
func (r *Catalog) eventTime() time.Time {
	if !r.replica.Knows(Version7) {
		return time.Time{}
	}
	return time.Now()
}

// codeNews codes what the registry does not give.
func (e *Event) codeNews(c *codec.Coder) {
	c.String(&e.Kind, maxNameSize)
	c.Fixed(e.Node[:])
	c.Fixed(e.Store[:])
	c.String(&e.Reason, MaxEventReason)
}

func eventKey(sequence uint64) []byte { return be64([]byte{rowEvent}, sequence) }

// lastEventKey is the row that has the sequence number of the last event. It
// comes before all of them.
func lastEventKey() []byte { return []byte{rowEvent} }

// note appends an event and lets go of the one that is too old for the ring.
func (m *Machine) note(e Event) error {
	var last uint64
	code := func(c *codec.Coder) { c.Uint(&last) }
	if _, err := m.get(lastEventKey(), code); err != nil {
		return err
	}
	last++
	e.Sequence, e.Time = last, m.meta.time
	if len(e.Reason) > MaxEventReason {
		e.Reason = e.Reason[:MaxEventReason]
	}
	err := errors.Join(m.put(lastEventKey(), code), m.put(eventKey(last), e.code))
	if last > MaxEvents {
		err = errors.Join(err, m.delete(eventKey(last-MaxEvents)))
	}
	return err
}

// recordEvents appends events that somebody saw.
type recordEvents struct {
	Request layout.RequestID
	Events  []Event
}

func (*recordEvents) kind() commandKind { return kindRecordEvents }
func (x *recordEvents) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.List(c, &x.Events, MaxEventsAtOnce, (*Event).codeNews)
	for i := range x.Events { // all have a time, or none
		codeEventTime(c, &x.Events[i].At)
	}
}

func (x *recordEvents) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		for _, e := range x.Events {
			if e.Kind == "" {
				return refuse(ErrInvalid), nil
			}
		}
		for _, e := range x.Events {
			if err := m.note(e); err != nil {
				return Result{}, err
			}
		}
		return Result{}, nil
	})
}

// RecordEvents appends up to MaxEventsAtOnce events, once however often it is
// called with the same request. It is for changes, not for counts: what comes
// often belongs into a metric. An event whose At is zero gets the current time.
func (r *Catalog) RecordEvents(ctx context.Context, request layout.RequestID, events []Event) error {
	events = slices.Clone(events)
	now := r.eventTime()
	for i, e := range events {
		if now.IsZero() || e.At.IsZero() {
			events[i].At = now
		}
	}
	return r.do(ctx, &recordEvents{Request: request, Events: events})
}

// Events returns the last events of this node's copy, at most limit, oldest
// first, and the time of the registry to hold theirs against.
func (r *Catalog) Events(limit int) (events []Event, now layout.RegistryTime, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		events, now, err = lastEvents(rows, limit)
		return err
	})
	return events, now, err
}

func lastEvents(rows pebble.Reader, limit int) (events []Event, now layout.RegistryTime, err error) {
	var m meta
	var last uint64
	if _, err := getRow(rows, metaKey(), m.code); err != nil {
		return nil, 0, err
	}
	if _, err := getRow(rows, lastEventKey(), func(c *codec.Coder) { c.Uint(&last) }); err != nil {
		return nil, 0, err
	}
	limit = max(0, min(limit, MaxEvents))
	for n := last - min(last, uint64(limit)) + 1; n <= last; n++ {
		e := Event{Sequence: n}
		found, err := getRow(rows, eventKey(n), e.code)
		if err != nil {
			return nil, 0, err
		}
		if found { // else it left the ring between two looks
			events = append(events, e)
		}
	}
	return events, m.time, nil
}

// event checks a row of the ring.
func (k *rowCheck) event(key, value []byte) error {
	if len(key) == 0 {
		return codec.Decode(value, func(c *codec.Coder) { c.Uint(&k.lastEvent) })
	}
	if len(key) != 8 {
		return fmt.Errorf("%w: event", codec.ErrMalformed)
	}
	if n := binary.BigEndian.Uint64(key); n > k.lastEvent || n+MaxEvents <= k.lastEvent {
		k.problem("event %d is kept, the last one is %d", n, k.lastEvent)
	}
	return codec.Decode(value, new(Event).code)
}
