package front

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"
)

// Proxies lists the networks of trusted proxies. Only they may state a client's address, in X-Forwarded-For or
// with the PROXY protocol.
type Proxies []netip.Prefix

// ParseProxies parses networks such as 10.0.0.0/8, and single addresses.
func ParseProxies(networks []string) (Proxies, error) {
	var p Proxies
	for _, text := range networks {
		network, err := ParseNetwork(text)
		if err != nil {
			return nil, fmt.Errorf("proxies: invalid entry %q; use an IP address or a network such as 10.0.0.0/8", text)
		}
		p = append(p, network)
	}
	return p, nil
}

// ParseNetwork parses a network in CIDR notation, or a single address.
func ParseNetwork(s string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(s); err == nil {
		return addr.Prefix(addr.BitLen())
	}
	return netip.ParsePrefix(s)
}

func (p Proxies) trusts(a netip.Addr) bool {
	return slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(a) })
}

// Listener wraps ln so that connections from trusted proxies may begin with a PROXY protocol header, which gives
// the client's address.
func (p Proxies) Listener(ln net.Listener) net.Listener {
	if len(p) == 0 {
		return ln
	}
	return &proxyproto.Listener{Listener: ln, ConnPolicy: func(c proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) {
		if p.trusts(hostAddr(c.Upstream.String())) {
			return proxyproto.USE, nil
		}
		return proxyproto.SKIP, nil
	}}
}

// Source returns the client address of a request, given the remote address of its connection and its
// X-Forwarded-For headers.
//
// Each proxy appends the address that it received the request from to X-Forwarded-For. Source starts with the
// connection's remote address, walks that list backwards, and returns the first address that is not a trusted
// proxy. Entries that a client has forged come earlier in the list than the client's real address, so Source does
// not reach them. If all addresses are trusted, Source returns the leftmost one. If it reaches an entry that is
// not an address, such as "unknown", it returns the zero Addr.
func (p Proxies) Source(remote string, forwarded []string) netip.Addr {
	from, _, _ := p.walk(remote, forwarded)
	return from
}

// IsInternal reports whether the given address is one that is not routed on the Internet.
func IsInternal(a netip.Addr) bool {
	return a.IsPrivate() || a.IsLoopback() || a.IsLinkLocalUnicast() || sharedAddresses.Contains(a)
}

// sharedAddresses is the shared address space of RFC 6598, which Kubernetes networks and VPNs use.
var sharedAddresses = netip.MustParsePrefix("100.64.0.0/10")

// Secure reports whether the client used TLS, either to this node or to a trusted proxy. If a trusted proxy has
// sent an X-Forwarded-Proto header, that header alone decides.
func (p Proxies) Secure(r *http.Request) bool {
	if proto := r.Header.Get("X-Forwarded-Proto"); proto != "" && p.trusts(hostAddr(r.RemoteAddr)) {
		return strings.EqualFold(proto, "https")
	}
	return r.TLS != nil && r.TLS.HandshakeComplete || proxyEndedTLS(r)
}

// proxyEndedTLS reports whether the PROXY header of a request's connection says that the
// client used TLS. Listener reads that header only from trusted proxies.
func proxyEndedTLS(r *http.Request) bool {
	header := proxyHeader(r)
	if header == nil || !header.Command.IsProxy() {
		return false
	}
	fields, err := header.TLVs()
	return err == nil && slices.ContainsFunc(fields, func(f proxyproto.TLV) bool {
		return tlvparse.IsSSL(f) && f.Value[0]&tlvparse.PP2_BITFIELD_CLIENT_SSL != 0
	})
}

// proxyHeader returns the PROXY protocol header of a request's connection, or nil.
func proxyHeader(r *http.Request) *proxyproto.Header {
	if c, ok := r.Context().Value(connKey{}).(*conn); ok {
		if proxied, ok := c.Conn.(*proxyproto.Conn); ok {
			return proxied.ProxyHeader()
		}
	}
	return nil
}

// Scheme returns the URL scheme that the client used: "https" or "http".
func (p Proxies) Scheme(r *http.Request) string {
	if p.Secure(r) {
		return "https"
	}
	return "http"
}

// hostAddr parses an IP address with or without a port. It returns the zero Addr if s is invalid.
func hostAddr(s string) netip.Addr {
	if at, err := netip.ParseAddrPort(s); err == nil {
		return at.Addr().Unmap().WithZone("")
	}
	a, err := netip.ParseAddr(strings.Trim(s, "[]"))
	if err != nil {
		return netip.Addr{}
	}
	return a.Unmap().WithZone("")
}

// rawConn returns c without its PROXY protocol wrapper, if it has one.
func rawConn(c net.Conn) net.Conn {
	if p, ok := c.(*proxyproto.Conn); ok {
		return p.Raw()
	}
	return c
}
