package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// minElectionTimeout is the shortest timeout that the Raft library accepts.
const minElectionTimeout = 5 * time.Millisecond

// checkStartup reports what passes validation but would stop the node while it starts. It
// changes nothing and takes none of the node's ports, because the node may be running.
func checkStartup(c node.Config) (warnings []string, err error) {
	c = c.WithDefaults()
	warnings, err = checkVault(c.Vault)
	errs := []error{checkListeners(c), err}
	for _, s := range []struct {
		key, text string
		limit     int
	}{{"name", c.Name, gossip.MaxNameLength}, {"zone", c.Zone, gossip.MaxZoneLength}, {"advertise", c.Advertise, gossip.MaxHostLength}} {
		if len(s.text) > s.limit {
			errs = append(errs, fmt.Errorf("%s has %d bytes; the limit is %d", s.key, len(s.text), s.limit))
		}
	}
	if c.ElectionTimeout < minElectionTimeout {
		errs = append(errs, fmt.Errorf("election_timeout %s is shorter than %s", c.ElectionTimeout, minElectionTimeout))
	}
	if c.DataDir == "" {
		return warnings, errors.Join(errs...)
	}
	if _, err := datadir.Load(c.DataDir, ""); err != nil && !errors.Is(err, syscall.ENOTDIR) { // no setting would fix it
		warnings = append(warnings, fmt.Sprintf("the node will not start until its data directory is repaired: %v", err))
	} else if _, err := datadir.Load(c.DataDir, c.Name); err != nil {
		errs = append(errs, fmt.Errorf("data_dir: %w", err))
	} else if dir, err := writable(c.DataDir); errors.Is(err, os.ErrPermission) { // the node may run under another account
		warnings = append(warnings, fmt.Sprintf("data_dir: this account cannot write to %s; the account that runs partd must be able to", dir))
	} else if err != nil {
		errs = append(errs, fmt.Errorf("data_dir: %s: %w", dir, err))
	}
	for _, dir := range c.StoreDirs {
		if info, err := os.Stat(dir); err != nil || !info.IsDir() {
			warnings = append(warnings, fmt.Sprintf("store_dirs: %q is not an existing directory, so the node would run without that drive", dir))
		}
	}
	return warnings, errors.Join(errs...)
}

// writable checks dir, or the nearest directory above it that exists, and returns which.
func writable(dir string) (string, error) {
	for !exists(dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	const writeAndSearch = 2 | 1
	return dir, syscall.Access(dir, writeAndSearch)
}

// checkListeners reports addresses that are malformed, belong to another machine, or are used twice.
func checkListeners(c node.Config) error {
	var errs []error
	taken := map[int]map[string]net.IP{} // by port and setting
	for _, l := range []struct{ key, address string }{
		{"qingstor_listen", c.ClientListen}, {"s3_listen", c.S3Listen}, {"peer_listen", c.PeerListen},
		{"gossip_listen", c.GossipListen}, {"admin_listen", c.AdminListen}, {"console_listen", c.ConsoleListen},
		{"website_listen", c.WebsiteListen},
	} {
		if (l.key == "s3_listen" || l.key == "console_listen") && (l.address == "auto" || l.address == "off") || l.key == "website_listen" && l.address == "off" {
			continue
		}
		addr, err := net.ResolveTCPAddr("tcp", l.address)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w; write host:port or :port", l.key, err))
			continue
		}
		probe, err := net.ListenTCP("tcp", &net.TCPAddr{IP: addr.IP, Zone: addr.Zone})
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: this machine cannot listen on %s: %w", l.key, l.address, errors.Unwrap(err)))
			continue
		}
		errs = append(errs, probe.Close())
		if addr.Port == 0 {
			continue
		}
		for other, ip := range taken[addr.Port] {
			if isWildcard(ip) || isWildcard(addr.IP) || ip.Equal(addr.IP) {
				errs = append(errs, fmt.Errorf("%s and %s both use port %d", other, l.key, addr.Port))
			}
		}
		if taken[addr.Port] == nil {
			taken[addr.Port] = map[string]net.IP{}
		}
		taken[addr.Port][l.key] = addr.IP
	}
	return errors.Join(errs...)
}

func isWildcard(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }
