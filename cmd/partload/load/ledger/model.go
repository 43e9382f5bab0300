package ledger

import (
	"cmp"
	"container/list"
	"slices"
	"sync"

	"github.com/partstore/partstore/cmd/partload/load/content"
)

// tick is a logical time that orders the starts and ends of writes and reads.
type tick int64

// Write is one write of a Register.
type Write struct {
	object       content.Object // nil for a delete
	began        tick
	acknowledged tick // 0 unless the write was acknowledged
	replaced     tick // when a write that began after this one ended was acknowledged; 0 if none was
}

// Register is the write history of a single value: an object, a part, or whether an upload is open. It starts empty. It
// may hold the value of any write, unless an acknowledged write began after that write ended. A write with an unknown
// outcome never ends.
type Register struct {
	writes []*Write
	first  tick // when a write was first acknowledged
}

// Model puts the writes and reads of registers in order. Its zero value is ready, and it
// is safe for concurrent use.
type Model struct {
	mu    sync.Mutex
	now   tick
	reads list.List // the start times of the reads in progress, oldest first
}

// Begin records a write before it is sent. A nil object deletes.
func (m *Model) Begin(r *Register, object content.Object) *Write {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now++
	w := &Write{object: object, began: m.now}
	r.writes = append(r.writes, w)
	return w
}

// BeginComplete is like Begin, for completing an upload. Completion takes effect only once, so a successful retry may
// only confirm an earlier attempt with an unknown outcome. The write is then treated as starting with that attempt.
func (m *Model) BeginComplete(r *Register, object content.Object) *Write {
	w := m.Begin(r, object)
	m.mu.Lock()
	defer m.mu.Unlock()
	same := func(a, b content.Content) bool { return a.Seed == b.Seed && a.Size == b.Size }
	for _, earlier := range r.writes {
		if earlier.acknowledged == 0 && earlier.object != nil && slices.EqualFunc(earlier.object, object, same) {
			w.began = min(w.began, earlier.began)
		}
	}
	return w
}

// End records the outcome of a write.
func (m *Model) End(r *Register, w *Write, end End) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now++
	switch end {
	case Refused:
		r.writes = slices.DeleteFunc(r.writes, func(other *Write) bool { return other == w })
	case OK:
		m.forget(r)
		w.acknowledged, r.first = m.now, cmp.Or(r.first, m.now)
		for _, old := range r.writes {
			if old.replaced == 0 && old.acknowledged != 0 && old.acknowledged < w.began {
				old.replaced = m.now
			}
		}
	}
}

// forget drops the writes that were replaced before any read in progress began.
func (m *Model) forget(r *Register) {
	horizon := m.now
	if oldest := m.reads.Front(); oldest != nil {
		horizon = oldest.Value.(tick)
	}
	r.writes = slices.DeleteFunc(r.writes, func(w *Write) bool { return w.replaced != 0 && w.replaced <= horizon })
}

// Read is a read in progress. It may cover any number of registers.
type Read struct {
	model *Model
	place *list.Element
}

// Read records a read before it is sent. The caller must call Done.
func (m *Model) Read() Read {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Read{m, m.reads.PushBack(m.now)}
}

// Done ends the read.
func (r Read) Done() {
	r.model.mu.Lock()
	defer r.model.mu.Unlock()
	r.model.reads.Remove(r.place)
}

// Allowed returns what the register may have held at some moment since the read began. Call it after the response has
// arrived.
func (r Read) Allowed(register *Register) Allowed {
	r.model.mu.Lock()
	defer r.model.mu.Unlock()
	return register.since(r.place.Value.(tick))
}

// Allowed returns what the register may hold now.
func (m *Model) Allowed(r *Register) Allowed {
	m.mu.Lock()
	defer m.mu.Unlock()
	return r.since(m.now)
}

func (r *Register) since(t tick) Allowed {
	a := Allowed{Absent: r.first == 0 || r.first > t, Acknowledged: r.first != 0}
	for _, w := range r.writes {
		current := w.replaced == 0 || w.replaced > t
		switch {
		case w.object == nil:
			a.Absent = a.Absent || current
		case current:
			a.Objects = append(a.Objects, w.object)
		default:
			a.Replaced = append(a.Replaced, w.object)
		}
	}
	return a
}

// Allowed describes the valid results of a read.
type Allowed struct {
	Absent       bool             // "not found" is valid
	Objects      []content.Object // each of these is valid
	Replaced     []content.Object // the latest overwritten values, to distinguish stale data from corrupt data
	Acknowledged bool             // at least one write was acknowledged
}

// HasSize reports whether any valid object has the given size.
func (a Allowed) HasSize(size int64) bool {
	return slices.ContainsFunc(a.Objects, func(o content.Object) bool { return o.Size() == size })
}
