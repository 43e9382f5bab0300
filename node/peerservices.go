package node

import (
	"context"
	"encoding/json"
	"maps"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/peer"
)

// startingServices are the services of the peer protocol on a node that has not opened its registry.
func (n *Node) startingServices() map[string]peer.Handler {
	refuse := func(err error) peer.Handler {
		return func(context.Context, layout.NodeID, []byte) ([]byte, error) { return nil, err }
	}
	noRegistry := refuse(&peer.RemoteError{Code: "starting", Text: "node has not opened its registry yet"})
	starting := refuse(calls.ErrStarting)
	return map[string]peer.Handler{
		calls.Status:   respond(n.reporter.Own),
		calls.Hold:     calls.Handler(n.holds.Handle),
		calls.Serves:   calls.Handler(n.servers.HandleServes),
		calls.Load:     calls.Handler(n.load.HandleLoad),
		calls.Clients:  calls.Handler(n.load.HandleClients),
		calls.Diverged: calls.Handler(n.agent.HandleDiverged),
		calls.Offline:  calls.Handler(n.agent.HandleOffline),
		calls.Watch:    calls.Handler(n.local.HandleWatch),
		calls.Doctor:   calls.Handler(n.local.HandleDoctor),
		calls.Support:  calls.Handler(n.local.HandleSupport),

		calls.Receiving: respond(func() bool { return false }), // an error would count as receiving
		calls.Suspect:   respond(func() struct{} { return struct{}{} }),
		calls.Prefetch:  respond(func() struct{} { return struct{}{} }),

		peer.ServicePropose: noRegistry, peer.ServiceReadIndex: noRegistry, peer.ServiceTerm: noRegistry,
		peer.ServiceMembers: starting, calls.Transfer: starting, calls.Figures: starting, calls.MigrationHint: starting,
		calls.Drop: starting, calls.Sweep: starting, calls.Lost: starting, calls.Scrub: starting, calls.AddDrive: starting,
	}
}

// runningServices replaces those of startingServices that change once the registry is open.
func (c *core) runningServices() map[string]peer.Handler {
	raw := func(handle func(context.Context, []byte) ([]byte, error)) peer.Handler {
		return func(ctx context.Context, _ layout.NodeID, request []byte) ([]byte, error) {
			return handle(ctx, request)
		}
	}
	services := c.startingServices()
	maps.Copy(services, map[string]peer.Handler{
		peer.ServicePropose:   raw(c.registry.HandlePropose),
		peer.ServiceReadIndex: raw(c.registry.HandleReadIndex),
		peer.ServiceTerm:      raw(c.registry.HandleTerm),
		peer.ServiceMembers:   calls.Handler(c.member.HandleMembers),
		calls.Status:          respond(c.status.Own),
		calls.Figures:         calls.Handler(c.status.HandleFigures),
		calls.Clients:         calls.Handler(c.loadMonitor.HandleClients),
		calls.Hold:            calls.Handler(c.background.HandleHold),
		calls.Drop:            calls.Handler(c.background.HandleDrop),
		calls.Sweep:           calls.Handler(c.background.HandleSweep),
		calls.Suspect:         c.background.HandleSuspect,
		calls.Prefetch:        calls.Handler(c.background.HandlePrefetch),
		calls.Lost:            calls.Handler(c.background.HandleLost),
		calls.Scrub:           calls.Handler(c.background.HandleScrub),
		calls.AddDrive:        calls.Handler(c.driveManager.HandleAdd),
		calls.Transfer:        calls.Handler(c.operator.HandleTransfer),
		calls.Doctor:          calls.Handler(c.operator.HandleDoctor),
		calls.Support:         calls.Handler(c.operator.HandleSupport),
		calls.MigrationHint:   calls.Handler(c.handleMigrationHint),
		calls.Receiving:       calls.Handler(c.handleReceiving),
	})
	return services
}

// respond returns the handler of a service whose response does not depend on the request.
func respond[Response any](get func() Response) peer.Handler {
	return calls.Handler(func(context.Context, layout.NodeID, json.RawMessage) (Response, error) { return get(), nil })
}
