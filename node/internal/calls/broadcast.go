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

// Question is a service that operators have one node call on others.
type Question[Request, Answer any] struct {
	Service string
	Local   func(context.Context, layout.NodeID, Request) (Answer, error) // as this node does
	Timeout time.Duration
}

// Why a node has no answer.
var (
	ErrDown    = errors.New("it is down")
	errSilent  = errors.New("it did not respond in time")
	errEarlier = errors.New("it runs an older release that does not support this")
)

// AskOne asks a node, which may be n itself.
func (q Question[Request, Answer]) AskOne(ctx context.Context, c *Client, to layout.NodeID, request Request) (answer Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, q.Timeout)
	defer cancel()
	if to == c.Self {
		return q.Local(ctx, c.Self, request)
	}
	if _, alive := c.Gossip.Member(to); !alive {
		return answer, ErrDown
	}
	switch answer, err = Ask[Answer](ctx, c, to, q.Service, request); {
	case errors.Is(err, peer.ErrUnknownService):
		err = errEarlier
	case err != nil && ctx.Err() != nil:
		err = errSilent
	}
	return answer, err
}

// AskAll asks nodes at the same time. It returns the answers in their order, and who has none.
func (q Question[Request, Answer]) AskAll(ctx context.Context, c *Client, nodes []admin.NodeRef, request Request) (answers []Answer, silent []admin.Silent) {
	all, errs := make([]Answer, len(nodes)), make([]error, len(nodes))
	fanout.Each(nodes, func(i int, node admin.NodeRef) { all[i], errs[i] = q.AskOne(ctx, c, node.ID, request) })
	for i, err := range errs {
		if err != nil {
			silent = append(silent, admin.Silent{NodeRef: nodes[i], Why: err.Error()})
		} else {
			answers = append(answers, all[i])
		}
	}
	return answers, silent
}
