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

// RepairPolicy holds an operator's cluster-wide settings for healing, the background work that rebuilds and moves
// chunks.
type RepairPolicy struct {
	Paused    bool   // no chunks are rebuilt or moved
	Bandwidth uint64 // bytes per second on each node; if 0, each node uses the limit in its own configuration
	Total     uint64 // bytes per second on all nodes together; 0 means no limit
	AtOnce    uint64 // chunks rebuilt concurrently on all nodes together; 0 means no limit
	// Hurries gives healing, chunk moves and re-encoding high priority, so that they do not slow down to make room
	// for client traffic. It needs cluster version 6.
	Hurries bool
}

// BandwidthOr returns the bandwidth limit of one node, in bytes per second. `own` is the limit in that node's
// configuration, and `nodes` is the number of nodes that store data. The result is p.Bandwidth if that is set, and
// the node's configured limit if it is not. If p.Total is set, the result is capped at p.Total/nodes. For both the
// configured limit and the result, 0 means no limit.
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

// AtOnceOf returns how many chunks one node may rebuild concurrently, or 0 if there is no limit. The argument is
// the number of nodes that store data. The result is p.AtOnce/nodes, rounded down, but at least 1 so that every
// node can heal its drives.
func (p RepairPolicy) AtOnceOf(nodes int) int {
	if p.AtOnce == 0 {
		return 0
	}
	return max(1, int(p.AtOnce)/max(1, nodes))
}

// Code encodes or decodes the policy. Trailing optional fields are omitted if they are zero, so a policy that does
// not use them has the same encoding as in releases that lack them.
func (p *RepairPolicy) Code(c *codec.Coder) {
	c.Bool(&p.Paused)
	c.Uint(&p.Bandwidth)
	later := []func(){func() { c.Uint(&p.Total) }, func() { c.Uint(&p.AtOnce) }, func() { c.Bool(&p.Hurries) }}
	n := 0
	for ; n < len(later) && (c.Decoding && len(c.Buf) > 0 || !c.Decoding && n < p.optionalFields()); n++ {
		later[n]()
	}
	if n != p.optionalFields() {
		c.Fail("the last field is not set")
	}
}

// optionalFields returns how many of the optional fields Total, AtOnce and Hurries are encoded: all up to the last
// nonzero one.
func (p *RepairPolicy) optionalFields() int {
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

// RepairVerb selects which setting of the RepairPolicy a RepairChange modifies.
type RepairVerb uint8

// These values are stored in commands and must not change. RepairHurry sets RepairPolicy.Hurries, and RepairYield
// clears it.
const (
	RepairPause         RepairVerb = 1
	RepairResume        RepairVerb = 2
	RepairThrottle      RepairVerb = 3 // sets RepairPolicy.Bandwidth
	RepairThrottleTotal RepairVerb = 4 // sets RepairPolicy.Total
	RepairAtOnce        RepairVerb = 5 // sets RepairPolicy.AtOnce
	RepairHurry         RepairVerb = 6
	RepairYield         RepairVerb = 7
)

// String returns the name of the verb as operators see it.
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

// These are the bounds for a nonzero limit. A bandwidth below MinRepairBandwidth most likely means that the
// operator forgot the unit.
const (
	MinRepairBandwidth = 64 << 10 // bytes per second
	MaxRepairBandwidth = 1 << 40
	MaxRepairAtOnce    = 1 << 20 // chunks
)

// RepairChange is a change to one setting of the RepairPolicy.
type RepairChange struct {
	Verb RepairVerb
	// Limit is in bytes per second, or in chunks for RepairAtOnce. A value of 0 removes the limit. Verbs that take
	// no limit ignore this field.
	Limit uint64
	Node  layout.NodeID // the node that received the operator's request
}

// Check returns ErrInvalid if the limit is out of bounds. The argument is the number of nodes that store data,
// which is the lower bound for a nonzero RepairAtOnce limit.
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

// ChangeRepair is the command that applies a RepairChange.
type ChangeRepair struct {
	Request layout.RequestID
	Change  RepairChange
	At      time.Time // wall-clock time for the event that the command records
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

// Apply changes the stored policy. It deliberately accepts a bandwidth below MinRepairBandwidth, because older
// releases accepted such a command, and every release must apply a log entry in the same way. Catalog.ChangeRepair
// enforces the minimum instead, before it proposes the command.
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

// ChangeRepair changes the repair policy. Each node follows the new policy as soon as it has applied the command.
// ChangeRepair returns the error from c.Check if the limit is invalid.
func (r *Catalog) ChangeRepair(ctx context.Context, c RepairChange) error {
	t, _ := r.source.LocalTopology()
	nodes := make(map[layout.DriveID]layout.NodeID, len(t.Stores))
	for _, s := range t.Stores {
		nodes[s.ID] = s.Node
	}
	if err := c.Check(layout.Holding(t.Groups, func(s layout.DriveID) layout.NodeID { return nodes[s] })); err != nil {
		return err
	}
	return r.db.Do(ctx, &ChangeRepair{Request: layout.NewRequestID(), Change: c, At: EventTime(r.db)})
}

// RepairPolicy returns the policy from this node's copy of the registry, which may lag.
func (r *Catalog) RepairPolicy() (p RepairPolicy, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		_, err := txn.GetRow(rows, RepairKey(), p.Code)
		return err
	})
	return p, err
}
