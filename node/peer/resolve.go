package peer

import "github.com/partstore/partstore/internal/layout"

// WithResolve returns a client that finds the addresses of nodes with resolve. It shares
// the connections for calls with c, and needs no Close unless it is used for chunks.
func (c *Client) WithResolve(resolve func(layout.NodeID) (hostport string, ok bool)) *Client {
	cfg := c.cfg
	cfg.Resolve = resolve
	return &Client{cfg: cfg, log: c.log, token: c.token, certs: c.certs, transport: c.transport, calls: c.calls, links: c.links}
}
