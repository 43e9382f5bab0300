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

// Event is an entry in the cluster's event log. It records a decision or a state change that an operator may want
// to look up later. The registry keeps the last MaxEvents events.
type Event struct {
	Sequence uint64              // consecutive number, assigned by the registry
	Time     layout.RegistryTime // the registry's monotonic clock when the event was stored; assigned by the registry
	Kind     string              // one of the constants below, or a kind that another package defines
	Node     layout.NodeID       // the node that the event concerns or that observed it; may be zero
	Drive    layout.DriveID      // the drive that the event concerns; may be zero
	Reason   string              // human-readable description
	Subject  string              // the health code, the quota or the drive's directory, for the kinds that say so

	// At is when the event happened, according to the wall clock of the node that proposed the command. It is zero
	// for events recorded before cluster version 7.
	At time.Time
}

// These are the kinds of events. Filters and alerts depend on the values, so they must not change.
const (
	EventDriveState   = "store-duty"     // a drive was marked in, draining, out or dead
	EventSlotsMove    = "slots-move"     // the leader began to reassign placement group slots to other drives
	EventSlotsWait    = "slots-wait"     // slots must leave a drive, but no eligible drive has free space
	EventDriveFenced  = "store-fenced"   // a drive permanently stopped accepting writes after an I/O error
	EventDriveMissing = "store-missing"  // a node could not open a drive, or stopped using one; it has a Subject
	EventHealBlocked  = "heal-blocked"   // a node found chunks that it cannot rebuild now
	EventHealClear    = "heal-clear"     // healing is no longer blocked on a node
	EventRebuilt      = "chunks-rebuilt" // a healing pass rebuilt chunks
	// EventWidened means that a healing pass re-encoded parts that had been written while drives were offline.
	EventWidened       = "parts-widened"
	EventScrubDamage   = "scrub-damage"   // a scrub pass found corrupt chunks
	EventGarbageNamed  = "garbage-named"  // chunks queued for deletion are still referenced, which must never happen
	EventMember        = "member-changed" // an operator changed the membership
	EventScheme        = "scheme-raised"  // the cluster chose a wider erasure coding scheme because drives were added
	EventRepairChanged = "repair-changed" // an operator paused, resumed or throttled healing
	EventFindingBegins = "finding-begins" // a health finding has lasted long enough to be logged; it has a Subject
	EventFindingEnds   = "finding-ends"   // a health finding has cleared; it has a Subject

	EventRegistryRebuilt = "registry-rebuilt"   // the only Raft voter rebuilt its damaged copy of the registry without losing data
	EventGroupsSplit     = "groups-split"       // the leader doubled the number of placement groups
	EventQuota           = "quota-warning"      // a bucket or user has reached 80% of a quota; it has a Subject
	EventBucketClock     = "bucket-clock-reset" // the wall clock moved back, so a versioned bucket reset the timestamp that it uses for new versions

	EventSteppedDown = "leader-stepped-down" // the leader gave up its role because of its drive or network

	// For the following kinds and for EventMember, Reason ends with the user or token that made the change.
	EventUser     = "user-changed"     // an operator created or deleted a user
	EventKey      = "key-changed"      // an operator created, disabled, enabled, deleted or re-encrypted access keys
	EventLayout   = "layout-changed"   // an operator changed a drive's state or the erasure coding scheme
	EventSettings = "settings-changed" // a client changed a bucket setting, or an operator changed a cluster setting
)

// These are the limits on events.
const (
	MaxEvents       = 1000 // events that the registry keeps
	MaxEventsAtOnce = 64   // events in one command
	MaxEventReason  = 1024 // bytes in Reason
)

func (e *Event) Code(c *codec.Coder) {
	c.Uint((*uint64)(&e.Time))
	e.codeProposed(c)
	codeEventTime(c, &e.At)
	txn.CodeEnd(c, &e.Subject, codeSubject)
}

func codeSubject(subject *string, c *codec.Coder) {
	txn.Needs(c, txn.Version12)
	c.String(subject, MaxEventReason)
}

