package peer

import (
	"context"
	"net"
	"time"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// numericTimeout is how long the known address of a name has to answer before the name is
// resolved. It leaves time to send a lost SYN again.
const numericTimeout = 1500 * time.Millisecond

// numericFirst dials the known address of a name, and the name itself if that fails: the
// node may have moved, or listen for peers on another interface than it gossips from.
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
