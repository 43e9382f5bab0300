package peer

import "github.com/partstore/partstore/internal/layout"

// WithResolve returns a client that uses resolve instead of ClientConfig.Resolve to find the address of a node.
// The new client shares c's connections for service calls and c's link monitor, but has its own pool of
// connections for chunk transfers. If the new client is used only for service calls, it holds no resources of its
// own and need not be closed. Closing the new client also closes the connections and the monitor that it shares
// with c.
func (c *Client) WithResolve(resolve func(layout.NodeID) (hostport string, ok bool)) *Client {
	cfg := c.cfg
	cfg.Resolve = resolve
	return &Client{cfg: cfg, log: c.log, token: c.token, certs: c.certs, transport: c.transport, calls: c.calls, links: c.links,
		dialed: c.dialed}
}
