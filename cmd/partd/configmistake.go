package main

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/datadir"
)

// mistake returns why a new value is surely not meant, given the settings after the change. Only "config set" refuses such a
// value, because nodes have always started with it.
func (e edit) mistake(after node.Config) error {
	if len(e.values) == 0 {
		return nil
	}
	switch e.name {
	case "advertise":
		if !isHost(e.values[0]) {
			return fmt.Errorf("advertise: other nodes cannot connect to %.100q; write this node's host name or IP address without a scheme "+
				"or port, such as node1 or 10.0.0.1", e.values[0])
		}
	case "seeds":
		return checkSeeds(e.values)
	case "cors_origins":
		return clustersettings.CheckNewCORSOrigins(e.values)
	case "store_dirs":
		after.StoreDirs = e.values
		return checkDrivesAreAdditional(after)
	case "data_dir":
		after.DataDir = e.values[0]
		return checkDrivesAreAdditional(after)
	}
	return nil
}

// hostName allows underscores, which names of containers have. A last label of only digits is that of a mistyped IP address.
var hostName = regexp.MustCompile(`^([\w-]+\.)*[\w-]*[A-Za-z_-][\w-]*\.?$`)

// isHost reports whether text can name one machine.
func isHost(text string) bool {
	if addr, err := netip.ParseAddr(text); err == nil {
		return !addr.Unmap().IsUnspecified()
	}
	return hostName.MatchString(text)
}

func checkSeeds(seeds []string) error {
	_, usualPort, _ := net.SplitHostPort(defaults.node.GossipListen)
	for _, seed := range seeds {
		if isHost(seed) {
			return fmt.Errorf("seeds: %.100q has no port; add that of the node's gossip_listen, which by default gives %s",
				seed, net.JoinHostPort(seed, usualPort))
		}
		host, digits, _ := net.SplitHostPort(seed) // both are empty if it fails
		if port, err := strconv.ParseUint(digits, 10, 16); err != nil || port == 0 || !isHost(host) {
			return fmt.Errorf("seeds: %.100q cannot be joined; write host:port, such as node1:%s, with commas between seeds", seed, usualPort)
		}
	}
	return nil
}

func checkDrivesAreAdditional(c node.Config) error {
	if c.DataDir == "" {
		return nil
	}
	own := filepath.Join(c.DataDir, datadir.StoreDir)
	for _, dir := range c.StoreDirs {
		leadsTo := func(other string) bool { return datadir.SameDir(dir, other) || vfs.SameFile(dir, other) }
		// A link from the data directory to a drive is harmless if the node does not follow it.
		if leadsTo(c.DataDir) || datadir.SameDir(dir, own) || leadsTo(own) && !c.NoChunksInDataDir {
			return fmt.Errorf("store_dirs: %s is data_dir or the drive in it; list only additional drives, such as /mnt/drive2",
				terminal.Word(dir))
		}
	}
	return nil
}
