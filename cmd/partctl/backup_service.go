package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

const (
	startWait   = 2 * time.Minute
	firstChecks = 2 * time.Second // in which a node that is ready finds missing keys
	settleWait  = 15 * time.Second
)

// hasService reports whether this process can control a service that uses the package's settings.
func hasService(ctx context.Context) bool {
	return os.Geteuid() == 0 && strings.Contains(systemd.Show(ctx), "--config "+systemd.SettingsFile)
}

func (r *nodeRestore) startService(ctx context.Context, node admin.BackupNode, cluster layout.ClusterID) (health admin.Health, err error) {
	if err = enableService(ctx); err == nil {
		health, err = r.awaitHealth(ctx, node, cluster)
	}
	if err != nil {
		err = serviceNotReady(err)
	}
	return health, err
}

func enableService(ctx context.Context) error {
	if err := systemd.Run(ctx, "daemon-reload"); err != nil {
		return err
	}
	return systemd.Run(ctx, "enable", "--now", systemd.Unit)
}

func serviceNotReady(err error) error {
	return fmt.Errorf(`the node is restored, but its service is not ready; check "journalctl -u %s": %w`, systemd.Unit, err)
}

// awaitHealth waits until the node is ready, and returns the health that it then settles on.
func (r *nodeRestore) awaitHealth(ctx context.Context, node admin.BackupNode, cluster layout.ClusterID) (health admin.Health, err error) {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	var readySince time.Time
	for range polls(ctx, waitPoll/4) {
		if health, err = r.currentHealth(ctx, node, cluster); err != nil {
			continue
		}
		if readySince.IsZero() {
			readySince = time.Now()
		}
		if ready := time.Since(readySince); health == admin.HealthOK && ready > firstChecks || ready > settleWait {
			break
		}
	}
	return health, err
}

// currentHealth asks at the address that the node had. Its settings may have changed after its last
// start, so the address of the other commands is tried too.
func (r *nodeRestore) currentHealth(ctx context.Context, node admin.BackupNode, cluster layout.ClusterID) (admin.Health, error) {
	ask := func(c *admin.Client, err error) (admin.Health, error) {
		if err == nil {
			err = c.Ready(ctx)
		}
		if err != nil {
			return "", err
		}
		s, err := c.Status(ctx)
		if err == nil && s.Cluster != cluster {
			return "", fmt.Errorf("node %s responded, which is not the restored node", s.Node.Name)
		}
		return s.Health, err
	}
	addr, _ := netip.ParseAddrPort(node.AdminAddr) // clientOf refuses an invalid one
	if addr.Addr().IsUnspecified() {
		addr = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), addr.Port())
	}
	health, err := ask(clientOf(ctx, "http://"+addr.String(), cmp.Or(node.TokenSetting, node.AdminToken), nil, nil))
	if err != nil {
		if health, failed := ask(r.client(ctx)); failed == nil {
			return health, nil
		}
	}
	return health, err
}

// checkAddresses warns of the settings with an IP address that this machine lacks. The node can start
// with such an advertised address, which may be that of a router, but cannot listen on it.
func checkAddresses(node admin.BackupNode) (warnings []string, canStart bool) {
	canStart = true
	for _, key := range slices.Sorted(maps.Keys(node.Addresses)) {
		host, port, _ := net.SplitHostPort(node.Addresses[key]) // advertise has no port
		ip := net.ParseIP(cmp.Or(host, node.Addresses[key]))
		if ip == nil {
			continue
		}
		if probe, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip}); err == nil {
			_ = probe.Close() // it was never used
			continue
		}
		advice := `if the node has moved, run "partd config set advertise ADDRESS"`
		if port != "" {
			advice, canStart = fmt.Sprintf(`the node cannot start until you run "partd config set %s ADDRESS:%s"`, key, port), false
		}
		warnings = append(warnings, fmt.Sprintf("%s has the address %s, which this machine lacks; %s", key, ip, advice))
	}
	return warnings, canStart
}
