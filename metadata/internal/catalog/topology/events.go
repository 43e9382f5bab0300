package topology

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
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

func (e *Event) Code(c *codec.Coder) {
	c.Uint((*uint64)(&e.Time))
	e.codeNews(c)
	codeEventTime(c, &e.At)
}

// codeEventTime codes the optional wall-clock time at the end of a command or a row.
func codeEventTime(c *codec.Coder, at *time.Time) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && at.IsZero() {
		return
	}
	txn.Needs(c, txn.Version7)
	if c.Time(at); at.IsZero() {
		c.Fail("the time of an event is present but zero")
	}
}

// EventTime returns the time to propose for an event that happens now. It is zero until the
// cluster can store times.
func EventTime(db *txn.Client) time.Time {
	if !db.Replica.Knows(txn.Version7) {
		return time.Time{}
	}
	return time.Now()
}

// codeNews codes what the registry does not give.
func (e *Event) codeNews(c *codec.Coder) {
	c.String(&e.Kind, txn.MaxNameSize)
	c.Fixed(e.Node[:])
	c.Fixed(e.Store[:])
	c.String(&e.Reason, MaxEventReason)
}

func EventRowKey(sequence uint64) []byte { return txn.Be64([]byte{txn.RowEvent}, sequence) }

// lastEventKey is the row that has the sequence number of the last event. It
// comes before all of them.
func lastEventKey() []byte { return []byte{txn.RowEvent} }

// Note appends an event and lets go of the one that is too old for the ring.
func (m *Machine) Note(e Event) error {
	var last uint64
	code := func(c *codec.Coder) { c.Uint(&last) }
	if _, err := m.Get(lastEventKey(), code); err != nil {
		return err
	}
	last++
	e.Sequence, e.Time = last, m.Meta.Time
	if len(e.Reason) > MaxEventReason {
		e.Reason = e.Reason[:MaxEventReason]
	}
	err := errors.Join(m.Put(lastEventKey(), code), m.Put(EventRowKey(last), e.Code))
	if last > MaxEvents {
		err = errors.Join(err, m.Delete(EventRowKey(last-MaxEvents)))
	}
	return err
}

// RecordEvents appends events that somebody saw.
type RecordEvents struct {
	Request layout.RequestID
	Events  []Event
}

func (*RecordEvents) CommandKind() txn.Kind { return txn.KindRecordEvents }
func (x *RecordEvents) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.List(c, &x.Events, MaxEventsAtOnce, (*Event).codeNews)
	for i := range x.Events { // all have a time, or none
		codeEventTime(c, &x.Events[i].At)
	}
}

func (x *RecordEvents) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		for _, e := range x.Events {
			if e.Kind == "" {
				return txn.Refuse(txn.ErrInvalid), nil
			}
		}
		for _, e := range x.Events {
			if err := m.Note(e); err != nil {
				return txn.Result{}, err
			}
		}
		return txn.Result{}, nil
	})
}

// RecordEvents appends up to MaxEventsAtOnce events, once however often it is
// called with the same request. It is for changes, not for counts: what comes
// often belongs into a metric. An event whose At is zero gets the current time.
func (r *Catalog) RecordEvents(ctx context.Context, request layout.RequestID, events []Event) error {
	events = slices.Clone(events)
	now := EventTime(r.db)
	for i, e := range events {
		if now.IsZero() || e.At.IsZero() {
			events[i].At = now
		}
	}
	return r.db.Do(ctx, &RecordEvents{Request: request, Events: events})
}

// Events returns the last events of this node's copy, at most limit, oldest
// first, and the time of the registry to hold theirs against.
func (r *Catalog) Events(limit int) (events []Event, now layout.RegistryTime, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
		events, now, err = LastEvents(rows, limit)
		return err
	})
	return events, now, err
}

func LastEvents(rows pebble.Reader, limit int) (events []Event, now layout.RegistryTime, err error) {
	var m txn.Meta
	var last uint64
	if _, err := txn.GetRow(rows, txn.MetaKey(), m.Code); err != nil {
		return nil, 0, err
	}
	if _, err := txn.GetRow(rows, lastEventKey(), func(c *codec.Coder) { c.Uint(&last) }); err != nil {
		return nil, 0, err
	}
	limit = max(0, min(limit, MaxEvents))
	for n := last - min(last, uint64(limit)) + 1; n <= last; n++ {
		e := Event{Sequence: n}
		found, err := txn.GetRow(rows, EventRowKey(n), e.Code)
		if err != nil {
			return nil, 0, err
		}
		if found { // else it left the ring between two looks
			events = append(events, e)
		}
	}
	return events, m.Time, nil
}
