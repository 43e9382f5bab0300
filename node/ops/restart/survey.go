package restart

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// surveyTimeout allows for the readiness check of a busy node.
const surveyTimeout = 5 * time.Second

// State is the response of calls.RestartState.
type State struct {
	Through  layout.Incarnation `json:"through"`
	NotReady string             `json:"not_ready"`
}

// HandleRestartState serves calls.RestartState. Unless through is 0, the node remembers it until it stops.
func (r *Restarter) HandleRestartState(ctx context.Context, _ layout.NodeID, through int64) (State, error) {
	if through != 0 {
		r.through.Store(through)
	}
	state := State{Through: layout.Incarnation(r.through.Load())}
	if r.restarting.Load() {
		state.NotReady = errRestarting.Error()
	} else if err := r.Ready(ctx); err != nil {
		state.NotReady = err.Error()
	}
	return state, nil
}

// ShowRestartEndpoint serves admin.ShowRestart.
func (r *Restarter) ShowRestartEndpoint() admin.Binding {
	return admin.ShowRestart.Handle(func(ctx context.Context, _ admin.None) (admin.RestartProgress, error) { return r.survey(ctx, 0) })
}

// survey asks all nodes for their state, and passes `through` to them.
func (r *Restarter) survey(ctx context.Context, through int64) (p admin.RestartProgress, _ error) {
	t, err := r.Registry.Topology(ctx)
	if err != nil {
		return p, err
	}
	if through < 0 || !slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return int64(m.Incarnation) >= through }) {
		return p, fmt.Errorf("%w: through must be between 0 and the highest incarnation of a node", admin.ErrInvalid)
	}
	ask := calls.Question[int64, State]{Service: calls.RestartState, Local: r.HandleRestartState, Timeout: surveyTimeout}
	states, errs := make([]State, len(t.Members)), make([]error, len(t.Members))
	fanout.Each(t.Members, func(i int, m metadata.Member) { states[i], errs[i] = ask.AskOne(ctx, r.Calls, m.ID, through) })
	for i, m := range t.Members {
		node := admin.RestartState{
			NodeRef: admin.NodeRef{ID: m.ID, Name: m.Name}, Incarnation: m.Incarnation, HasTurn: hasTurn(m, r.Now()),
			NotReady: states[i].NotReady,
		}
		if errs[i] != nil {
			node.NotReady = errs[i].Error()
		}
		if m.Incarnation <= states[i].Through { // only a node that still waits keeps the restart unfinished
			p.Through = max(p.Through, states[i].Through)
		}
		p.Nodes = append(p.Nodes, node)
	}
	return p, nil
}
