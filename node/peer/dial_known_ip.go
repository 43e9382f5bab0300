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

// numericFirst wraps dial so that it first tries the IP address that numeric returns for a host name (see
// ClientConfig.Numeric). If that fails, it dials the name itself, because the node may have moved, or may use
// different interfaces for peer connections and for gossip.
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
