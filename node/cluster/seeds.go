package cluster

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
)

// joinsPerSeed is how many addresses of one seed a round tries: its name may lead to all nodes.
const joinsPerSeed = 3

// resolveSeed returns the addresses of a seed that are not known yet, or some of them at random.
// One address would not do: the resolver may put the same one first each time, the node's own.
func resolveSeed(ctx context.Context, r resolver, seed string, known map[string]bool) (missing []string, err error) {
	host, port, err := net.SplitHostPort(seed)
	if err != nil {
		return nil, err
	}
	ips, err := r.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	hasIPv4 := slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() }) // then nodes announce those
	for _, i := range rand.Perm(len(ips)) {
		ip := ips[i].Unmap()
		if addr := net.JoinHostPort(ip.String(), port); ip.Is4() == hasIPv4 && !known[addr] && len(missing) < joinsPerSeed {
			missing = append(missing, addr)
		}
	}
	return missing, nil
}

// resolver is a *net.Resolver.
type resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}
