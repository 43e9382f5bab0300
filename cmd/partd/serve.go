package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/repeats"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/support"
	"github.com/partstore/partstore/node/peer/gossip"
)

func newServe(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run a node. With an empty data directory and no other settings, the node
bootstraps a single-node cluster. It prints the root secret once, and only to a
terminal; "partd config keys" shows it. Use "partd join" to add more nodes.

Settings come from flags, environment variables (PARTSTORE_*) and a YAML file,
in that order of precedence. All three override the values that
"partctl config set" stores for the cluster.

On SIGTERM or SIGINT, the node reports that it is not ready, hands over
leadership, finishes running requests and exits with status 0. A second signal
stops it immediately.`,
		Example: `  partd serve --data-dir data
  partd serve --config /etc/partstore/partstore.yaml`,
		Args: noArgs,
	}
	addSettingFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := awaitComposeSecrets(cmd.Context(), environ); err != nil {
			return ignoreEnd(cmd.Context(), err)
		}
		cfg, err := configure(cmd.Flags(), environ)
		if err != nil {
			return cfg.explainMinIOKey(err, environ)
		}
		return cfg.serve(cmd, environ)
	}
	return cmd
}

// serve runs the node until the command's context ends.
func (c serveConfig) serve(cmd *cobra.Command, environ []string) error {
	if datadir.HasMinIOFiles(c.node.DataDir) {
		return fmt.Errorf(`%s still holds MinIO's files, which only "partd server %[1]s" can serve. Run that until "partctl migrate free" `+
			"has deleted them; see docs/guides/replace-minio.md", filepath.Dir(c.node.DataDir))
	}
	if onlyChecks(environ) {
		return reportCheck(cmd.OutOrStdout(), c.node, environ)
	}
	cfg := c.withLogger(cmd)
	c.warnOfMinIOKeys(cfg.Logger, environ)
	c.warnOfMinIOConsole(cfg.Logger, environ)
	c.warnOfMinIOEncryption(cfg.Logger, environ)
	greeter := newGreeter(cmd.OutOrStdout(), environ)
	greeter.consoleURL, greeter.flags, greeter.user = cfg.ConsoleURL, startFlags(cmd.Flags(), cfg), c.switchedTo
	cfg.Greet = greeter.greet
	warnOfRoot(cfg)
	err := runRestartable(cmd.Context(), cfg, environ, func(ctx context.Context) (*node.Node, error) { return node.Open(ctx, cfg) })
	return explainOwnership(err, cfg)
}

// asPod keeps the pods of a StatefulSet from starting a second cluster. Only the first bootstrap_expect pods may start one,
// and only after they have reached all others.
func asPod(cfg node.Config, podIndex string) node.Config {
	index, err := strconv.Atoi(podIndex)
	if cfg.SeedsAreRunning = err == nil && len(cfg.Seeds) > 0; cfg.SeedsAreRunning && index >= cfg.BootstrapExpect {
		cfg.BootstrapExpect = 0
	}
	return cfg
}

// withLogger returns the node's configuration for this process, and logs suspicious settings.
func (c serveConfig) withLogger(cmd *cobra.Command) node.Config {
	cfg := c.node
	cfg.InContainer = inImage()
	cfg = asPod(cfg, os.Getenv("STATEFULSET_POD_INDEX"))
	cfg.RecentLog = new(support.Log)
	cfg.Logger = newLogger(cmd.ErrOrStderr(), c.logFormat, c.logLevel, cfg.RecentLog.Handler())
	warnings, _ := c.review() // validate has reported the errors
	for _, warning := range warnings {
		cfg.Logger.Warn("check this setting: " + warning)
	}
	return cfg
}

// runNode serves until ctx ends. It calls openNode again whenever the node must be reopened.
func runNode(ctx context.Context, environ []string, openNode func(context.Context) (*node.Node, error)) error {
	limitMemory(node.MemoryLimit(), environ)
	var current atomic.Pointer[node.Node]
	open := func(ctx context.Context) (*node.Node, error) {
		n, err := openNode(ctx)
		if err == nil {
			current.Store(n)
		}
		return n, err
	}
	n, err := open(ctx)
	if err != nil {
		return ignoreEnd(ctx, err)
	}
	go keepHeapFloor(ctx, environ)
	go giveBackMemory(ctx, func() { current.Load().EmptyCaches() })
	return node.Serve(ctx, n, open)
}

// newLogger returns the logger of the whole process. People read logs on terminals,
// and JSON quotes less than those obey.
func newLogger(w io.Writer, format string, level slog.Level, others ...slog.Handler) *slog.Logger {
	w = terminal.NewWriter(w)
	opts := &slog.HandlerOptions{Level: level}
	var out slog.Handler = slog.NewTextHandler(w, opts)
	if format == "json" {
		out = slog.NewJSONHandler(w, opts)
	}
	return slog.New(repeats.NewHandler(slog.NewMultiHandler(append(others, out)...),
		admin.AuditMessage, gossip.MessageUnreachable, gossip.MessageStopped, gossip.MessageBack))
}
