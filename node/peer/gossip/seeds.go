package gossip

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
)

// A seed is a configured host:port through which a node joins the gossip. A node contacts its seeds periodically.
// The host name of a seed may resolve to every node of the cluster, so the node tries at most joinsPerSeed of
// those addresses each time.
const joinsPerSeed = 3

// resolveSeed resolves seed, and returns up to joinsPerSeed of its addresses, chosen at random. It leaves out the
// addresses in the set `known`. Using only the first address would not work, because the resolver may always list
// this node's own address first.
func resolveSeed(ctx context.Context, r resolver, seed string, known map[string]bool) (missing []string, err error) {
	host, port, err := net.SplitHostPort(seed)
	if err != nil {
		return nil, err
	}
	ips, err := r.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	// A node that has an IPv4 address advertises that address for gossip, rather than an IPv6 address. So if the
	// name resolves to any IPv4 address, skip its IPv6 addresses.
	hasIPv4 := slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() })
	for _, i := range rand.Perm(len(ips)) {
		ip := ips[i].Unmap()
		if addr := net.JoinHostPort(ip.String(), port); ip.Is4() == hasIPv4 && !known[addr] && len(missing) < joinsPerSeed {
			missing = append(missing, addr)
		}
	}
	return missing, nil
}

// resolver has the one method of *net.Resolver that resolveSeed needs. Tests replace the resolver.
type resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}
