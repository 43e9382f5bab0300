package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partd/internal/replace"
	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

const replaceDriveCommand = "replace-drive"

func newReplaceDrive(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   replaceDriveCommand + " MOUNTPOINT",
		Short: "Put a new disk in the place of a drive of this machine",
		Long: `Replace a drive, including that of the data directory. Mount an empty file system
at MOUNTPOINT, list it in /etc/fstab, and run this command as root.

The command finds the old drive, and says what it will do. It gives the new disk
to the node's user, rejoins the cluster or recovers from the mirror if the data
directory was lost, enables and starts the service, and retires the old drive.
On a terminal, it asks if it needs a join token or a confirmation.

If retiring the old drive could lose data, the exit status is 4. It is safe to
repeat the command.

Without the systemd service, use the same settings as for "partd serve". The
command then tells you when to stop or start the node.`,
		Example: `  partd replace-drive /mnt/drive2
  partd replace-drive /mnt/drive3 --old node3:/mnt/drive2
  partd replace-drive /var/lib/partstore/data --join 10.0.0.1 --token TOKEN`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return fmt.Errorf(`%w: expected the mount point of the new disk; see "partd replace-drive --help"`, errUsage)
			}
			return nil
		},
	}
	var q replace.Request
	flags := cmd.Flags()
	addSettingFlags(flags)
	flags.BoolVar(&q.DryRun, "dry-run", false, "show the plan without changing anything")
	flags.BoolVar(&q.Yes, "yes", false, "confirm the plan without asking")
	flags.StringVar(&q.Old, "old", "", "the `drive` to replace, as NODE:PATH or ID, if it still works or is in doubt")
	flags.StringVar(&q.Address, "join", "", "peer `address` of another node, from \"partctl node invite\"")
	flags.StringVar(&q.Token, tokenFlag, "", "join `token` from \"partctl node invite\" (env: "+tokenEnv+")")
	flags.BoolVar(&q.FromMirror, "from-mirror", false, "state that this was a single node or the voter of two, if the command cannot tell")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q.Mount, q.Token = fullPath(args[0]), joinToken(environ, q.Token)
		switch {
		case (q.Address == "") != (q.Token == ""):
			return fmt.Errorf("%w: give both --join and --token, or neither", errUsage)
		case q.FromMirror && q.Token != "":
			return fmt.Errorf("%w: give only one of --join and --from-mirror", errUsage)
		case flags.Changed("old") && q.Old == "":
			return fmt.Errorf("%w: --old is empty", errUsage)
		}
		return replaceDrive(cmd, environ, q)
	}
	return cmd
}

func replaceDrive(cmd *cobra.Command, environ []string, q replace.Request) error {
	c := replace.Command{Request: q, Out: cmd.OutOrStdout(), Terminal: attendedInput(cmd)}
	s := serviceToJoin(cmd, environ)
	if other := nextboot.Named(os.DirFS("/"), systemd.Unit).Substitute(); s != nil && other != "" {
		return fmt.Errorf(`%w: %s.service runs this node, and its settings are unknown here; give them with --config or --data-dir, `+
			`or use "partctl drive replace DRIVE --with MOUNTPOINT"`, errUsage, other)
	}
	cfg, err := replacementSettings(cmd, environ, s)
	if err != nil {
		return err
	}
	if cfg.DataDir == "" {
		return fmt.Errorf("%w: no systemd service was found; give the node's settings with --config or --data-dir", errUsage)
	}
	cfg.DataDir = fullPath(cfg.DataDir)
	for i, dir := range cfg.StoreDirs {
		cfg.StoreDirs[i] = fullPath(dir)
	}
	if c.AdminURL, err = localURL(cfg.WithDefaults().AdminListen); err != nil {
		return fmt.Errorf("admin_listen: %w", err)
	}
	if q.Token != "" && datadir.HasCluster(cfg.DataDir) {
		if member, err := isMember(cmd.Context(), cfg, q.Address, q.Token); err != nil || !member {
			return cmp.Or(err, otherCluster(cfg, stopCommand(s)))
		}
	}
	user := nodeAccount(s, cfg)
	if s != nil {
		c.Service = &replace.Service{Enabled: systemd.Run(cmd.Context(), "is-enabled", systemd.Unit) == nil, Running: !s.stopped()}
	}
	c.Node = cfg
	c.User = replace.User{User: user.diskUser(), Do: user.do}
	c.Invite = func(address, token string) error {
		invited, err := accept(cmd, cfg, address, token)
		if err != nil {
			return err
		}
		return user.do(func() error { return saveJoinToken(cfg.DataDir, secretsToSave(invited)) })
	}
	return c.Run(cmd.Context())
}

func stopCommand(s *service) string {
	if s == nil {
		return ""
	}
	return "systemctl stop " + systemd.Unit + " && "
}

// replacementSettings returns the settings of the service s, or those of the command if s is nil.
func replacementSettings(cmd *cobra.Command, environ []string, s *service) (node.Config, error) {
	if s == nil {
		if _, err := defaultToFile(cmd.Flags(), environ, systemd.SettingsFile); err != nil {
			return node.Config{}, err
		}
		if findService(cmd.Context()).reads(settingsPath(cmd.Flags(), environ)) && os.Geteuid() != 0 {
			return node.Config{}, errors.New("the systemd service runs this node; run the command as root")
		}
		cfg, err := readSettings(cmd.Flags(), environ)
		return cfg.node, err
	}
	given, err := resolveWith(cmd.Flags(), environ, source{})
	if err != nil {
		return node.Config{}, err
	}
	own, _ := assemble(given) // s.settings refuses values that the service lacks
	// As for partctl, an admin token in the shell is the operator's credential.
	isCredential := func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return name == envName("admin_token") || name == envName("admin_token"+fileSuffix)
	}
	cfg, _, err := s.settings(cmd, slices.DeleteFunc(slices.Clone(environ), isCredential))
	cfg.node.AdminToken = cmp.Or(own.node.AdminToken, cfg.node.AdminToken)
	return cfg.node, err
}

// nodeAccount returns the user that runs the node. Without a service, that is the owner of what the node has written.
func nodeAccount(s *service, c node.Config) account {
	if s != nil {
		return s.account
	}
	paths := []string{c.DataDir}
	if !datadir.HasCluster(c.DataDir) {
		paths = nodeDirs(c)
	}
	if trace := datadir.TracePath(c.DataDir); trace != "" {
		paths = append(paths, trace)
	}
	for _, path := range paths {
		if owner := datadir.OwnerOf(path); owner.UID != 0 {
			return accountOf(owner.UID, owner.GID)
		}
	}
	return accountOf(os.Geteuid(), os.Getegid())
}

// attendedInput returns the terminal from which a person can answer, or nil.
func attendedInput(cmd *cobra.Command) io.Reader {
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !terminal.IsTerminal(in) || !terminal.IsTerminal(os.Stdout) || terminal.InBackground(in) {
		return nil
	}
	return in
}
