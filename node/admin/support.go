package admin

import (
	"context"
	"encoding/json"

	"github.com/partstore/partstore/internal/layout"
)

// SupportService tells what somebody needs who helps from afar.
type SupportService interface {
	// Support asks a node, or this one if the ID is zero: then it answers while it is starting too.
	Support(ctx context.Context, node layout.NodeID) (NodeSupport, error)
}

// NodeSupport is a node's share of a support bundle. It has no secret, and nothing that could
// hold one: no environment, no command line, no memory. Its log names buckets, keys and users.
type NodeSupport struct {
	Node       NodeRef           `json:"node"`
	Settings   map[string]string `json:"settings"`
	Machine    string            `json:"machine"`
	Metrics    string            `json:"metrics"`
	Goroutines string            `json:"goroutines"`
	Log        []json.RawMessage `json:"log" nullable:"true"` // its last records
}

var collectSupport = reveals[layout.NodeID, NodeSupport]("GET /v1/support").parameter("node,omitzero").beforeStart()

// Support asks for the share of a node; of the answering one if the ID is zero.
func (c *Client) Support(ctx context.Context, node layout.NodeID) (NodeSupport, error) {
	return collectSupport.Call(ctx, c, node)
}
