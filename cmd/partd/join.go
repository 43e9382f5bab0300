package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// tokenEnv has the token of "partd join", which the process list does not show then.
const tokenEnv = envPrefix + "JOIN_TOKEN"

func newJoin(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "join ADDRESS",
		Short: "Add this machine to a cluster and run the node",
		Long: `Get the cluster's secrets and seeds from the node at ADDRESS (its peer address),
save them in the data directory, and run the node. After that, start the node
with "partd serve" and the same data directory. The other nodes need no changes.

Create the token with "partctl node invite". A new cluster also prints one when
you start it in a terminal.`,
		Example: "  partd join 10.0.0.1 --token TOKEN --data-dir /var/lib/partstore/data",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("%w: expected the address of one node, such as 10.0.0.1; see \"partd join --help\"", errUsage)
			}
			return nil
		},
	}
	addSettingFlags(cmd.Flags())
	token := cmd.Flags().String(tokenFlag, "", "join `token` from \"partctl node invite\" (env: "+tokenEnv+")")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cfg, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		if cfg.node.Provision, err = cfg.provision.load(); err != nil {
			return err
		}
		if !datadir.HasCluster(cfg.node.DataDir) {
			for _, pair := range environ { // the last counts: see hideToken
				if text, ok := strings.CutPrefix(pair, tokenEnv+"="); ok {
					*token = text
				}
			}
			if cfg.node, err = accept(cmd, cfg.node, args[0], *token); err != nil {
				return ignoreEnd(cmd.Context(), err)
			}
		}
		if err := cfg.validate(); err != nil {
			return err
		}
		return cfg.serve(cmd, environ)
	}
	return cmd
}

// tokenFlag is the flag that main keeps out of the process list.
const tokenFlag = "token"

// accept returns c with what the cluster has for a new node.
func accept(cmd *cobra.Command, c node.Config, address, token string) (node.Config, error) {
	if token == "" {
		return c, fmt.Errorf("%w: join needs --%s; create a token with \"partctl node invite\" on a node of the cluster", errUsage, tokenFlag)
	}
	if at := datadir.Unmounted(c.DataDir); at != "" {
		return c, fmt.Errorf("%s is listed in /etc/fstab but is not mounted; mount its drive first", at)
	}
	if c.NoChunksInDataDir { // before the token is used
		if err := datadir.CheckNoOwnStore(c.DataDir, c.StoreDirs); err != nil {
			return c, err
		}
	}
	got, err := node.Accept(cmd.Context(), address, token)
	if err != nil {
		return c, err
	}
	c.Invitation = got
	var errs []error
	for _, s := range []struct{ key, set, want string }{
		{"cluster_secret", c.ClusterSecret, got.ClusterSecret}, {"sealing_keys", c.SealingKeys, got.SealingKeys},
		{"access_key_id", c.AccessKeyID, got.AccessKeyID}, {"secret_access_key", c.SecretAccessKey, got.SecretAccessKey},
	} {
		if s.set != "" && s.set != s.want {
			errs = append(errs, fmt.Errorf("%s differs from the cluster's value; remove the setting", s.key))
		}
	}
	return c, errors.Join(errs...)
}

// hideToken moves the token from the arguments, which everybody on the machine can see for
// as long as the node runs, to the environment.
func hideToken(args, environ []string) (_, _ []string, hidden bool) {
	if len(args) < 2 || args[1] != "join" {
		return args, environ, false
	}
	for i, arg := range args {
		name, token, given := strings.Cut(arg, "=")
		if name != "--"+tokenFlag {
			continue
		}
		rest := args[i+1:]
		if !given && len(rest) > 0 {
			token, rest = rest[0], rest[1:]
		}
		if token == "" {
			break // for the command to complain about
		}
		return slices.Concat(args[:i], rest), append(slices.Clip(environ), tokenEnv+"="+token), true
	}
	return args, environ, false
}
