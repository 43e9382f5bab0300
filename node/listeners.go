package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"

	"github.com/partstore/partstore/internal/version"
)

// Addrs are the addresses a node is bound to, host:port.
type Addrs struct {
	Client, Peer, Gossip, Admin string
	S3, Console, Website        string // "" if it is off
}

// Addrs returns the addresses the node is bound to.
func (n *Node) Addrs() Addrs {
	host, _, err := net.SplitHostPort(n.listeners.peer.Addr().String())
	if err != nil {
		host = "" // cannot be: a TCP address has a port
	}
	optional := func(ln net.Listener) string {
		if ln == nil {
			return ""
		}
		return ln.Addr().String()
	}
	return Addrs{
		S3:      optional(n.listeners.s3),
		Console: optional(n.listeners.console),
		Website: optional(n.listeners.website),
		Client:  n.listeners.client.Addr().String(),
		Peer:    n.listeners.peer.Addr().String(),
		Gossip:  net.JoinHostPort(host, strconv.Itoa(n.gossip.Port())),
		Admin:   n.listeners.admin.Addr().String(),
	}
}

// logStart logs which release runs, and where it listens.
func (n *Node) logStart() {
	url := func(ln net.Listener) string {
		switch {
		case ln == nil:
			return "off"
		case n.certificate != nil:
			return "https://" + n.shownAddr(ln)
		}
		return "http://" + n.shownAddr(ln)
	}
	l := n.listeners
	n.log.Info("starting Partstore", "version", version.String(), "s3", url(l.s3), "qingstor", url(l.client), "console", url(l.console), "website", url(l.website),
		"admin", url(l.admin), "peer_addr", n.shownAddr(l.peer), "peer_tls", n.cfg.peerTLS(), "node_id", n.id, "data_dir", n.cfg.DataDir)
}

// shownAddr returns the address of a listener. For one on all interfaces, the host is the advertised
// one, or 0.0.0.0.
func (n *Node) shownAddr(ln net.Listener) string {
	addr := ln.Addr().(*net.TCPAddr)
	if !addr.IP.IsUnspecified() {
		return addr.String()
	}
	return net.JoinHostPort(cmp.Or(n.cfg.Advertise, "0.0.0.0"), strconv.Itoa(addr.Port))
}

// listeners are the node's TCP listeners; gossip has its own.
type listeners struct {
	client, peer, admin  net.Listener
	s3, console, website net.Listener // nil if it is off
}

func (l *listeners) bind(cfg Config) (err error) {
	for _, b := range []struct {
		what   string
		listen string
		to     *net.Listener
	}{
		{"client API", cfg.ClientListen, &l.client},
		{"peers", cfg.PeerListen, &l.peer},
		{"admin API", cfg.AdminListen, &l.admin},
	} {
		if *b.to, err = net.Listen("tcp", b.listen); err != nil {
			return errors.Join(fmt.Errorf("listen for %s: %w", b.what, err), l.Close())
		}
	}
	return nil
}

// defaultS3Listen is the default of other programs too.
const defaultS3Listen = ":9000"

// bindOptional binds a port whose setting may be "off" or "auto". If the default port is in use, the
// node runs without that listener.
func bindOptional(to *net.Listener, what, setting, listen, byDefault string, log *slog.Logger) (err error) {
	switch listen {
	case "off":
	case "auto":
		if *to, err = net.Listen("tcp", byDefault); err != nil {
			log.Warn("the "+what+" is disabled because its default port is in use; set "+setting+" to another port, or to off", "addr", byDefault, "err", err)
		}
	default:
		if *to, err = net.Listen("tcp", listen); err != nil {
			return fmt.Errorf("listen for %s: %w", what, err)
		}
	}
	return nil
}

func (l *listeners) Close() error {
	var errs []error
	for _, ln := range []net.Listener{l.client, l.s3, l.console, l.website, l.peer, l.admin} {
		if ln != nil {
			if err := ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

func (l *listeners) port(ln net.Listener) uint16 {
	return uint16(ln.Addr().(*net.TCPAddr).Port)
}

// serveHTTP serves until the server is shut down or closed.
func serveHTTP(s *http.Server, ln net.Listener) error {
	if err := s.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// advertise is the host under which peers reach this node, as far as settings
// say; "" if gossip is to find it.
func (n *Node) advertise() string {
	if n.cfg.Advertise != "" {
		return n.cfg.Advertise
	}
	addr := n.listeners.peer.Addr().(*net.TCPAddr)
	if addr.IP.IsUnspecified() {
		return ""
	}
	if addr.IP.IsLoopback() && !isLoopback(n.cfg.PeerListen) {
		n.log.Warn("peer_listen resolves to a loopback address (see /etc/hosts), so other nodes cannot connect; set it to an IP address or to :PORT",
			"peer_listen", n.cfg.PeerListen, "addr", addr)
	}
	return addr.IP.String()
}

func isLoopback(listen string) bool {
	if listen == "" {
		return true // the default is
	}
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// withPort is addr with another port.
func withPort(addr string, port int) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
