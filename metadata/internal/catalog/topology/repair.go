package topology

import (
	"context"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// RepairPolicy is what an operator wants of healing in the whole cluster.
type RepairPolicy struct {
	Paused    bool   // nothing is rebuilt or moved
	Bandwidth uint64 // bytes a second on each node; 0: what each is configured for
	Total     uint64 // bytes a second on all nodes together; 0: no bound
	AtOnce    uint64 // chunks made at a time on all nodes together; 0: no bound
	Hurries   bool   // moves and re-encoding do not yield to clients; from Version6 on
}

// BandwidthOr is the bandwidth of one node, of so many that hold slots: that of the
// policy, or its own where the policy has none, and no more than its share of the
// total. 0 means no limit, for own too.
func (p RepairPolicy) BandwidthOr(own int64, nodes int) int64 {
	if p.Bandwidth > 0 {
		own = int64(p.Bandwidth)
	}
	if p.Total > 0 {
		if share := max(1, int64(p.Total)/int64(max(1, nodes))); own == 0 || share < own {
			own = share
		}
	}
	return own
}

// AtOnceOf is how many chunks one node, of so many that hold slots, makes at a time:
// its share of AtOnce, rounded down, but one at least, so that no store is left
// unhealed; 0 if there is no bound.
func (p RepairPolicy) AtOnceOf(nodes int) int {
	if p.AtOnce == 0 {
		return 0
	}
	return max(1, int(p.AtOnce)/max(1, nodes))
}

// Code leaves out what is not set at the end: rows from before there was a field have none.
func (p *RepairPolicy) Code(c *codec.Coder) {
	c.Bool(&p.Paused)
	c.Uint(&p.Bandwidth)
	later := []func(){func() { c.Uint(&p.Total) }, func() { c.Uint(&p.AtOnce) }, func() { c.Bool(&p.Hurries) }}
	n := 0
	for ; n < len(later) && (c.Decoding && len(c.Buf) > 0 || !c.Decoding && n < p.laterFields()); n++ {
		later[n]()
	}
	if n != p.laterFields() {
		c.Fail("the last field is not set")
	}
}

// laterFields counts those that may be left out, up to the last that is set.
func (p *RepairPolicy) laterFields() int {
	switch {
	case p.Hurries:
		return 3
	case p.AtOnce > 0:
		return 2
	case p.Total > 0:
		return 1
	}
	return 0
}

// RepairVerb is what an operator does to healing.
type RepairVerb uint8

// Verbs are part of commands and must not change.
const (
	RepairPause         RepairVerb = 1
	RepairResume        RepairVerb = 2
	RepairThrottle      RepairVerb = 3 // each node
	RepairThrottleTotal RepairVerb = 4 // all nodes together
	RepairAtOnce        RepairVerb = 5 // chunks made at a time on all nodes together
	RepairHurry         RepairVerb = 6
	RepairYield         RepairVerb = 7
)

// String returns the operator's word.
func (v RepairVerb) String() string {
	switch v {
	case RepairPause:
		return "pause"
	case RepairResume:
		return "resume"
	case RepairThrottle:
		return "throttle"
	case RepairThrottleTotal:
		return "throttle-total"
	case RepairAtOnce:
		return "at-once"
	case RepairHurry:
		return "hurry"
	case RepairYield:
		return "yield"
	}
	return "unknown"
}

// Throttles reports whether the verb takes a limit.
func (v RepairVerb) Throttles() bool {
	return v == RepairThrottle || v == RepairThrottleTotal || v == RepairAtOnce
}

func (v RepairVerb) maxLimit() uint64 {
	if v == RepairAtOnce {
		return MaxRepairAtOnce
	}
	return MaxRepairBandwidth
}

// Bounds of what is not 0. A bandwidth below the least, which is a block a second, is
// more likely a number whose unit was forgotten.
const (
	MinRepairBandwidth = 64 << 10 // bytes a second
	MaxRepairBandwidth = 1 << 40
	MaxRepairAtOnce    = 1 << 20 // chunks
)

// RepairChange is one decision about healing.
type RepairChange struct {
	Verb  RepairVerb
	Limit uint64        // of a verb that takes one: bytes a second, or chunks; 0 takes it back
	Node  layout.NodeID // that the operator asked
}

// Check reports, as ErrInvalid, a limit that no cluster should have, and one that
// so many nodes that hold slots cannot keep.
func (c RepairChange) Check(nodes int) error {
	switch {
	case !c.Verb.Throttles() || c.Limit == 0:
	case c.Limit > c.Verb.maxLimit():
		return fmt.Errorf("%w: %s %d: the maximum is %d", txn.ErrInvalid, c.Verb, c.Limit, c.Verb.maxLimit())
	case c.Verb == RepairAtOnce && c.Limit < uint64(nodes):
		return fmt.Errorf("%w: %s %d: the minimum is %d, one chunk for each node that holds slots", txn.ErrInvalid, c.Verb, c.Limit, nodes)
	case c.Verb != RepairAtOnce && c.Limit < MinRepairBandwidth:
		return fmt.Errorf("%w: %s to %d bytes per second: the minimum is 64 KiB/s", txn.ErrInvalid, c.Verb, c.Limit)
	}
	return nil
}

// ChangeRepair changes one thing and leaves the rest of the policy alone.
type ChangeRepair struct {
	Request layout.RequestID
	Change  RepairChange
	At      time.Time // of the event
}

func (*ChangeRepair) CommandKind() txn.Kind { return txn.KindChangeRepair }
func (x *ChangeRepair) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.Uint(c, &x.Change.Verb, RepairYield)
	if x.Change.Verb >= RepairHurry {
		txn.Needs(c, txn.Version6)
	}
	c.Uint(&x.Change.Limit)
	c.Fixed(x.Change.Node[:])
	codeEventTime(c, &x.At)
}

