package admin

import (
	"cmp"
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
)

// RepairService knows what operators want of healing.
type RepairService interface {
	// Repair says what operators want of healing.
	Repair(ctx context.Context) (RepairPolicy, error)

	// ChangeRepair records what an operator wants of healing; every node
	// follows.
	ChangeRepair(ctx context.Context, verb metadata.RepairVerb, limit uint64) error
}

// RepairPolicy is what operators want of healing on all nodes.
type RepairPolicy struct {
	Paused              bool   `json:"paused"`
	Hurries             bool   `json:"hurries"`                // healing, moves and re-encoding do not yield to clients
	BytesPerSecond      uint64 `json:"bytes_per_second"`       // on each node; 0: what each is configured for
	TotalBytesPerSecond uint64 `json:"total_bytes_per_second"` // on all nodes together; 0: no bound
	ChunksAtOnce        uint64 `json:"chunks_at_once"`         // made at a time on all nodes together; 0: no bound
	Nodes               int    `json:"healing_nodes"`          // that hold slots, and share what is for all alike
}

var (
	showRepair   = shows[None, RepairPolicy]("GET /v1/repair")
	changeRepair = changes[repairQuery, None]("POST /v1/repair", metadata.EventSettings, "change healing", "verb", "bytes_per_second", "chunks")
)

type repairQuery struct {
	Verb           string  `query:"verb,required"`
	BytesPerSecond *uint64 `query:"bytes_per_second"`
	Chunks         *uint64 `query:"chunks"`
}

// Repair asks what operators want of healing.
func (c *Client) Repair(ctx context.Context) (RepairPolicy, error) {
	return showRepair.Call(ctx, c, None{})
}

// ChangeRepair pauses, hurries or throttles healing on all nodes; the limit, bytes a
// second or chunks, is that of a throttle.
func (c *Client) ChangeRepair(ctx context.Context, verb metadata.RepairVerb, limit uint64) error {
	return changeRepair.do(ctx, c, newRepairQuery(verb, &limit))
}

func (h *handler) changeRepair(ctx context.Context, q repairQuery) error {
	verb, known := repairVerbs[q.Verb]
	if !known {
		return fmt.Errorf("%w: unknown verb %q", ErrInvalid, q.Verb)
	}
	limit := cmp.Or(q.BytesPerSecond, q.Chunks, new(uint64))
	if q.Verb = verb.String(); q != newRepairQuery(verb, limit) {
		return fmt.Errorf("%w: throttle and throttle-total take bytes_per_second, at-once takes chunks, and other verbs take neither", ErrInvalid)
	}
	return h.cfg.Service.ChangeRepair(ctx, verb, *limit)
}

// newRepairQuery puts the limit in the parameter that the verb takes, if any.
func newRepairQuery(verb metadata.RepairVerb, limit *uint64) repairQuery {
	q := repairQuery{Verb: verb.String()}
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
