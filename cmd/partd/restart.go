package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/partstore/partstore/internal/installed"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// runRestartable is runNode for a node that "partctl cluster restart" can replace with the installed program.
func runRestartable(ctx context.Context, cfg node.Config, environ []string, openNode func(context.Context) (*node.Node, error)) error {
	program := installed.Find(os.Args, environ, append([]string{cfg.SettingsFile}, cfg.SettingFiles...))
	running, restart := context.WithCancel(ctx)
	defer restart()
	err := runNode(running, environ, func(ctx context.Context) (*node.Node, error) {
		n, err := openNode(ctx)
		if err == nil {
			n.AllowRestart(program, restart)
		}
		return n, err
	})
	if running.Err() == nil || ctx.Err() != nil { // a signal to stop overrides a restart
		return err
	}
	signal.Reset(syscall.SIGTERM, syscall.SIGINT) // one that was caught from now on would be lost
	if err != nil {
		cfg.Logger.Warn("the node did not shut down cleanly before its restart", "err", err)
	}
	return program.Exec()
}

// onlyChecks reports whether a running node has started this process to ask if it could restart.
func onlyChecks(environ []string) bool { return getenv(environ, installed.CheckEnv) != "" }

// reportCheck answers that question for settings that have passed validation. It changes nothing.
func reportCheck(out io.Writer, cfg node.Config) error {
	id, err := datadir.Load(cfg.DataDir, cfg.Name)
	if err != nil {
		return err
	}
	_, err = checkStartup(cfg)
	if err := errors.Join(err, id.CheckVersion(), checkPrivilegedPorts(cfg.WithDefaults())); err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(installed.Report{Release: version.String(), Knows: int(metadata.Known), Node: id.Node})
}

// checkPrivilegedPorts finds the ports that the node could bind only before it gave up root.
func checkPrivilegedPorts(c node.Config) error {
	const firstUnprivileged = 1024
	addresses := []string{c.ClientListen, c.S3Listen, c.PeerListen, c.GossipListen, c.AdminListen, c.ConsoleListen, c.WebsiteListen}
	for _, address := range addresses {
		addr, err := net.ResolveTCPAddr("tcp", address)
		if err != nil || addr.Port >= firstUnprivileged { // "auto" and "off" do not resolve
			continue
		}
		if probe, err := net.ListenTCP("tcp", addr); err == nil {
			_ = probe.Close()
		} else if errors.Is(err, os.ErrPermission) { // the kernel reports that before "address in use"
			return fmt.Errorf("user %s cannot listen on %s; restart this node with its service manager", userName(), address)
		}
	}
	return nil
}
