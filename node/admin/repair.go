package admin

import (
	"cmp"
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
)

// RepairPolicy holds the healing settings that operators have set for all nodes.
type RepairPolicy struct {
	Paused              bool   `json:"paused"`
	Hurries             bool   `json:"hurries"`                // healing, moves and re-encoding do not yield to clients
	BytesPerSecond      uint64 `json:"bytes_per_second"`       // per node; 0 uses each node's own setting
	TotalBytesPerSecond uint64 `json:"total_bytes_per_second"` // on all nodes together; 0: no limit
	ChunksAtOnce        uint64 `json:"chunks_at_once"`         // concurrent rebuilds in the cluster; 0: no limit
	Nodes               int    `json:"healing_nodes"`          // nodes with slots, which share the total limits equally
}

// The routes of the repair policy.
var (
	ShowRepair   = shows[None, RepairPolicy]("GET /v1/repair")
	ChangeRepair = changes[RepairQuery, None]("POST /v1/repair", metadata.EventSettings, "change healing", "verb", "bytes_per_second", "chunks")
)

// RepairQuery is a change of the repair policy.
type RepairQuery struct {
	Verb           string  `query:"verb,required"`
	BytesPerSecond *uint64 `query:"bytes_per_second"`
	Chunks         *uint64 `query:"chunks"`
}

// Repair returns the healing settings.
func (c *Client) Repair(ctx context.Context) (RepairPolicy, error) {
	return ShowRepair.Call(ctx, c, None{})
}

// ChangeRepair pauses, prioritizes or throttles healing on all nodes. The limit is for throttling, in bytes per second
// or in chunks.
func (c *Client) ChangeRepair(ctx context.Context, verb metadata.RepairVerb, limit uint64) error {
	return ChangeRepair.do(ctx, c, newRepairQuery(verb, &limit))
}

// newRepairQuery puts the limit in the parameter that the verb takes, if any.
func newRepairQuery(verb metadata.RepairVerb, limit *uint64) RepairQuery {
	q := RepairQuery{Verb: verb.String()}
	if verb == metadata.RepairAtOnce {
		q.Chunks = limit
	} else if verb.Throttles() {
		q.BytesPerSecond = limit
	}
	return q
}

// repairVerbs are the verbs by their names on the wire.
var repairVerbs = map[string]metadata.RepairVerb{
	metadata.RepairPause.String():         metadata.RepairPause,
	metadata.RepairResume.String():        metadata.RepairResume,
	metadata.RepairThrottle.String():      metadata.RepairThrottle,
	metadata.RepairThrottleTotal.String(): metadata.RepairThrottleTotal,
	metadata.RepairAtOnce.String():        metadata.RepairAtOnce,
	metadata.RepairHurry.String():         metadata.RepairHurry,
	metadata.RepairYield.String():         metadata.RepairYield,

	// The client sends the names above, which older nodes know too.
	"full-speed":   metadata.RepairHurry,
	"low-priority": metadata.RepairYield,
}

// Change returns the verb of a request, and its limit if it takes one.
func (q RepairQuery) Change() (metadata.RepairVerb, uint64, error) {
	verb, known := repairVerbs[q.Verb]
	if !known {
		return 0, 0, fmt.Errorf("%w: unknown verb %q", ErrInvalid, q.Verb)
	}
	limit := cmp.Or(q.BytesPerSecond, q.Chunks, new(uint64))
	if q.Verb = verb.String(); q != newRepairQuery(verb, limit) {
		return 0, 0, fmt.Errorf("%w: throttle and throttle-total take bytes_per_second, at-once takes chunks, and other verbs take neither", ErrInvalid)
	}
	return verb, *limit, nil
}
