package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

func newServer(environ []string) *cobra.Command {
	return &cobra.Command{
		Use:     "server DIR",
		Aliases: []string{"minio"},
		Short:   "Run a single node with MinIO's command line and variables",
		Long: `Run a single node as "minio server DIR" would. It accepts --address,
--console-address, --certs-dir, --quiet, --json and MINIO_* variables.

MinIO's defaults apply: short secrets, any CORS origin, ignored ACL headers, and
the root key minioadmin unless you set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD.
That default key works only from loopback, and not through a proxy.
Empty folders in DIR become buckets.

If DIR is the volume of a stopped single-drive MinIO, the node serves its objects
and users, and copies them to DIR/.partstore. MinIO's files stay unchanged until
you run "partctl migrate free". See docs/guides/replace-minio.md.`,
		Example: `  partd server data --console-address :9001
  partd minio server data`,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, words []string) error {
			args, err := miniocompat.ParseArguments(append([]string{cmd.CalledAs()}, words...))
			switch {
			case err != nil:
				return fmt.Errorf("%w: %w; see docs/guides/replace-minio.md", errUsage, err)
			case args.Help:
				return cmd.Help()
			case args.Version:
				_, err := fmt.Fprintln(cmd.OutOrStdout(), "minio version Partstore", version.String())
				return err
			}
			return serveAsMinIO(cmd, args, environ)
		},
	}
}

// nativeSettings resolves all settings without flags, and also returns those that the user gave.
func nativeSettings(environ []string) ([]value, miniocompat.Settings, error) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	addSettingFlags(flags)
	values, err := resolve(flags, environ)
	given := miniocompat.Settings{}
	for _, v := range values {
		if v.origin != "default" {
			given[v.key] = v.text
		}
	}
	return values, given, err
}

func serveAsMinIO(cmd *cobra.Command, args miniocompat.Arguments, environ []string) error {
	values, native, err := nativeSettings(environ)
	if err != nil {
		return err
	}
	server, err := miniocompat.NewServer(args, environ, native, miniocompat.ThisContainer().SecretsDir())
	if err != nil {
		return err
	}
	if err := checkDataDirIsLocal(server.Settings["data_dir"]); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	applyMinIOSettings(values, server)
	c, err := build(values)
	if err == nil {
		c.node.MinIOKMSSecretKey = cmp.Or(c.node.MinIOKMSSecretKey, server.KMSKey) // also without a volume: its name is the default KMS key
		c.node.ImplicitRootKey = server.ImplicitKey
		err = useVolume(&c.node, server, environ)
	}
	if err == nil && onlyChecks(environ) {
		if native["admin_listen"] == "" { // see openBesideOthers
			c.node.AdminListen = miniocompat.FreePort
		}
		return reportCheck(cmd.OutOrStdout(), c.node, environ)
	}
	if err == nil {
		err = server.Prepare()
	}
	if err != nil {
		return err
	}
	cfg := c.withLogger(cmd)
	cfg.MinIOLiveDelay = miniocompat.LiveDelay
	cfg.KeepSavedSealingKeys = true
	cfg.Greet = func(node.Greeting) error { return nil } // or a later "partd serve" would announce a new cluster
	cfg.Webhooks, cfg.RemovedWebhooks, cfg.WebhookCreated = server.Webhooks, server.RemovedWebhooks, server.WebhookCreated
	for _, warning := range server.Warnings {
		cfg.Logger.Warn(warning)
	}
	user, err := planSwitch(server.Account, &cfg)
	if err != nil {
		return err
	}
	var watcher sync.WaitGroup
	stop := func() {}
	defer func() { stop(); watcher.Wait() }()
	return runRestartable(cmd.Context(), cfg, environ, func(ctx context.Context) (*node.Node, error) {
		stop()
		watcher.Wait()
		n, err := openBesideOthers(ctx, cfg, native["admin_listen"] == "")
		if err != nil {
			return nil, err
		}
		if err := user.takeOver(cfg); err != nil { // now that the directory is locked and the ports are bound
			return nil, errors.Join(err, n.Close())
		}
		watching, cancel := context.WithCancel(ctx)
		stop = cancel
		watcher.Go(func() {
			for n.Ready(watching) != nil {
				if tick.Sleep(watching, 50*time.Millisecond) != nil {
					return
				}
			}
			if err := server.Started(); err != nil {
				cfg.Logger.Warn("cannot record the start in the data directory", "err", err)
			}
			if !args.Quiet && !args.JSON {
				printEndpoints(cmd.OutOrStdout(), cfg, n.Addrs(), server.Alone)
			}
		})
		return n, nil
	})
}

