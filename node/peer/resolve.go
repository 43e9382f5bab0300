package peer

import "github.com/partstore/partstore/internal/layout"

// WithResolve returns a client that uses resolve instead of ClientConfig.Resolve. It shares c's connections for
// calls, but has its own pool of chunk connections. It therefore only needs to be closed if it is used to transfer
// chunks.
func (c *Client) WithResolve(resolve func(layout.NodeID) (hostport string, ok bool)) *Client {
	cfg := c.cfg
	cfg.Resolve = resolve
	return &Client{cfg: cfg, log: c.log, token: c.token, certs: c.certs, transport: c.transport, calls: c.calls, links: c.links}
}
