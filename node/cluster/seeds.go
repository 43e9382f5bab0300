package cluster

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
)

// joinsPerSeed is the maximum number of addresses of one seed that a round of joins tries. A seed is a configured
// host:port through which a node joins the gossip, and its name may resolve to every node of the cluster.
const joinsPerSeed = 3

// resolveSeed resolves seed, and returns up to joinsPerSeed of its addresses that are not in known, chosen at
// random. Using only the first address would not work, because the resolver may always list this node's own
// address first.
func resolveSeed(ctx context.Context, r resolver, seed string, known map[string]bool) (missing []string, err error) {
	host, port, err := net.SplitHostPort(seed)
	if err != nil {
		return nil, err
	}
	ips, err := r.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	// Nodes announce IPv4 addresses if they have any, so skip the IPv6 addresses of a name that has both.
	hasIPv4 := slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() })
	for _, i := range rand.Perm(len(ips)) {
		ip := ips[i].Unmap()
		if addr := net.JoinHostPort(ip.String(), port); ip.Is4() == hasIPv4 && !known[addr] && len(missing) < joinsPerSeed {
			missing = append(missing, addr)
		}
	}
	return missing, nil
}

// resolver is the method of *net.Resolver that resolveSeed needs. Tests replace it.
type resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}
