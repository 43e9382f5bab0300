package restart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/host/installed"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// actionTimeout allows for the check of the program, and for that of the stop.
const actionTimeout = installed.CheckTimeout + time.Minute

// Action is the request of calls.Restart. The zero value only checks the installed program.
type Action struct {
	Restart *admin.RestartRequest `json:"restart,omitempty"`
	Finish  bool                  `json:"finish,omitempty"`
}

// Outcome is the response of calls.Restart.
type Outcome struct {
	Program admin.InstalledProgram `json:"program"`
	Refusal string                 `json:"refusal,omitempty"` // a key of refusals
	Reason  string                 `json:"reason,omitempty"`
}

// refusals are the errors that keep their identity between nodes.
var refusals = map[string]error{"refused": admin.ErrRefused, "unsafe": admin.ErrMargin, "conflict": metadata.ErrMembersChanged}

// HandleRestart serves calls.Restart.
func (r *Restarter) HandleRestart(ctx context.Context, _ layout.NodeID, a Action) (out Outcome, err error) {
	r.acting.Lock()
	defer r.acting.Unlock()
	switch {
	case r.restarting.Load():
		err = fmt.Errorf("%w: %w", metadata.ErrMembersChanged, errRestarting)
	case a.Restart != nil:
		err = r.restart(ctx, *a.Restart)
	case a.Finish:
		err = r.endTurn(ctx)
	default:
		out.Program, err = r.check(ctx)
	}
	for name, refusal := range refusals {
		if errors.Is(err, refusal) {
			return Outcome{Refusal: name, Reason: strings.TrimPrefix(err.Error(), refusal.Error()+": ")}, nil
		}
	}
	return out, err
}

func (r *Restarter) send(ctx context.Context, node layout.NodeID, a Action) (admin.InstalledProgram, error) {
	m, err := r.member(ctx, node)
	if err != nil {
		return admin.InstalledProgram{}, err
	}
	act := calls.Question[Action, Outcome]{Service: calls.Restart, Local: r.HandleRestart, Timeout: actionTimeout}
	out, err := act.AskOne(ctx, r.Calls, node, a)
	if err != nil {
		return out.Program, fmt.Errorf("%w: node %s: %w", admin.ErrUnavailable, m.Name, err)
	}
	if out.Refusal != "" {
		return out.Program, fmt.Errorf("%w: node %s: %s", cmp.Or(refusals[out.Refusal], admin.ErrRefused), m.Name, out.Reason)
	}
	return out.Program, nil
}

// CheckRestartEndpoint serves admin.CheckRestart.
func (r *Restarter) CheckRestartEndpoint() admin.Binding {
	return admin.CheckRestart.Handle(func(ctx context.Context, node layout.NodeID) (admin.InstalledProgram, error) {
		return r.send(ctx, node, Action{})
	})
}

// RestartNodeEndpoint serves admin.RestartNode.
func (r *Restarter) RestartNodeEndpoint() admin.Binding {
	return admin.RestartNode.Handle(func(ctx context.Context, q admin.RestartRequest) (admin.None, error) {
		_, err := r.survey(ctx, q.Through)
		if err == nil {
			_, err = r.send(ctx, q.Node, Action{Restart: &q})
		}
		return admin.None{}, err
	})
}

// FinishRestartEndpoint serves admin.FinishRestart.
func (r *Restarter) FinishRestartEndpoint() admin.Binding {
	return admin.FinishRestart.Handle(func(ctx context.Context, node layout.NodeID) (admin.None, error) {
		_, err := r.send(ctx, node, Action{Finish: true})
		return admin.None{}, err
	})
}
