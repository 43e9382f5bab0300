package doctor

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/node/admin"
)

// Names checks that each host resolves to an address. A host may include a port.
func Names(ctx context.Context, lookup func(context.Context, string) ([]string, error), hosts []string) admin.Check {
	failed := failures(hosts, func(host string) error {
		if alone, _, err := net.SplitHostPort(host); err == nil {
			host = alone
		}
		_, err := lookup(ctx, host)
		return err
	})
	if failed != "" {
		return newCheck("names", false, failed, "correct seeds and advertise, or add the names to DNS or /etc/hosts")
	}
	return newCheck("names", true, "all names in seeds and advertise resolve", "")
}

// Reach checks that the addresses of other nodes accept connections.
func Reach(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), addrs []string) admin.Check {
	failed := failures(addrs, func(addr string) error {
		conn, err := dial(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if failed != "" {
		return newCheck("ports", false, failed, "open peer_listen (TCP) and gossip_listen (TCP and UDP) between all nodes, and check the advertise setting of the unreachable node")
	}
	return newCheck("ports", true, fmt.Sprintf("all %d checked ports of other nodes are reachable", len(addrs)), "")
}

// Free checks that a node that is not running could listen on the addresses.
func Free(addrs []string) admin.Check {
	failed := failures(addrs, func(addr string) error {
		ln, err := net.Listen("tcp", addr)
		if err != nil {
			return err
		}
		return ln.Close()
	})
	if failed != "" {
		return newCheck("ports", false, failed, "choose other listen addresses, or stop the process that uses them; if partd is already running, use partctl doctor instead")
	}
	return newCheck("ports", true, strings.Join(addrs, " ")+" are free", "")
}

// failures tries all at the same time, and says which failed and why; "" if none did.
func failures(all []string, try func(string) error) string {
	failed := fanout.Map(all, func(one string) string {
		if err := try(one); err != nil {
			return fmt.Sprintf("%s: %v", one, err)
		}
		return ""
	})
	return strings.Join(slices.DeleteFunc(failed, func(s string) bool { return s == "" }), "; ")
}
