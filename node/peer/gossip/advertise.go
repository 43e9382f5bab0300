package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// addressFinder determines the address at which other nodes can reach this node. It cannot simply resolve the
// machine's own host name, because Debian maps that name to the loopback address 127.0.1.1, which is useless to
// other machines.
type addressFinder struct {
	host   string   // the configured host to advertise, or "" to detect it
	bound  net.IP   // the address on which gossip listens; 0.0.0.0 or :: if it listens on all addresses
	seeds  []string // the host:port of each configured seed (a member to join)
	known  []string // the ip:port of other members, as stored by earlier runs
	last   net.IP   // this node's last address that worked, or nil if unknown
	lookup func(ctx context.Context, host string) (net.IP, error)
	route  func(to net.IP) (net.IP, error) // returns the local address that is used to reach the given address
	own    func() net.IP                   // returns a non-loopback local address, or nil if there is none
	has    func(net.IP) bool               // reports whether an address belongs to this machine

	// Each of these may be nil. See preferred.
	trial     net.IP // an address to try, because members respond but do not reach the usual one
	working   net.IP // the announced address, if members reach it
	contacted net.IP // see Config.ContactedHost
}

// preferred returns the machine's best address of those that there is evidence for, or nil if it has none of them.
func (w addressFinder) preferred() net.IP {
	if len(w.known) == 0 {
		w.last = nil // no other node relies on it
	}
	for _, ip := range []net.IP{w.trial, w.last, w.working, w.contacted} {
		if ip != nil && !ip.IsLoopback() && w.has(ip) {
			return ip
		}
	}
	return nil
}

// detected returns the part of a that is not configured.
func (w addressFinder) detected(a address) net.IP {
	if w.host == "" {
		return net.ParseIP(a.host)
	}
	return a.gossip
}

// keep makes a the last address that worked.
func (w *addressFinder) keep(a address) { w.last = w.detected(a) }

// tryOther makes find alternate between its usual result and `source`, the address from which the node reaches other members.
func (w *addressFinder) tryOther(current address, source net.IP) {
	w.trial = source
	if source.Equal(w.detected(current)) {
		w.trial = nil
	}
}

// lookupTimeout limits the DNS lookup of one name.
const lookupTimeout = 5 * time.Second

// shortLookupTimeout limits the total time of all DNS lookups in find. It applies only if the node can fall back
// on addresses that an earlier run stored.
const shortLookupTimeout = time.Second

// find returns the host that the node announces to other nodes, and the IP address that it uses for gossip. If DNS
// lookups fail, a node that has run before falls back on the addresses that it stored (w.known and w.last). An
// error may be temporary, so the caller should retry. The error says which host or seed failed.
func (w addressFinder) find(ctx context.Context) (host string, gossip net.IP, err error) {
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

// byStoredAddresses is like find, but uses only the addresses from earlier runs, and no DNS. ok is false if those
// addresses are not sufficient.
func (w addressFinder) byStoredAddresses(ctx context.Context) (host string, gossip net.IP, ok bool) {
	stays := w.last != nil && w.has(w.last)
	switch {
	case w.host != "":
		return w.host, w.last, stays
	case len(w.known) > 0:
		w.seeds = w.known
		host, gossip, err := w.byNames(ctx)
		if err != nil && w.own() != nil {
			// No member is on this machine's networks any more. Announce an address anyway, so that they can contact this node.
			w.seeds = nil
			host, gossip, err = w.byNames(ctx)
		}
		return host, gossip, err == nil
	}
	return w.last.String(), w.last, stays
}

// byNames is like find, but does not fall back on stored addresses. It uses w.host and w.seeds, and resolves them
// with DNS if needed.
func (w addressFinder) byNames(ctx context.Context) (host string, gossip net.IP, err error) {
	if w.host == "" {
		own, err := w.localAddress(ctx)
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
		// on this machine, w.host resolves to a loopback address, which other machines cannot reach, so look for
		// an address that they can reach
		gossip, err = w.localAddress(ctx)
	}
	if err != nil {
		return "", nil, fmt.Errorf("advertised host %s: %w", w.host, err)
	}
	return w.host, gossip, nil
}

// localAddress returns the preferred address if there is one, and otherwise the local address that this machine uses to
// reach the first seed that resolves to a routable, non-loopback address. If there is no such seed, the result is as follows:
//
//   - If a seed could not be resolved or has no route, localAddress returns an error.
//   - If all seeds are "localhost" or literal loopback addresses, the cluster runs on one machine, and
//     localAddress returns a loopback address.
//   - If there are no seeds, or a seed is another name that resolves to a loopback address, such as the machine's
//     own name, localAddress returns the local address of the default route.
func (w addressFinder) localAddress(ctx context.Context) (net.IP, error) {
	if ip := w.preferred(); ip != nil {
		return ip, nil
	}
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
	// these addresses are reserved for documentation, so the route to them is the default route; no packet is sent
	for _, outside := range []string{"192.0.2.1", "2001:db8::1"} {
		if own, err := w.route(net.ParseIP(outside)); err == nil {
			return own, nil
		}
	}
	if ip := w.own(); ip != nil {
		return ip, nil // the machine has a network but no default route
	}
	return net.IPv4(127, 0, 0, 1), nil // the machine has no network
}

// lookup resolves host to one address. It prefers IPv4.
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

// interfaceAddress returns the first global unicast address of the machine's network interfaces, or nil if there
// is none. It prefers IPv4.
func interfaceAddress() (first net.IP) {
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

// hasAddress reports whether ip is an address of this machine.
func hasAddress(ip net.IP) bool {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
	return err == nil && conn.Close() == nil
}

// ipOf returns the IP address of addr, which has the form ip:port. It returns nil if addr is invalid.
func ipOf(addr string) net.IP {
	host, _, _ := net.SplitHostPort(addr) // on error, host is "", for which ParseIP returns nil
	return net.ParseIP(host)
}

// route returns the local address that the kernel would use to reach the given address. It finds out by connecting
// a UDP socket, which sends no packet.
func route(to net.IP) (net.IP, error) {
	conn, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: to, Port: 9})
	if err != nil {
		return nil, err
	}
	return conn.LocalAddr().(*net.UDPAddr).IP, conn.Close()
}
