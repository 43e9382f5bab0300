package datadir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer"
)

// Peer is an entry of peers.json: another node and its last known addresses. The addresses are only hints. A
// starting node uses them to find its cluster, and commands that work on a stopped node use them to contact the
// other nodes.
type Peer struct {
	Node layout.NodeID `json:"node"`
	Name string        `json:"name"`
	Addr string        `json:"address"` // the address of the node-to-node listener
	TLS  bool          `json:"tls,omitempty"`

	Gossip string `json:"gossip,omitempty"` // the gossip address; older releases do not record it

	// Seen is when gossip last showed the node alive. Drives lists the node's drives, and is nil if they are
	// unknown. Both fields are saved only at cluster version 7 or later. Drives is a pointer so that Peer values
	// can be compared with ==.
	Seen   time.Time    `json:"seen,omitzero"`
	Drives *[]PeerDrive `json:"drives,omitempty"`
}

// PeerDrive is a drive of another node.
type PeerDrive struct {
	ID  layout.DriveID `json:"id"`
	Dir string         `json:"dir"`
}

const peersFile = "peers.json"

// SavePeers durably writes peers to peers.json in dir.
func SavePeers(dir string, peers []Peer) error {
	if err := writeJSON(dir, peersFile, peers); err != nil {
		return fmt.Errorf("save peers: %w", err)
	}
	return nil
}

// LoadPeers returns the peers that SavePeers wrote, or nil if the file does not exist.
func LoadPeers(dir string) (peers []Peer, err error) {
	path := filepath.Join(dir, peersFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &peers)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return peers, nil
}

// connect returns a client with which a command that works on a stopped node can call the peers. The client
// identifies itself as that node, and authenticates with secret, the cluster secret. connect creates the client on
// first use.
func (d *Directory) connect(secret string) (_ *peer.Client, err error) {
	if d.client != nil {
		return d.client, nil
	}
	d.client, err = peer.NewClient(peer.ClientConfig{
		Self: d.id.Node, Cluster: func() layout.ClusterID { return d.id.Cluster }, Secret: secret,
		TLS: slices.ContainsFunc(d.peers, func(p Peer) bool { return p.TLS }), // all nodes have the same TLS setting
		Resolve: func(node layout.NodeID) (string, bool) {
			i := slices.IndexFunc(d.peers, func(p Peer) bool { return p.Node == node })
			if i < 0 {
				return "", false
			}
			return d.peers[i].Addr, true
		},
	})
	return d.client, err
}

// Silence describes a peer that could not be queried, and the reason.
type Silence struct {
	Peer
	Err error
}

// askTimeout limits the total time for querying the peers.
const askTimeout = 15 * time.Second

// RefuseRunning returns an error that wraps ErrRunning if any peer responds as a member of the directory's
// cluster. Otherwise it returns the peers that it could not query, which may or may not be running.
func (d *Directory) RefuseRunning(ctx context.Context, secret string) ([]Silence, error) {
	if _, err := d.connect(secret); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var silent []Silence
	for i, err := range d.askAll(ctx, peer.ServiceTerm) {
		switch p := d.peers[i]; {
		case errors.Is(err, peer.ErrUnauthorized):
			return nil, p.queryError(err)
		case errors.Is(err, peer.ErrUnreachable), errors.Is(err, peer.ErrWrongCluster), errors.Is(err, peer.ErrWrongNode), ctx.Err() != nil:
			silent = append(silent, Silence{p, err})
		default: // any other response, even an error, shows that the node is running
			return nil, fmt.Errorf("%w: node %s responds at %s; stop all nodes of cluster %s first", ErrRunning, p.Name, p.Addr, d.id.Cluster)
		}
	}
	return silent, nil
}

// queryError adds the peer's name and address to err.
func (p Peer) queryError(err error) error {
	return fmt.Errorf("cannot query node %s at %s: %w", p.Name, p.Addr, err)
}

// askAll calls service on all peers concurrently. It returns one error for each element of d.peers, which is nil
// if the call succeeded.
func (d *Directory) askAll(ctx context.Context, service string) []error {
	return fanout.Map(d.peers, func(p Peer) error {
		_, err := d.client.Call(ctx, p.Node, service, nil)
		return err
	})
}

// ErrRunning reports that a node is running although the operation requires the whole cluster to be stopped.
var ErrRunning = errors.New("cluster is running")
