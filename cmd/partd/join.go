package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// tokenEnv has the token of "partd join", which the process list does not show then.
const tokenEnv = envPrefix + "JOIN_TOKEN"

func newJoin(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "join ADDRESS",
		Short: "Add this machine to a cluster",
		Long: `Get the cluster's secrets and seeds from the node at ADDRESS (its peer address),
and save them in the data directory. The other nodes need no changes. Create the
token with "partctl node invite". A node that has lost its data directory rejoins
with the drives in store_dirs, and keeps their data.

As root on a machine with the systemd unit, the command enables and starts the
service, and waits until the node has joined. It gives the service the node's
drives if they are empty, mounted file systems. Change the node's settings first,
with "partd config set". It is safe to repeat the command.

Otherwise, or with a data directory or settings file that is not the service's,
the node runs in the foreground; root runs it as the owner of the data directory.
Start it with "partd serve" and the same settings from then on.`,
		Example: `  partd join 10.0.0.1 --token TOKEN
  partd join 10.0.0.1 --token TOKEN --data-dir data`,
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
		*token = joinToken(environ, *token)
		if s := serviceToJoin(cmd, environ); s != nil && !onlyChecks(environ) {
			return s.join(cmd, environ, args[0], *token)
		}
		return joinInForeground(cmd, environ, args[0], *token)
	}
	return cmd
}

// joinToken returns the token in the environment, or else that of the flag.
func joinToken(environ []string, token string) string {
	for _, pair := range environ { // the last counts: see hideToken
		if text, ok := strings.CutPrefix(pair, tokenEnv+"="); ok {
			token = text
		}
	}
	return token
}

func joinInForeground(cmd *cobra.Command, environ []string, address, token string) error {
	if _, err := defaultToFile(cmd.Flags(), environ, systemd.SettingsFile); err != nil {
		return err
	}
	cfg, err := readSettings(cmd.Flags(), environ)
	if err != nil {
		return err
	}
	if cfg.node.DataDir == "" {
		return errors.New("data directory is required: add --data-dir DIR")
	}
	wasRoot := os.Geteuid() == 0
	if err := errors.Join(cfg.loadProvision(), becomeOwner(cfg.node.DataDir)); err != nil {
		return err
	}
	if wasRoot && os.Geteuid() != 0 {
		cfg.switchedTo = userName()
	}
	if !datadir.HasCluster(cfg.node.DataDir) {
		if onlyChecks(environ) {
			return fmt.Errorf("data_dir: %s holds no node", cfg.node.DataDir)
		}
		if cfg.node, err = accept(cmd, cfg.node, address, token); err != nil {
			return ignoreEnd(cmd.Context(), err)
		}
	} else if standsAlone(cfg.node) { // any other node just starts, because a container repeats its join command
		switch member, err := isMember(cmd.Context(), cfg.node, address, token); {
		case err != nil:
			return fmt.Errorf("%w\n%s already holds a cluster of one node; to run that, use \"partd serve\"", err, cfg.node.DataDir)
		case !member:
			return otherCluster(cfg.node, "")
		}
	}
	if err := cfg.validate(); err != nil {
		return err
	}
	return cfg.serve(cmd, environ)
}

// isMember reports whether a node that has a cluster belongs to the one that issued the token.
func isMember(ctx context.Context, c node.Config, address, token string) (bool, error) {
	if issued, err := c.IssuedToken(token); err != nil || !issued || !standsAlone(c) {
		return issued, err
	}
	// This is either the inviting node itself, or the machine from whose backup that node was restored.
	id, err := datadir.Load(c.DataDir, "")
	if err != nil {
		return false, err
	}
	inviting, err := node.InvitingCluster(ctx, address, token)
	return inviting.IsZero() || inviting == id.Cluster, err
}

// standsAlone reports whether a node has never known another.
func standsAlone(c node.Config) bool {
	peers, errPeers := datadir.LoadPeers(c.DataDir)
	kept, errSecrets := datadir.LoadSecrets(c.DataDir)
	return errPeers == nil && errSecrets == nil && len(peers)+len(kept.Seeds)+len(c.Seeds) == 0
}

// otherCluster refuses to join with a node that has a cluster. stop begins the command that erases it.
func otherCluster(c node.Config, stop string) error {
	id, err := datadir.Load(c.DataDir, "")
	if err != nil {
		return err
	}
	advice := `First remove it from that cluster with "partctl node drain" and "partctl node decommission"`
	if standsAlone(c) {
		advice = "It was bootstrapped when the node first started. Copy out any objects that you need"
	}
	erase := append([]string{"find", "-H"}, nodeDirs(c)...)
	return fmt.Errorf("node %s in %s already belongs to another cluster, %s, and clusters cannot be merged.\n%s.\n"+
		"Then PERMANENTLY DELETE the node's objects, users and keys with this command, and join again:\n  %s%s -mindepth 1 -delete",
		id.Name, c.DataDir, id.Cluster, advice, stop, terminal.Command(erase))
}

var errNoToken = fmt.Errorf("%w: join needs --%s; create a token with \"partctl node invite\" on a node of the cluster", errUsage, tokenFlag)

// tokenFlag is the flag that main keeps out of the process list.
const tokenFlag = "token"

// accept returns c with what the cluster has for a new node.
func accept(cmd *cobra.Command, c node.Config, address, token string) (node.Config, error) {
	if token == "" {
		return c, errNoToken
	}
	if at := datadir.Unmounted(c.DataDir); at != "" {
		return c, fmt.Errorf("%s is listed in /etc/fstab but is not mounted; mount its drive first", at)
	}
	if c.NoChunksInDataDir { // before the token is used
		if err := datadir.CheckNoOwnDrive(c.DataDir, c.StoreDirs); err != nil {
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

// hideToken moves the join token from the arguments to the environment, because every user of the machine can see
// the arguments for as long as the node runs.
func hideToken(args, environ []string) (_, _ []string, hidden bool) {
	if len(args) < 2 || args[1] != "join" && args[1] != replaceDriveCommand {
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
