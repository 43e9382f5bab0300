package admin

import (
	"context"
	"encoding/json"

	"github.com/partstore/partstore/internal/layout"
)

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

// CollectSupport returns a node's part of a support bundle.
var CollectSupport = reveals[layout.NodeID, NodeSupport]("GET /v1/support").parameter("node,omitzero").beforeStart()

// Support returns a node's part of a support bundle. A zero ID selects the responding node.
func (c *Client) Support(ctx context.Context, node layout.NodeID) (NodeSupport, error) {
	return CollectSupport.Call(ctx, c, node)
}