// applyMinIOSettings changes values to what MinIO's arguments, variables and defaults make of them.
func applyMinIOSettings(values []value, server *miniocompat.Server) {
	for i, v := range values {
		text, variable := cmp.Or(server.Settings[v.key], v.text), server.Sources[v.key]
		switch {
		case v.cluster && variable != "": // it overrides the cluster's value, even if it equals the default
			values[i].text, values[i].origin = text, variable
		case text == v.text:
		case v.cluster:
			values[i].text, values[i].origin = text, clustersettings.SourceDefault
		default:
			values[i].text, values[i].origin, values[i].file = text, "MinIO mode", ""
		}
	}
}

// useVolume configures the node for a MinIO volume, and checks that it can start there. It writes nothing.
func useVolume(cfg *node.Config, server *miniocompat.Server, environ []string) error {
	if server.Volume == "" {
		return nil
	}
	cfg.MinIOVolume = server.Volume
	cfg.MinIORootUser, cfg.MinIORootPassword = cmp.Or(cfg.MinIORootUser, cfg.AccessKeyID), cmp.Or(cfg.MinIORootPassword, cfg.SecretAccessKey)
	warnings, err := cfg.CheckMinIOVolume(environ)
	server.Warnings = append(server.Warnings, warnings...)
	return err
}

// openBesideOthers opens a node and records its admin address. With anyAdminPort, it takes a free
// port if the default one is in use.
func openBesideOthers(ctx context.Context, cfg node.Config, anyAdminPort bool) (*node.Node, error) {
	n, err := node.Open(ctx, cfg)
	moved := anyAdminPort && errors.Is(err, syscall.EADDRINUSE)
	if moved {
		cfg.AdminListen = miniocompat.FreePort
		n, err = node.Open(ctx, cfg)
	}
	if err != nil {
		return nil, err
	}
	url, err := localURL(n.Addrs().Admin)
	if err == nil {
		err = miniocompat.ThisContainer().RecordAdmin(url)
	}
	switch {
	case moved && err != nil: // health checks would report on the other server
		return nil, errors.Join(fmt.Errorf("%s is in use, and another admin address cannot be recorded; set PARTSTORE_ADMIN_LISTEN: %w", miniocompat.DefaultAdmin, err), n.Close())
	case moved:
		cfg.Logger.Warn("the default admin port is in use; manage this node with: partctl --admin " + url)
	case err != nil:
		cfg.Logger.Warn("cannot record the admin address; manage this node with: partctl --admin "+url, "err", err)
	}
	return n, nil
}

// printEndpoints uses the labels that scripts wait for in MinIO's output.
func printEndpoints(out io.Writer, cfg node.Config, addrs node.Addrs, alone bool) {
	fmt.Fprintln(out, "Partstore", version.String(), "is ready.")
	if alone && len(datadir.DriveDirs(cfg.DataDir, cfg.StoreDirs)) == 0 {
		fmt.Fprintln(out, "It has one drive, so a drive failure will lose data.")
	}
	for _, e := range []struct{ label, listen, public string }{{"API:", addrs.S3, cfg.S3URL}, {"WebUI:", addrs.Console, cfg.ConsoleURL}} {
		url, err := localURL(e.listen)
		if err != nil { // the listener is off
			continue
		}
		if cfg.ClientTLSCert != "" {
			url = "https" + url[len("http"):]
		}
		fmt.Fprintln(out, e.label, cmp.Or(e.public, url))
	}
}
