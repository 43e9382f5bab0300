package calls

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer"
)

// Question describes a request that one node sends to one or more nodes, possibly including itself. Service is the
// name under which the other nodes handle the request. The admin API uses Questions to collect information from
// the whole cluster.
type Question[Request, Response any] struct {
	Service string
	Local   func(context.Context, layout.NodeID, Request) (Response, error) // handles the request if it is addressed to this node
	Timeout time.Duration
}

// These errors say why AskOne got no response from a node. ErrDown means that gossip considers the node down, so
// no request was sent.
var (
	ErrDown        = errors.New("it is down")
	errTimeout     = errors.New("it did not respond in time")
	errUnsupported = errors.New("it runs an older release that does not support this")
)

// AskOne sends the request to one node and waits up to q.Timeout for the response. If the request is addressed to
// this node, AskOne calls q.Local instead.
func (q Question[Request, Response]) AskOne(ctx context.Context, c *Client, to layout.NodeID, request Request) (response Response, err error) {
	ctx, cancel := context.WithTimeout(ctx, q.Timeout)
	defer cancel()
	if to == c.Self {
		return q.Local(ctx, c.Self, request)
	}
	if _, alive := c.Gossip.Member(to); !alive {
		return response, ErrDown
	}
	switch response, err = Ask[Response](ctx, c, to, q.Service, request); {
	case errors.Is(err, peer.ErrUnknownService):
		err = errUnsupported
	case err != nil && ctx.Err() != nil:
		err = errTimeout
	}
	return response, err
}

// AskAll sends the request to all given nodes concurrently. The first result has the successful responses, in the
// same order as `nodes`. The second lists the nodes for which the request failed, each with its error message.
func (q Question[Request, Response]) AskAll(ctx context.Context, c *Client, nodes []admin.NodeRef, request Request) (responses []Response, silent []admin.Silent) {
	all, errs := make([]Response, len(nodes)), make([]error, len(nodes))
	fanout.Each(nodes, func(i int, node admin.NodeRef) { all[i], errs[i] = q.AskOne(ctx, c, node.ID, request) })
	for i, err := range errs {
		if err != nil {
			silent = append(silent, admin.Silent{NodeRef: nodes[i], Why: err.Error()})
		} else {
			responses = append(responses, all[i])
		}
	}
	return responses, silent
}