// putEvent stores an event. The subject follows the time, so an event without a time has none.
func (m *Machine) putEvent(e Event) error {
	if m.usesMarks() || e.At.IsZero() {
		e.Subject = ""
	}
	return m.Put(EventRowKey(e.Sequence), e.Code)
}

// codeEventTime encodes or decodes the optional wall-clock time at the end of a command or a stored event.
func codeEventTime(c *codec.Coder, at *time.Time) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && at.IsZero() {
		return
	}
	txn.Needs(c, txn.Version7)
	if c.Time(at); at.IsZero() {
		c.Fail("the time of an event is present but zero")
	}
}

// EventTime returns the wall-clock time to put in a command that records an event. It returns zero below cluster
// version 7, which cannot store the time.
func EventTime(db *txn.Client) time.Time {
	if !db.Replica.Knows(txn.Version7) {
		return time.Time{}
	}
	return time.Now()
}

// codeProposed encodes or decodes the fields that the proposer supplies, except for At.
func (e *Event) codeProposed(c *codec.Coder) {
	c.String(&e.Kind, txn.MaxNameSize)
	c.Fixed(e.Node[:])
	c.Fixed(e.Drive[:])
	c.String(&e.Reason, MaxEventReason)
}

func EventRowKey(sequence uint64) []byte { return txn.Be64([]byte{txn.RowEvent}, sequence) }

// lastEventKey returns the database key under which the sequence number of the last event is stored. The key sorts
// before the keys of all events.
func lastEventKey() []byte { return []byte{txn.RowEvent} }

// Note appends an event to the event log, and deletes the oldest event if there are more than MaxEvents.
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
	err := errors.Join(m.Put(lastEventKey(), code), m.putEvent(e))
	if last > MaxEvents {
		err = errors.Join(err, m.Delete(EventRowKey(last-MaxEvents)))
	}
	return err
}

// RecordEvents is the command that appends events that a node has observed.
type RecordEvents struct {
	Request   layout.RequestID
	Events    []Event
	HasFields bool // false if the reasons stand for the subjects
}

func (*RecordEvents) CommandKind() txn.Kind { return txn.KindRecordEvents }
func (x *RecordEvents) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.List(c, &x.Events, MaxEventsAtOnce, (*Event).codeProposed)
	for i := range x.Events { // either all events have a time, or none does
		codeEventTime(c, &x.Events[i].At)
	}
	if txn.CodeEnd(c, &x.HasFields, txn.CodeFlag12); x.HasFields {
		for i := range x.Events {
			codeSubject(&x.Events[i].Subject, c)
		}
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
			if !x.HasFields {
				e.Subject = e.markedSubject()
			}
			if err := m.Note(e); err != nil {
				return txn.Result{}, err
			}
		}
		return txn.Result{}, nil
	})
}

// RecordEvents appends up to MaxEventsAtOnce events. Repeated calls with the same request ID append them only
// once. An event whose At is zero gets the current time.
//
// Use events for state changes. Anything that happens frequently belongs in a metric.
func (r *Catalog) RecordEvents(ctx context.Context, request layout.RequestID, events []Event) error {
	events = slices.Clone(events)
	now := EventTime(r.db)
	for i, e := range events {
		if now.IsZero() || e.At.IsZero() {
			events[i].At = now
		}
	}
	hasFields := len(events) > 0 && !now.IsZero() && r.db.Replica.Knows(txn.Version12)
	return r.db.Do(ctx, &RecordEvents{Request: request, Events: events, HasFields: hasFields})
}

// Events returns up to limit of the most recent events in this node's copy of the registry, oldest first. It also
// returns the current value of the clock that Event.Time uses, so that the caller can compute their age.
func (r *Catalog) Events(limit int) (events []Event, now layout.RegistryTime, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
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
		if m.Version() < txn.Version12 || e.At.IsZero() { // see putEvent
			e.Subject = e.markedSubject()
		}
		if found { // unless rows is a snapshot, a concurrent command may have deleted the event to stay within MaxEvents
			events = append(events, e)
		}
	}
	return events, m.Time, nil
}
