package node

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer"
)

// Services of the peer protocol that this node calls and serves, besides those
// of the registry itself.
const (
	serviceForm    = "form"
	serviceStatus  = "status"
	serviceDrop    = "chunks/drop"
	serviceSuspect = "chunks/suspect"
	serviceAhead   = "chunks/prefetch"
	serviceLost    = "parts/lost"
	serviceSweep   = "gc/sweep"
	serviceHold    = "gc/hold"
	serviceScrub   = "scrub"
	serviceDrive   = "drive/add"
	serviceServes  = "serves"
	serviceLoad    = "load"
	serviceClients = "load/clients"
	serviceSplit   = "registry/split"
	serviceLead    = "registry/transfer"
	serviceWatch   = "watch"
	serviceDoctor  = "doctor"
	serviceSupport = "support"
	serviceFigures = "figures"
	serviceOffline = "offline"
	serviceMigrate = "migration/hint"
	serviceUpload  = "upload/receiving"
)

// services are what nodes of the cluster may ask of this one.
func (n *Node) services() map[string]peer.Handler {
	return map[string]peer.Handler{
		peer.ServicePropose:   n.withRegistry((*metadata.Raft).HandlePropose),
		peer.ServiceReadIndex: n.withRegistry((*metadata.Raft).HandleReadIndex),
		peer.ServiceTerm:      n.withRegistry((*metadata.Raft).HandleTerm),
		peer.ServiceMembers:   handler(n.handleMembers),
		serviceStatus:         handler(n.handleStatus),
		serviceDrop:           handler(n.handleDrop),
		serviceSuspect:        n.handleSuspect,
		serviceLost:           handler(n.handleLost),
		serviceSweep:          handler(n.handleSweep),
		serviceHold:           handler(n.handleHold),
		serviceScrub:          handler(n.handleScrub),
		serviceDrive:          handler(n.handleAddDrive),
		serviceServes:         handler(n.handleServes),
		serviceLoad:           handler(n.handleLoad),
		serviceClients:        handler(n.handleClients),
		serviceAhead:          handler(n.handlePrefetch),
		serviceSplit:          handler(n.handleSplit),
		serviceLead:           handler(n.handleTransfer),
		serviceWatch:          handler(n.handleWatch),
		serviceDoctor:         handler(n.handleDoctor),
		serviceSupport:        handler(n.handleSupport),
		serviceFigures:        handler(n.handleFigures),
		serviceMigrate:        handler(n.handleMigrationHint),
		serviceUpload:         handler(n.handleReceiving),
		serviceOffline:        handler(n.handleOffline),
	}
}

// handler serves requests and answers that travel as JSON. A request that says nothing may
// be empty.
func handler[Request, Answer any](answer func(context.Context, layout.NodeID, Request) (Answer, error)) peer.Handler {
	return func(ctx context.Context, from layout.NodeID, b []byte) ([]byte, error) {
		var request Request
		if len(b) > 0 {
			if err := json.Unmarshal(b, &request); err != nil {
				return nil, fmt.Errorf("request: %w", err)
			}
		}
		a, err := answer(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return json.Marshal(a)
	}
}

// ask calls such a service of another node.
func ask[Answer, Request any](ctx context.Context, n *Node, to layout.NodeID, service string, request Request) (Answer, error) {
	return callJSON[Request, Answer](ctx, request, func(ctx context.Context, b []byte) ([]byte, error) {
		return n.peers.Call(ctx, to, service, b)
	})
}

// callJSON makes a typed call of a bytes call.
func callJSON[Req, Rep any](ctx context.Context, req Req, call func(context.Context, []byte) ([]byte, error)) (rep Rep, err error) {
	b, err := json.Marshal(req)
	if err != nil {
		return rep, err
	}
	if b, err = call(ctx, b); err != nil {
		return rep, err
	}
	return rep, json.Unmarshal(b, &rep)
}
