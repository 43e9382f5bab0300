package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

// healthcheckTimeout bounds a health check; container engines run them often.
const healthcheckTimeout = 2 * time.Second

func newHealthcheck(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "healthcheck",
		Short: "Check whether the node on this machine is ready",
		Long: `Request /readyz from the admin_listen address, using the same settings as
"partd serve". The exit status is 0 if the node is ready. Otherwise the command
prints the reason and exits with status 1, within 2 seconds.`,
		Example: "  partd healthcheck --config /etc/partstore/partstore.yaml",
		Args:    noArgs,
	}
	addSettingFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		values, err := resolve(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		for _, v := range values {
			if v.key == "admin_listen" {
				return checkHealth(cmd, v.text)
			}
		}
		panic("settings have no admin_listen")
	}
	return cmd
}

func checkHealth(cmd *cobra.Command, listen string) error {
	if err := checkReady(cmd.Context(), listen); err != nil {
		return err
	}
	fmt.Fprintln(cmd.OutOrStdout(), "ready")
	return nil
}

// checkReady asks the node on this machine that has listen as its admin_listen.
func checkReady(ctx context.Context, listen string) error {
	client, err := localClient(listen)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, healthcheckTimeout)
	defer cancel()
	return client.Ready(ctx)
}

func localClient(listen string) (*admin.Client, error) {
	base, err := localURL(listen)
	if err != nil {
		return nil, fmt.Errorf("admin_listen: %w", err)
	}
	return admin.NewClient(base, "")
}

// localURL is the URL at which this machine reaches a listener of its own.
func localURL(listen string) (string, error) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return "", err
	}
	if ip := net.ParseIP(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return "http://" + net.JoinHostPort(host, port), nil
}
