package node

import (
	"context"
	"encoding/json"
	"maps"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/ops/restart"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/carry"
)

// startingServices returns the handlers for requests from other nodes, by service name. These handlers are used
// until this node has opened its registry (the metadata store). Most services that need the registry return an
// error. Requests for Suspect (a report of an unreadable chunk) and Prefetch (a request to read chunks ahead) are
// only hints, so they are accepted and ignored.
//
// The map must contain every service, including those that work only once the registry is open. The peer server
// takes the service names from this map when it is created, and no name can be added later.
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

		// no part of an upload can be arriving yet; respond with false, because anyReceiving would treat an error
		// as true
		calls.Receiving: respond(func() bool { return false }),
		calls.Suspect:   respond(func() struct{} { return struct{}{} }),
		calls.Prefetch:  respond(func() struct{} { return struct{}{} }),

		peer.ServiceCarry: respond(func() carry.Report { return carry.Report{Declined: true} }),
		calls.KeptBackups: starting,

		calls.Locate: starting, peer.ServicePropose: noRegistry, peer.ServiceReadIndex: noRegistry, peer.ServiceTerm: noRegistry,
		peer.ServiceMembers: starting, calls.Transfer: starting, calls.Figures: starting, calls.MigrationHint: starting, calls.Backups: starting,
		calls.Drop: starting, calls.Sweep: starting, calls.Lost: starting, calls.Scrub: starting, calls.AddDrive: starting, calls.Pace: starting,
		calls.Unfence: starting, calls.SkipGrace: starting, calls.BackupHolds: starting, calls.Describe: starting, calls.EraseKeys: starting,
		calls.DiscardUnread: starting, calls.SkipWait: starting, calls.Settings: starting, calls.Restart: starting,
		calls.Readers: starting, calls.FreeFor: starting, calls.MakeRoom: starting,
		calls.RestartState: respond(func() restart.State { return restart.State{NotReady: "it is starting"} }),
	}
}

// runningServices returns the handlers that are used once the registry is open. A service that is not listed here
// keeps its handler from startingServices.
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
		peer.ServiceCarry:     calls.Handler(c.carrier.Handle),
		calls.Status:          respond(c.status.Own),
		calls.Figures:         calls.Handler(c.status.HandleFigures),
		calls.Backups:         calls.Handler(c.status.HandleBackups),
		calls.Settings:        calls.Handler(c.clusterConfig.Handle),
		calls.Clients:         calls.Handler(c.loadMonitor.HandleClients),
		calls.Hold:            calls.Handler(c.background.HandleHold),
		calls.BackupHolds:     calls.Handler(c.gate.HandleBackups),
		calls.Describe:        calls.Handler(c.operator.HandleDescribe),
		calls.Drop:            calls.Handler(c.background.HandleDrop),
		calls.Sweep:           calls.Handler(c.background.HandleSweep),
		calls.Suspect:         c.background.HandleSuspect,
		calls.Prefetch:        calls.Handler(c.background.HandlePrefetch),
		calls.Locate:          calls.Handler(c.background.HandleLocate),
		calls.Lost:            calls.Handler(c.background.HandleLost),
		calls.Scrub:           calls.Handler(c.background.HandleScrub),
		calls.AddDrive:        calls.Handler(c.driveManager.HandleAdd),
		calls.Unfence:         calls.Handler(c.driveManager.HandleUnfence),
		calls.DiscardUnread:   calls.Handler(c.background.HandleDiscardUnread),
		calls.KeptBackups:     calls.Handler(c.handleKeptBackups),
		calls.SkipGrace:       calls.Handler(c.background.HandleSkipGrace),
		calls.Readers:         calls.Handler(c.background.HandleReaders),
		calls.FreeFor:         calls.Handler(c.background.HandleFreeFor),
		calls.MakeRoom:        calls.Handler(c.background.HandleMakeRoom),
		calls.SkipWait:        calls.Handler(c.rebuildWait.HandleSkip),
		calls.EraseKeys:       calls.Handler(c.keys.HandleErase),
		calls.Restart:         calls.Handler(c.operator.HandleRestart),
		calls.RestartState:    calls.Handler(c.operator.HandleRestartState),
		calls.Pace:            calls.Handler(c.driveManager.HandlePace),
		calls.Transfer:        calls.Handler(c.operator.HandleTransfer),
		calls.Doctor:          calls.Handler(c.operator.HandleDoctor),
		calls.Support:         calls.Handler(c.operator.HandleSupport),
		calls.MigrationHint:   calls.Handler(c.handleMigrationHint),
		calls.Receiving:       calls.Handler(c.handleReceiving),
	})
	return services
}

// respond returns a handler that ignores the request and responds with the result of calling `get`.
func respond[Response any](get func() Response) peer.Handler {
	return calls.Handler(func(context.Context, layout.NodeID, json.RawMessage) (Response, error) { return get(), nil })
}
