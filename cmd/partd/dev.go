package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/embedded"
)

// devReadyTimeout bounds the wait for a fresh cluster to take its first request,
// which a machine with much else to do may need minutes for.
const devReadyTimeout = 5 * time.Minute

// devDomains are names that RFC 2606 keeps for examples and tests.
var devDomains = []string{"example.com", "test"}

func newDev() *cobra.Command {
	var opts devOptions
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a complete test cluster in one process",
		Long: `Run a complete cluster in one process on loopback addresses, with real disk I/O,
Raft and networking. The command prints the endpoints, an access key and sample
requests. Type "help" for the commands that stop and start nodes.

Without --data, everything is deleted on exit. With --data, the cluster keeps its
data and access key between runs, and its ports if they are free. Names below
example.com and test can be bound to buckets. Proxies on loopback are trusted.`,
		Example: `  partd dev
  partd dev --nodes 3 --scheme 2+1 --data dev-cluster`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			opts.nodesGiven, opts.schemeGiven = cmd.Flags().Changed("nodes"), cmd.Flags().Changed("scheme")
			return runDev(cmd.Context(), opts, stdio{cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()})
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&opts.nodes, "nodes", 6, "number of `nodes`")
	flags.StringVar(&opts.scheme, "scheme", "4+2", "erasure coding scheme, as `DATA+PARITY`")
	flags.StringVar(&opts.data, "data", "", "keep the cluster in this `directory` (default: a temporary one)")
	flags.StringVarP(&opts.output, "output", "o", "text", "output `format`: text, or json for one event per line")
	flags.TextVar(&opts.logLevel, "log-level", slog.LevelWarn, "minimum `level` to log on standard error: debug, info, warn or error")
	return cmd
}

type devOptions struct {
	nodes       int
	scheme      string
	data        string
	output      string
	logLevel    slog.Level
	nodesGiven  bool
	schemeGiven bool
}

// runDev starts the cluster, tells the user, and obeys commands until ctx ends.
func runDev(ctx context.Context, opts devOptions, std stdio) (err error) {
	printer, err := newDevPrinter(opts.output, std.out)
	if err != nil {
		return err
	}
	dir, release, err := devDirectory(opts.data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	state, err := openDevState(dir, opts)
	if err != nil {
		return err
	}
	cluster, err := embedded.Start(ctx, embedded.Config{
		Nodes:           state.Nodes,
		Scheme:          state.Scheme,
		Dir:             dir,
		AccessKeyID:     state.AccessKeyID,
		SecretAccessKey: state.SecretAccessKey,
		ClusterSecret:   state.ClusterSecret,
		SealingKeys:     state.SealingKeys,
		Configure: func(_ int, cfg *node.Config) {
			cfg.CustomDomains, cfg.TrustedProxies = devDomains, []string{"127.0.0.0/8"}
			cfg.SettingSources = map[string]string{"custom_domains": clustersettings.SourceDefault}
			cfg.Temporary = opts.data == ""
		},
		Logger: newLogger(std.err, "text", opts.logLevel),
	})
	if err != nil {
		return ignoreEnd(ctx, err)
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()

	if err := waitReady(ctx, cluster); err != nil {
		return ignoreEnd(ctx, err)
	}
	console := newDevConsole(cluster, state, printer)
	printer.ready(console.report(), dir, opts.data != "")
	console.obey(ctx, lines(std.in))
	return nil
}

func waitReady(ctx context.Context, cluster *embedded.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, devReadyTimeout)
	defer cancel()
	return cluster.WaitReady(ctx)
}

// ignoreEnd drops an error that only says that the user ended the command.
func ignoreEnd(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// devDirectory returns the directory to work in and what to do with it in the
// end: nothing to one the user named, removal to one of our own.
func devDirectory(data string) (dir string, release func() error, err error) {
	if data != "" {
		return data, func() error { return nil }, os.MkdirAll(data, 0o700)
	}
	dir, err = os.MkdirTemp("", "partd-dev-")
	return dir, func() error { return os.RemoveAll(dir) }, err
}

// lines sends each line of r until r ends. Nothing can interrupt a read of
// standard input, so the goroutine may live as long as the process.
func lines(r io.Reader) <-chan string {
	c := make(chan string)
	go func() {
		defer close(c)
		for s := bufio.NewScanner(r); s.Scan(); {
			c <- s.Text()
		}
	}()
	return c
}

func parseDevScheme(s string) (layout.Scheme, error) {
	scheme, err := layout.ParseScheme(s)
	if err != nil {
		return scheme, fmt.Errorf("%w: %w", errUsage, err)
	}
	return scheme, nil
}
