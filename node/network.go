package node

import (
	"net"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Addrs holds the addresses that a node listens on, each as host:port. Client is the address of the QingStor API,
// and Peer is the address for requests from other nodes.
type Addrs struct {
	Client, Peer, Gossip, Admin string
	S3, Console, Website        string // empty if the listener is off
}

// Addrs returns the addresses that the node listens on.
func (n *Node) Addrs() Addrs {
	a := n.servers.Addrs()
	return Addrs{
		Client: a.Client, Peer: a.Peer, Gossip: calls.WithPort(a.Peer, n.gossip.Port()), Admin: a.Admin,
		S3: a.S3, Console: a.Console, Website: a.Website,
	}
}

// openNetwork binds all ports, and creates the gossip component and the client for requests to other nodes. It
// binds the console's port last, so that the console cannot take its default port away from another listener that
// is configured to use that port.
func (n *Node) openNetwork() error {
	cfg, id := n.cfg, n.dir.Identity()
	certificate, err := cfg.loadCertificate()
	if err != nil {
		return err
	}
	n.delaysClients = n.hasPeers()
	n.servers, err = servers.Listen(servers.Config{
		DelayClients: n.delaysClients,
		CatchUp:      n.catchUpSettings,
		ClientListen: cfg.ClientListen, PeerListen: cfg.PeerListen, AdminListen: cfg.AdminListen, S3Listen: cfg.S3Listen, WebsiteListen: cfg.WebsiteListen,
		Advertise: cfg.Advertise, Certificate: certificate, ReloadCertificate: cfg.ClientCertificate == nil,
		Proxies: n.proxies, MinIOPaths: n.minioPaths.Load, Load: &n.load, Now: cfg.Now, Logger: n.log,
		StallTimeout: func() time.Duration { return n.settings.Get().StallTimeout },
	})
	if err != nil {
		return err
	}
	n.onClose(closePeers, n.servers.CloseListeners)

	saved, err := datadir.LoadSecrets(cfg.DataDir)
	if err != nil {
		return err
	}
	ports := n.servers.Ports()
	n.gossip, err = gossip.Open(gossip.Config{
		Self: gossip.Member{
			ID: n.id, Name: cfg.Name, Zone: cfg.Zone, Host: n.servers.AdvertisedHost(),
			Cluster: id.Cluster, Formed: id.Formed, TLS: cfg.peerTLS(), Predecessor: id.Predecessor(),
			ClientPort: ports.Client, PeerPort: ports.Peer, AdminPort: ports.Admin,
		},
		Listen: cfg.GossipListen, Seeds: cfg.Seeds, Known: n.dir.KnownAddrs, LastAddr: id.Gossip, Secret: cfg.ClusterSecret,
		ContactedHost: saved.Host, ProbeTimeout: cfg.GossipProbeTimeout, Reachable: cfg.GossipReachable,
		Vacated: func(ip net.IP) { n.calls.Peers.Disconnect(ip) }, Logger: n.log.With("component", "gossip"),
	})
	if err != nil {
		return err
	}
	n.onClose(closeRequests, n.gossip.Close)

	peers, err := peer.NewClient(peer.ClientConfig{
		Self: n.id, Cluster: n.dir.Cluster, Secret: cfg.ClusterSecret, TLS: cfg.peerTLS(), Logger: n.log,
		Resolve: func(node layout.NodeID) (string, bool) { return membership.PeerAddr(n.gossip, node) },
		Numeric: n.gossip.Numeric, Dial: cfg.DialPeer, Observe: n.instruments.PeerObserver(),
	})
	if err != nil {
		return err
	}
	n.onClose(closePeers, peers.Close)
	n.calls = &calls.Client{Self: n.id, Peers: peers, Gossip: n.gossip}
	return n.servers.ListenConsole(cfg.ConsoleListen, cfg.autoConsoleListen())
}

// openPeerServer creates the server for requests from other nodes. Run starts it.
func (n *Node) openPeerServer() (err error) {
	n.services.Set(n.startingServices())
	n.peerServer, err = peer.NewServer(peer.ServerConfig{
		Self: n.id, Cluster: n.dir.Cluster, Secret: n.cfg.ClusterSecret, TLS: n.cfg.peerTLS(), Logger: n.log,
		Drives:         n.drives.Served,
		Calls:          n.services.Handlers(),
		FormationCalls: map[string]peer.Handler{calls.Form: calls.Handler(n.agent.HandleForm)},
		Invited:        n.agent.HandleInvited,
	})
	if err == nil {
		n.onClose(closePeers, n.peerServer.Close)
	}
	return err
}
