package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Event is a decision or a change that is recorded in the registry.
type Event struct {
	Sequence       uint64          `json:"sequence"`                 // increases by one with each event
	Time           time.Time       `json:"time"`                     // when it happened
	TimeEstimated  bool            `json:"time_estimated,omitempty"` // recorded before cluster version 7: it may have happened earlier
	AgeSeconds     float64         `json:"age_seconds"`              // by the clock of the answering node
	RegistryMillis uint64          `json:"registry_ms"`              // time of the registry
	Kind           string          `json:"kind"`
	Node           *NodeRef        `json:"node"`  // null unless the event concerns a node
	Store          *layout.DriveID `json:"store"` // null unless the event concerns a drive
	Reason         string          `json:"reason"`

	// Subject is the health code of a finding, the name of a quota, or the directory of a missing drive.
	Subject string `json:"subject,omitempty"`

	// Text is the event as a sentence. It is set in an Overview, and by DescribeEvents.
	Text string `json:"text,omitempty"`
}

// EventList is the answer to "events", oldest first.
type EventList struct {
	Events []Event `json:"events"`
}

// Limits of one list of events.
const (
	DefaultEventLimit = 100
	MaxEventLimit     = metadata.MaxEvents
)

// ListEvents returns the cluster's latest events, up to a limit.
var ListEvents = shows[int, EventList]("GET /v1/events").parameter("limit,orempty").withLimit("limit", DefaultEventLimit, 1, MaxEventLimit).inConsole(policy.ViewCluster)

// Events asks for the last events.
func (c *Client) Events(ctx context.Context, limit int) (EventList, error) {
	return ListEvents.Call(ctx, c, limit)
}
