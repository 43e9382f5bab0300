package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/host/installed"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// onlyChecks reports whether a running node has started this process to ask if it could restart.
func onlyChecks(environ []string) bool { return getenv(environ, installed.CheckEnv) != "" }

// reportCheck answers that question for settings that have passed validation. It changes nothing.
func reportCheck(out io.Writer, cfg node.Config, environ []string) error {
	id, err := datadir.Load(cfg.DataDir, cfg.Name)
	if err != nil {
		return err
	}
	if dir, err := writable(cfg.DataDir); err != nil {
		return fmt.Errorf("data_dir: user %s cannot write to %q: %w", userName(), dir, err)
	}
	_, err = checkStartup(cfg) // its other warnings also apply to a node that runs, such as one whose failed drive is gone
	held := strings.Fields(getenv(environ, installed.ListeningEnv))
	if err := errors.Join(err, id.CheckVersion(), checkDrivesKept(cfg, id), checkPorts(cfg.WithDefaults(), held)); err != nil {
		return err
	}
	report := installed.Report{Release: version.String(), Knows: int(metadata.Known), Node: id.Node, PeerSecurity: cfg.PeerSecurity()}
	return json.NewEncoder(out).Encode(report)
}

// checkDrivesKept refuses settings that leave out a drive in use, because its data would be rebuilt elsewhere.
func checkDrivesKept(c node.Config, id datadir.Identity) error {
	searched := datadir.DrivesConfig{DataDir: c.DataDir, Dirs: c.StoreDirs, Identity: id}.Directories()
	for _, drive := range id.Drives {
		if drive.Dead || slices.Contains(searched, drive.Dir) {
			continue
		}
		current, err := chunkstore.StatIdentity(drive.Dir)
		if err != nil { // the node is already without it
			continue
		}
		if !slices.ContainsFunc(searched, func(dir string) bool {
			found, err := chunkstore.StatIdentity(dir)
			return err == nil && os.SameFile(current, found)
		}) {
			return fmt.Errorf("store_dirs no longer lists %q, which is a drive in use; correct the setting, or remove the drive first", drive.Dir)
		}
	}
	return nil
}

// checkPorts finds the ports that another program has, and those that the node could bind only before it gave up root.
// held are the addresses that the running node will release.
func checkPorts(c node.Config, held []string) error {
	addresses := []string{c.ClientListen, c.S3Listen, c.PeerListen, c.GossipListen, c.AdminListen, c.ConsoleListen, c.WebsiteListen}
	for _, address := range addresses {
		addr, err := net.ResolveTCPAddr("tcp", address)
		if err != nil { // "auto" and "off" do not resolve
			continue
		}
		own := slices.ContainsFunc(held, func(other string) bool { return overlaps(addr, other) })
		if own && addr.Port >= firstUnprivilegedPort() {
			continue
		}
		switch err := tryBind(addr, address == c.GossipListen); {
		case errors.Is(err, os.ErrPermission): // the kernel reports that before "address in use"
			return fmt.Errorf("user %s cannot listen on %s; restart this node with its service manager", userName(), address)
		case errors.Is(err, syscall.EADDRINUSE) && !own:
			return fmt.Errorf(`another program listens on %s; choose another port, or stop the program that "ss -ltunp" shows`, address)
		}
	}
	return nil
}

func overlaps(a *net.TCPAddr, address string) bool {
	b, err := net.ResolveTCPAddr("tcp", address)
	return err == nil && a.Port == b.Port && (isWildcard(a.IP) || isWildcard(b.IP) || a.IP.Equal(b.IP))
}

func tryBind(addr *net.TCPAddr, alsoUDP bool) error {
	tcp, err := net.ListenTCP("tcp", addr)
	if err != nil {
		return err
	}
	if err := tcp.Close(); err != nil || !alsoUDP {
		return err
	}
	udp, err := net.ListenPacket("udp", addr.String())
	if err != nil {
		return err
	}
	return udp.Close()
}
