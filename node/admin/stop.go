package admin

import (
	"context"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// StopVerdict describes the effects of stopping some nodes.
type StopVerdict struct {
	// Margin is the remaining fault tolerance: how many more drives the worst group could lose and still be
	// readable. If it is negative, parts in that group would be unreadable while the nodes are stopped.
	Margin   int      `json:"margin"`
	Voters   int      `json:"voters"`                   // responsive voters that would remain
	Majority int      `json:"majority"`                 // voters that the registry needs
	Problems []string `json:"problems" nullable:"true"` // readable messages; empty if the nodes can be stopped

	// Unchecked says that it is not known yet whether all data would stay readable. That is one of the Problems.
	Unchecked bool `json:"unchecked,omitempty"`

	// SharedHardware says that drives share a disk or nodes share a host, which Margin does not take into account.
	SharedHardware bool `json:"shared_hardware,omitempty"`
}

// CheckStop says whether the named nodes can be stopped.
var CheckStop = shows[string, StopVerdict]("GET /v1/stop").parameter("nodes,required")

// JudgeStop evaluates what would happen if the nodes were stopped together.
func (c *Client) JudgeStop(ctx context.Context, nodes []layout.NodeID) (StopVerdict, error) {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.String()
	}
	return CheckStop.Call(ctx, c, strings.Join(names, ","))
}
