package servers

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
)

// Addrs are the addresses that the servers are bound to, as host:port. Client is the address of the QingStor API.
type Addrs struct {
	Client, Peer, Admin  string
	S3, Console, Website string // "" if the listener is disabled
}

// Addrs returns the bound addresses.
func (s *Servers) Addrs() Addrs {
	addr := func(ln net.Listener) string {
		if ln == nil {
			return ""
		}
		return ln.Addr().String()
	}
	l := s.listeners
	return Addrs{Client: addr(l.client), Peer: addr(l.peer), Admin: addr(l.admin), S3: addr(l.s3), Console: addr(l.console), Website: addr(l.website)}
}

// Ports are the port numbers that the servers are bound to. The port of a disabled listener is 0.
type Ports struct{ Client, Peer, Admin, S3, Website uint16 }

// Ports returns the bound ports.
func (s *Servers) Ports() Ports {
	port := func(ln net.Listener) uint16 {
		if ln == nil {
			return 0
		}
		return uint16(ln.Addr().(*net.TCPAddr).Port)
	}
	l := s.listeners
	return Ports{Client: port(l.client), Peer: port(l.peer), Admin: port(l.admin), S3: port(l.s3), Website: port(l.website)}
}

// PeerListener returns the listener for the node-to-node protocol. Servers only binds this port; the caller serves
// it.
func (s *Servers) PeerListener() net.Listener { return s.listeners.peer }

// LogAttrs returns the bound addresses as slog key-value pairs, for the message that the node logs at startup.
func (s *Servers) LogAttrs() []any {
	url := func(ln net.Listener) string {
		switch {
		case ln == nil:
			return "off"
		case s.cfg.Certificate != nil:
			return "https://" + s.shownAddr(ln)
		}
		return "http://" + s.shownAddr(ln)
	}
	l := s.listeners
	return []any{"s3", url(l.s3), "qingstor", url(l.client), "console", url(l.console), "website", url(l.website),
		"admin", url(l.admin), "peer_addr", s.shownAddr(l.peer)}
}

// shownAddr returns the address of a listener for the log. If the listener is bound to all interfaces, the host is
// Config.Advertise, or 0.0.0.0 if that setting is empty.
func (s *Servers) shownAddr(ln net.Listener) string {
	addr := ln.Addr().(*net.TCPAddr)
	if !addr.IP.IsUnspecified() {
		return addr.String()
	}
	return net.JoinHostPort(cmp.Or(s.cfg.Advertise, "0.0.0.0"), strconv.Itoa(addr.Port))
}

// listeners holds the node's TCP listeners, except the gossip listener, which package gossip owns.
type listeners struct {
	client, peer, admin  net.Listener
	s3, console, website net.Listener // nil if disabled
}

// bind binds the three ports that cannot be disabled. If one fails, it closes the others.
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
		if *b.to, err = listenTCP(b.listen); err != nil {
			return errors.Join(fmt.Errorf("listen for %s: %w", b.what, err), l.Close())
		}
	}
	return nil
}

// DefaultS3Listen is the address of the S3 API if s3_listen is "auto". Other servers, such as MinIO, use the same
// port by default, so it may be taken.
const DefaultS3Listen = ":9000"

// bindOptional binds the address `listen` and stores the listener in `*to`. If that address is "off", it binds
// nothing. If the address is "auto", it tries defaultAddr; a failure is then only logged, and the node runs
// without that listener. The arguments `what` and `setting` are used only in messages: they name the listener and
// the setting that configures it.
func bindOptional(to *net.Listener, what, setting, listen, defaultAddr string, log *slog.Logger) (err error) {
	switch listen {
	case "off":
	case "auto":
		if *to, err = listenTCP(defaultAddr); err != nil {
			log.Warn("the "+what+" is disabled because its default port is in use; set "+setting+" to another port, or to off", "addr", defaultAddr, "err", err)
		}
	default:
		if *to, err = listenTCP(listen); err != nil {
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

// AdvertisedHost returns the host at which other nodes can reach this node: Config.Advertise if it is set, and
// otherwise the IP address of the peer listener. It returns "" if that listener is bound to all interfaces, in
// which case gossip determines the address.
func (s *Servers) AdvertisedHost() string {
	if s.cfg.Advertise != "" {
		return s.cfg.Advertise
	}
	addr := s.listeners.peer.Addr().(*net.TCPAddr)
	if addr.IP.IsUnspecified() {
		return ""
	}
	if addr.IP.IsLoopback() && !IsLoopback(s.cfg.PeerListen) {
		s.cfg.Logger.Warn("peer_listen resolves to a loopback address (see /etc/hosts), so other nodes cannot connect; set it to an IP address or to :PORT",
			"peer_listen", s.cfg.PeerListen, "addr", addr)
	}
	return addr.IP.String()
}

// IsLoopback reports whether the listen address, given as host:port, is reachable only from this machine.
func IsLoopback(listen string) bool {
	if listen == "" {
		return true // an empty address selects the default, which is on the loopback interface
	}
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
