package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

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
	Log        []json.RawMessage `json:"log"` // its last records
}

// Support asks for the share of a node; of the answering one if the ID is zero.
func (c *Client) Support(ctx context.Context, node layout.NodeID) (NodeSupport, error) {
	return ask[NodeSupport](ctx, c, "GET /v1/support", nodeParams(node))
}

func (h *handler) support(r *http.Request) (any, error) {
	node, err := parseNode(r)
	if err != nil {
		return nil, err
	}
	return h.service.Support(r.Context(), node)
}

// nodeParams names a node, unless it is zero.
func nodeParams(node layout.NodeID) url.Values {
	if node.IsZero() {
		return nil
	}
	return url.Values{"node": {node.String()}}
}

func parseNode(r *http.Request) (layout.NodeID, error) {
	if q := r.URL.Query(); q.Has("node") {
		return layout.ParseNodeID(q.Get("node"))
	}
	return layout.NodeID{}, nil
}
