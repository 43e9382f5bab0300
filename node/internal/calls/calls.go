// Package calls carries typed requests between nodes. It names the services of the peer protocol, and
// encodes their requests and responses as JSON. The names and the JSON fields are shared with other
// releases, so they must not change.
package calls

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/peer"
)

// Services of the peer protocol that this node calls and serves, besides those
// of the registry itself.
const (
	Form          = "form"
	Status        = "status"
	Drop          = "chunks/drop"
	Suspect       = "chunks/suspect"
	Prefetch      = "chunks/prefetch"
	Lost          = "parts/lost"
	Sweep         = "gc/sweep"
	Hold          = "gc/hold"
	Scrub         = "scrub"
	AddDrive      = "drive/add"
	Serves        = "serves"
	Load          = "load"
	Clients       = "load/clients"
	Diverged      = "registry/split"
	Transfer      = "registry/transfer"
	Watch         = "watch"
	Doctor        = "doctor"
	Support       = "support"
	Figures       = "figures"
	Offline       = "offline"
	MigrationHint = "migration/hint"
	Receiving     = "upload/receiving"
)

// ErrStarting refuses a request that the node cannot serve yet.
var ErrStarting = fmt.Errorf("node is starting: %w", metadata.ErrUnavailable)

// StartRetry is the pause between tries of what a starting node needs others for.
const StartRetry = 200 * time.Millisecond

// StatusTimeout bounds the question to one node behind a status page.
const StatusTimeout = time.Second

// Client calls the services of other nodes.
type Client struct {
	Self   layout.NodeID
	Peers  *peer.Client
	Gossip *cluster.Cluster
}

// Handler serves requests and answers that travel as JSON. A request that says nothing may
// be empty.
func Handler[Request, Answer any](answer func(context.Context, layout.NodeID, Request) (Answer, error)) peer.Handler {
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

// Ask calls such a service of another node.
func Ask[Answer, Request any](ctx context.Context, c *Client, to layout.NodeID, service string, request Request) (Answer, error) {
	return JSON[Request, Answer](ctx, request, func(ctx context.Context, b []byte) ([]byte, error) {
		return c.Peers.Call(ctx, to, service, b)
	})
}

// JSON makes a typed call of a bytes call.
func JSON[Req, Rep any](ctx context.Context, req Req, call func(context.Context, []byte) ([]byte, error)) (rep Rep, err error) {
	b, err := json.Marshal(req)
	if err != nil {
		return rep, err
	}
	if b, err = call(ctx, b); err != nil {
		return rep, err
	}
	return rep, json.Unmarshal(b, &rep)
}

// WithPort is addr with another port.
func WithPort(addr string, port int) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
