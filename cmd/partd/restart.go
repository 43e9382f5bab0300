package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/partstore/partstore/internal/host/installed"
	"github.com/partstore/partstore/node"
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