// Apply takes a bandwidth below the least, as nodes did before there was one: all
// copies must come to the same. ChangeRepair proposes none.
func (x *ChangeRepair) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if x.Change.Verb.Throttles() && x.Change.Limit > x.Change.Verb.maxLimit() {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		var p RepairPolicy
		if _, err := m.Get(RepairKey(), p.Code); err != nil {
			return txn.Result{}, err
		}
		before := p
		reason := x.Change.Verb.String()
		switch x.Change.Verb {
		case RepairPause, RepairResume:
			p.Paused = x.Change.Verb == RepairPause
		case RepairHurry, RepairYield:
			p.Hurries = x.Change.Verb == RepairHurry
		case RepairThrottle:
			p.Bandwidth = x.Change.Limit
			reason = fmt.Sprintf("throttle to %d bytes a second on each node", p.Bandwidth)
			if p.Bandwidth == 0 {
				reason = "throttle to what each node is configured for"
			}
		case RepairThrottleTotal:
			p.Total = x.Change.Limit
			reason = fmt.Sprintf("throttle to %d bytes a second on all nodes together", p.Total)
			if p.Total == 0 {
				reason = "throttle all nodes together no more"
			}
		case RepairAtOnce:
			p.AtOnce = x.Change.Limit
			reason = fmt.Sprintf("make %d chunks at once on all nodes together", p.AtOnce)
			if p.AtOnce == 0 {
				reason = "bound no more how many chunks are made at once"
			}
		default:
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if p == before {
			return txn.Result{}, nil
		}
		if err := m.Put(RepairKey(), p.Code); err != nil {
			return txn.Result{}, err
		}
		return txn.Result{}, m.Note(Event{Kind: EventRepairChanged, Node: x.Change.Node, Reason: reason, At: x.At})
	})
}

func RepairKey() []byte { return []byte{txn.RowRepair} }

// ChangeRepair records a decision of an operator; every node follows it as soon
// as its copy of the registry has it. A limit that Check reports is refused.
func (r *Catalog) ChangeRepair(ctx context.Context, c RepairChange) error {
	t, _ := r.source.LocalTopology()
	nodes := make(map[layout.StoreID]layout.NodeID, len(t.Stores))
	for _, s := range t.Stores {
		nodes[s.ID] = s.Node
	}
	if err := c.Check(layout.Holding(t.Groups, func(s layout.StoreID) layout.NodeID { return nodes[s] })); err != nil {
		return err
	}
	return r.db.Do(ctx, &ChangeRepair{Request: layout.NewRequestID(), Change: c, At: EventTime(r.db)})
}

// RepairPolicy returns the policy as this node's copy has it.
func (r *Catalog) RepairPolicy() (p RepairPolicy, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
		_, err := txn.GetRow(rows, RepairKey(), p.Code)
		return err
	})
	return p, err
}
