package peer

import (
	"context"
	"net"
	"time"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// numericTimeout limits the dial of a known IP address, before the host name is tried instead. It is long enough
// for one retransmission of a lost SYN.
const numericTimeout = 1500 * time.Millisecond

// numericFirst wraps dial so that it first tries a known IP address for a host name, which works even while DNS is
// down. numeric returns that address, or "" if none is known. If dialing the IP address fails, the wrapper dials
// the host name. The address was learned from gossip, and may be wrong: the node may have moved, or may use
// different network interfaces for peer connections and for gossip.
func numericFirst(dial dialFunc, numeric func(string) string) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if known := numeric(addr); known != "" {
			first, cancel := context.WithTimeout(ctx, numericTimeout)
			defer cancel()
			if conn, err := dial(first, network, known); err == nil {
				return conn, nil
			}
		}
		return dial(ctx, network, addr)
	}
}
