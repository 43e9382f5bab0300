// Package calls sends typed requests between nodes. It defines the service names of the peer protocol (the
// node-to-node protocol of package peer), and encodes requests and responses as JSON. Nodes of different releases
// call each other, so the service names and JSON fields must not change.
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
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/gossip"
)

// These are the names of the services that nodes call on each other. Package peer defines the names of the
// registry's own services. node/peerservices.go maps the names to their handlers, except for Form, which is
// registered in node/network.go.
const (
	Form          = "form"              // bootstraps or joins a cluster, and exchanges other membership messages
	Status        = "status"            // returns the node's status
	Drop          = "chunks/drop"       // deletes chunks that are garbage
	Suspect       = "chunks/suspect"    // reports a chunk that could not be read
	Prefetch      = "chunks/prefetch"   // asks a drive to read chunks ahead of their use
	Locate        = "chunks/locate"     // asks a drive which of some chunks it has
	Lost          = "parts/lost"        // lists the uploads in which the node has found lost parts
	Sweep         = "gc/sweep"          // asks the leader to collect garbage now
	SkipGrace     = "gc/skip-grace"     // like Sweep, but also frees the garbage whose grace period has not passed
	Readers       = "gc/readers"        // returns the uploads whose data the node is reading
	FreeFor       = "gc/free-for"       // asks the leader to free garbage early for a drive that is short of space
	MakeRoom      = "drive/make-room"   // asks the node to have garbage freed for one of its full drives
	Hold          = "gc/hold"           // pauses or resumes the freeing of chunks
	BackupHolds   = "backup/holds"      // exchanges the holds of running backups
	Describe      = "backup/describe"   // returns the node's identity, settings and secrets for a backup
	Scrub         = "scrub"             // starts the scrub of a drive
	Restart       = "restart"           // checks the installed program, restarts the node, or ends its turn
	RestartState  = "restart/state"     // returns the node's state in a rolling restart
	SkipWait      = "ready/skip-wait"   // lets the node report ready before its lost volumes are rebuilt
	EraseKeys     = "keys/erase-old"    // erases the old key-encryption keys from the node's secrets.json
	AddDrive      = "drive/add"         // adds a drive to the node
	Unfence       = "drive/unfence"     // starts to lift the fence of a drive
	DiscardUnread = "drive/discard"     // discards the data that a drive cannot read
	Pace          = "drive/pace"        // reports the caller's slow and stalled drives, and returns the latencies of the node's own
	Serves        = "serves"            // reports whether the node is busy with client requests; used instead of Load before cluster version 7
	Load          = "load"              // returns the average number of client requests that the node is working on
	Clients       = "load/clients"      // returns statistics on recent client requests, from which the caller sets its healing speed
	Diverged      = "registry/split"    // announces diverged metadata: two copies of the registry each have changes that the other lacks
	Transfer      = "registry/transfer" // asks the leader to transfer leadership
	Watch         = "watch"             // returns recent client requests, for "partctl trace" and "partctl top"
	Doctor        = "doctor"            // runs the checks of "partctl doctor"
	Support       = "support"           // returns diagnostics for a support bundle
	Backups       = "registry/backups"  // lists the registry backups that the node has written since a time
	Figures       = "figures"           // returns the node's statistics for the cluster overview
	Settings      = "settings"          // returns the node's own values of cluster settings, and checks new cluster values
	Offline       = "offline"           // lists the called node's known peers that gossip does not show as alive
	MigrationHint = "migration/hint"    // tells the leader which object a migration should copy next
	KeptBackups   = "backups/kept"      // lists the registry backups that a change of a cluster setting can delete
	Receiving     = "upload/receiving"  // reports whether the node is currently receiving a part of the given upload
)

// ErrStarting is returned for a request that the node cannot serve until it has finished starting.
var ErrStarting = fmt.Errorf("node is starting: %w", metadata.ErrUnavailable)

// StartRetry is the interval at which a starting node retries a step that depends on other nodes.
const StartRetry = 200 * time.Millisecond

// StatusTimeout limits the wait for one node's response to a cheap request, such as Status.
const StatusTimeout = time.Second

// Client calls the services of other nodes.
type Client struct {
	Self   layout.NodeID
	Peers  *peer.Client
	Gossip *gossip.Cluster
}

// Handler converts a typed function into a peer.Handler that decodes the request from JSON and encodes the
// response as JSON. An empty request is treated as the zero value of Request.
func Handler[Request, Response any](handle func(context.Context, layout.NodeID, Request) (Response, error)) peer.Handler {
	return func(ctx context.Context, from layout.NodeID, b []byte) ([]byte, error) {
		var request Request
		if len(b) > 0 {
			if err := json.Unmarshal(b, &request); err != nil {
				return nil, fmt.Errorf("request: %w", err)
			}
		}
		response, err := handle(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return json.Marshal(response)
	}
}

// Ask calls a service on another node. The request and the response are encoded as JSON.
func Ask[Response, Request any](ctx context.Context, c *Client, to layout.NodeID, service string, request Request) (Response, error) {
	return JSON[Request, Response](ctx, request, func(ctx context.Context, b []byte) ([]byte, error) {
		return c.Peers.Call(ctx, to, service, b)
	})
}

// JSON encodes req as JSON, passes the bytes to call, and decodes the bytes that call returns.
func JSON[Request, Response any](ctx context.Context, req Request, call func(context.Context, []byte) ([]byte, error)) (rep Response, err error) {
	b, err := json.Marshal(req)
	if err != nil {
		return rep, err
	}
	if b, err = call(ctx, b); err != nil {
		return rep, err
	}
	return rep, json.Unmarshal(b, &rep)
}

// WithPort returns the host:port address addr with its port replaced. It returns "" if addr is malformed.
func WithPort(addr string, port int) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
