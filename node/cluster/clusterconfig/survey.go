package clusterconfig

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// surveyTimeout limits the wait for one node.
const surveyTimeout = 3 * time.Second

// Request is the request of calls.Settings.
type Request struct {
	Revision uint64            `json:"revision,omitempty"` // the node applies this revision before it responds
	Proposed map[string]string `json:"proposed"`           // all cluster values, for the node to check; null for no check
}

// Response is the response of calls.Settings.
type Response struct {
	Profile   Profile `json:"profile"`
	Objection string  `json:"objection,omitempty"` // why the node cannot run with the proposed values
}

// Handle serves calls.Settings.
func (s *Service) Handle(ctx context.Context, _ layout.NodeID, q Request) (Response, error) {
	if s.current().Revision < q.Revision {
		if err := s.Sync(ctx); err != nil {
			return Response{}, err
		}
	}
	r := Response{Profile: s.Profile()}
	if q.Proposed != nil {
		if err := s.live.Check(q.Proposed); err != nil {
			r.Objection = err.Error()
		}
	}
	return r, nil
}

// survey holds the responses of all nodes.
type survey struct {
	members   []Member
	silent    []admin.Silent
	objection error // that of the first node that has one
}

func (s *Service) askAll(ctx context.Context, q Request) (all survey) {
	nodes := s.cfg.Nodes()
	responses, errs := make([]Response, len(nodes)), make([]error, len(nodes))
	fanout.Each(nodes, func(i int, node admin.NodeRef) { responses[i], errs[i] = s.ask(ctx, node.ID, q) })
	for i, r := range responses {
		if errs[i] != nil {
			all.silent = append(all.silent, admin.Silent{NodeRef: nodes[i], Why: errs[i].Error()})
			continue
		}
		all.members = append(all.members, Member{nodes[i], r.Profile})
		if r.Objection != "" && all.objection == nil {
			all.objection = fmt.Errorf("%w: %s cannot run with this change: %s", admin.ErrInvalid, nodes[i].Name, r.Objection)
		}
	}
	return all
}

func (s *Service) ask(ctx context.Context, node layout.NodeID, q Request) (Response, error) {
	question := calls.Question[Request, Response]{Service: calls.Settings, Local: s.Handle, Timeout: surveyTimeout}
	return question.AskOne(ctx, s.cfg.Calls, node, q)
}
