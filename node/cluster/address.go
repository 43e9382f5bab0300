package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// whereabouts finds out where others reach this node. Addresses that lead
// nowhere but to the machine itself are of no use to them, and not even a name
// tells: Debian keeps the machine's own at 127.0.1.1.
type whereabouts struct {
	host   string   // as the node was told; "" if it is to be found
	bound  net.IP   // where gossip listens; unspecified for all addresses
	seeds  []string // host:port
	known  []string // ip:port of the members, as earlier runs saw them
	last   net.IP   // the gossip address of the last run; nil if it is not known
	lookup func(ctx context.Context, host string) (net.IP, error)
	route  func(to net.IP) (net.IP, error) // the machine's own address on the way there
	own    func() net.IP                   // an address that others may reach; nil if it has none
	has    func(net.IP) bool               // whether an address is the machine's
}

// lookupTimeout bounds the questions for one name.
const lookupTimeout = 5 * time.Second

// shortLookupTimeout bounds all questions together for a node that can do without names.
const shortLookupTimeout = time.Second

// find returns the host that the node announces, and its address for gossip. An
// error names what is not known yet and may be later. If names do not resolve, a node that
// has run before goes by the addresses it stored.
func (w whereabouts) find(ctx context.Context) (host string, gossip net.IP, err error) {
	if len(w.seeds) == 0 {
		w.seeds = w.known
	}
	storedHost, storedGossip, ok := w.byStoredAddresses(ctx)
	if !ok {
		return w.byNames(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, shortLookupTimeout)
	defer cancel()
	if host, gossip, err = w.byNames(ctx); err != nil {
		return storedHost, storedGossip, nil
	}
	return host, gossip, nil
}

// byStoredAddresses is find without DNS.
func (w whereabouts) byStoredAddresses(ctx context.Context) (host string, gossip net.IP, ok bool) {
	stays := w.last != nil && w.has(w.last) // an address that was lost would be announced until the next start
	switch {
	case w.host != "":
		return w.host, w.last, stays
	case len(w.known) > 0:
		w.seeds = w.known
		host, gossip, err := w.byNames(ctx)
		return host, gossip, err == nil
	}
	return w.last.String(), w.last, stays
}

// byNames is find by the settings alone.
func (w whereabouts) byNames(ctx context.Context) (host string, gossip net.IP, err error) {
	if w.host == "" {
		own, err := w.onTheWay(ctx)
		if err != nil {
			return "", nil, err
		}
		if gossip = own; !w.bound.IsUnspecified() {
			gossip = w.bound
		}
		return own.String(), gossip, nil
	}
	gossip, err = w.lookup(ctx, w.host)
	if err == nil && gossip.IsLoopback() && net.ParseIP(w.host) == nil {
		gossip, err = w.onTheWay(ctx) // the others know the name by another address
	}
	if err != nil {
		return "", nil, fmt.Errorf("advertised host %s: %w", w.host, err)
	}
	return w.host, gossip, nil
}

// onTheWay returns the machine's own address on the way to the first seed that
// is elsewhere. Seeds that are all loopback addresses make a cluster on one
// machine. Without any seed, or with none but the machine's own name, others will
// come by the way that leads out.
func (w whereabouts) onTheWay(ctx context.Context) (net.IP, error) {
	var unknown []error
	var loopback net.IP
	named := len(w.seeds) == 0
	for _, seed := range w.seeds {
		host, _, err := net.SplitHostPort(seed)
		if err != nil {
			unknown = append(unknown, fmt.Errorf("seed %q: %w", seed, err))
			continue
		}
		ip, err := w.lookup(ctx, host)
		if err == nil && ip.IsLoopback() {
			loopback = ip
			named = named || host != "localhost" && net.ParseIP(host) == nil
			continue
		}
		var own net.IP
		if err == nil {
			own, err = w.route(ip)
		}
		if err == nil {
			return own, nil
		}
		unknown = append(unknown, fmt.Errorf("seed %s: %w", seed, err))
	}
	switch {
	case len(unknown) > 0:
		return nil, errors.Join(unknown...)
	case !named:
		return loopback, nil
	}
	for _, outside := range []string{"192.0.2.1", "2001:db8::1"} { // addresses of nobody; nothing is sent
		if own, err := w.route(net.ParseIP(outside)); err == nil {
			return own, nil
		}
	}
	if ip := w.own(); ip != nil {
		return ip, nil // a network that leads nowhere else
	}
	return net.IPv4(127, 0, 0, 1), nil // a machine without a network
}

// lookup asks for an address of host, IPv4 if it has one.
func lookup(ctx context.Context, host string) (net.IP, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	if err != nil {
		return nil, err
	}
	for _, a := range addrs {
		if a.IP.To4() != nil {
			return a.IP, nil
		}
	}
	return addrs[0].IP, nil
}

// own returns the first address that is not for the machine alone, IPv4 if there is one.
func own() (first net.IP) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	for _, a := range addrs {
		network, ok := a.(*net.IPNet)
		if !ok || !network.IP.IsGlobalUnicast() {
			continue
		}
		if network.IP.To4() != nil {
			return network.IP
		}
		if first == nil {
			first = network.IP
		}
	}
	return first
}

// has reports whether the machine has an address.
func has(ip net.IP) bool {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
	return err == nil && conn.Close() == nil
}

// ipOf returns the IP address in ip:port, or nil.
func ipOf(addr string) net.IP {
	host, _, _ := net.SplitHostPort(addr) // "" is no address
	return net.ParseIP(host)
}

// route connects a UDP socket, which sends nothing: it asks the kernel for the way.
func route(to net.IP) (net.IP, error) {
	conn, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: to, Port: 9})
	if err != nil {
		return nil, err
	}
	return conn.LocalAddr().(*net.UDPAddr).IP, conn.Close()
}
