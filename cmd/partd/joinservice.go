package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// On a packaged machine, "partd join" does not run the node: a two-node cluster accepts no writes
// while a new member restarts. It saves the cluster's secrets and seeds, and starts the service.

const (
	// joinTimeout limits only the wait. The service keeps trying after it.
	joinTimeout = 5 * time.Minute
	// joinPoll is shorter than the unit's RestartSec, so that a service that exits is noticed.
	joinPoll = 250 * time.Millisecond
	// joinProgress is the least time between two lines of progress.
	joinProgress = 5 * time.Second
)

// serviceToJoin returns the service that root's join command is meant for, or nil if the command
// is for a node with other settings or another data directory.
func serviceToJoin(cmd *cobra.Command, environ []string) *service {
	if os.Geteuid() != 0 {
		return nil
	}
	s := findService(cmd.Context())
	if path := settingsPath(cmd.Flags(), environ); s == nil || path != "" && !s.reads(path) {
		return nil
	}
	// Errors in either are reported by the command.
	given, _ := resolveWith(cmd.Flags(), environ, source{})
	mine, _ := assemble(given)
	values, _ := resolve(s.flags, s.environ)
	its, _ := assemble(values)
	if mine.node.DataDir != "" && !samePath(mine.node.DataDir, its.node.DataDir) {
		return nil
	}
	return s
}

func samePath(a, b string) bool { return fullPath(a) == fullPath(b) || vfs.SameFile(a, b) }

// join makes the service a member of the cluster. It can be repeated after any failure.
func (s *service) join(cmd *cobra.Command, environ []string, address, token string) error {
	if token == "" {
		return errNoToken
	}
	cfg, values, err := s.joinSettings(cmd, environ)
	if err != nil {
		return err
	}
	outcome := "is already a member of"
	if !datadir.HasCluster(cfg.node.DataDir) {
		outcome = "has joined"
		if err := s.invite(cmd, cfg, values, address, token); err != nil {
			return err
		}
	}
	if datadir.HasCluster(cfg.node.DataDir) { // also if it found one in the meantime
		switch member, err := isMember(cmd.Context(), cfg.node, address, token); {
		case err != nil:
			return err
		case !member:
			return otherCluster(cfg.node, stopCommand(s))
		}
	}
	if err := systemd.Run(context.WithoutCancel(cmd.Context()), "enable", "--now", systemd.Unit); err != nil {
		return fmt.Errorf("%w\nFix that, and run the join command again", err)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "The service %s is enabled and started. Waiting until the node is ready.\n", systemd.Unit)
	if err := awaitMember(cmd, cfg.node.WithDefaults()); err != nil {
		return err
	}
	id, err := datadir.Load(cfg.node.DataDir, "")
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "Node %s %s cluster %s. To check the cluster, run: partctl health\n", terminal.Line(id.Name), outcome, id.Cluster)
	return nil
}

// settings returns the settings of the service, unless it could not load them, or the command
// was given others.
func (s *service) settings(cmd *cobra.Command, environ []string) (cfg serveConfig, values []value, _ error) {
	given, err := resolveWith(cmd.Flags(), environ, source{})
	if err != nil {
		return cfg, nil, err
	}
	if err := s.account.do(func() (err error) {
		if values, err = resolve(s.flags, s.environ); err == nil {
			cfg, err = assemble(values)
		}
		return errors.Join(err, cfg.loadProvision())
	}); err != nil {
		return cfg, nil, fmt.Errorf("the service (user %s) cannot load its settings:\n%w", s.account.name, err)
	}
	if missed := missedSettings(given, values); len(missed) > 0 {
		command := []string{"partd", "config", "set"}
		if path := settingsPath(s.flags, s.environ); path != "" && path != systemd.SettingsFile {
			command = append(command, "--config", path)
		}
		return cfg, nil, fmt.Errorf("%w: the service runs the node, and would not get the settings in your flags or environment. "+
			"Save them first, and then repeat the command without them:\n  %s",
			errUsage, terminal.Command(append(command, missed...)))
	}
	if !filepath.IsAbs(cfg.node.DataDir) {
		return cfg, nil, errors.New("the service needs an absolute data_dir; run: partd config set data_dir /var/lib/partstore/data")
	}
	return cfg, values, nil
}

// joinSettings is settings, but also refuses files and directories that a new node could not use.
func (s *service) joinSettings(cmd *cobra.Command, environ []string) (serveConfig, []value, error) {
	cfg, values, err := s.settings(cmd, environ)
	if err != nil {
		return cfg, nil, err
	}
	var problems []string
	for _, v := range values {
		problems = append(problems, s.accessProblems(v)...)
	}
	if len(problems) > 0 && !datadir.HasCluster(cfg.node.DataDir) {
		return cfg, nil, errors.New(strings.Join(problems, "\n"))
	}
	return cfg, values, nil
}

// missedSettings returns the given values that the service does not have, as arguments of
// "partd config set".
func missedSettings(given, service []value) (assignments []string) {
	for i, v := range given {
		name, text := v.assignment()
		if _, its := service[i].assignment(); v.origin == "default" || v.key == "data_dir" || text == its {
			continue
		}
		if v.secret && name == v.key {
			text = "-"
		}
		assignments = append(assignments, name+"="+text)
	}
	return assignments
}

// invite saves what the service needs to join. It changes nothing unless the cluster accepts the token.
func (s *service) invite(cmd *cobra.Command, cfg serveConfig, values []value, address, token string) (err error) {
	if len(cfg.node.Seeds) > 0 && cfg.node.BootstrapExpect > 0 {
		return errors.New("with seeds and bootstrap_expect, the service could bootstrap a new cluster; first run: partd config unset seeds bootstrap_expect")
	}
	if cfg.node, err = accept(cmd, cfg.node, address, token); cmd.Context().Err() != nil {
		return errors.New("interrupted; nothing was changed")
	} else if err != nil {
		return err
	}
	if err := s.account.takeNewDisks(cmd.OutOrStdout(), values); err != nil {
		return err
	}
	c, got := cfg.node, secretsToSave(cfg.node)
	warnings, unstartable := checkStartup(c)
	if err := errors.Join(s.account.do(cfg.validate), unstartable); err != nil {
		return fmt.Errorf("the settings of the service are invalid:\n%w", err)
	}
	for _, warning := range warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", terminal.Line(warning))
	}
	if kept, err := datadir.LoadSecrets(c.DataDir); err == nil && kept.ClusterSecret == got.ClusterSecret && slices.Contains(kept.Seeds, got.Seeds[0]) {
		return nil // an earlier run got this far, and the service may be becoming a member right now
	}
	if !s.stopped() {
		if err := systemd.Run(context.WithoutCancel(cmd.Context()), "stop", systemd.Unit); err != nil {
			return err
		}
	}
	return s.account.do(func() error { return saveJoinToken(c.DataDir, got) })
}

// secretsToSave returns the invitation without the secrets that are configured.
func secretsToSave(c node.Config) datadir.Secrets {
	return c.Invitation.Without(datadir.Secrets{
		AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, ClusterSecret: c.ClusterSecret, SealingKeys: c.SealingKeys,
	})
}

// saveJoinToken leaves the secrets of a node that has a cluster as they are.
func saveJoinToken(dir string, secrets datadir.Secrets) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	lock, err := datadir.Lock(dir)
	if err != nil {
		return err
	}
	defer func() { _ = vfs.LockedFile{File: lock}.Close() }() // nothing was written to it
	if datadir.HasCluster(dir) {
		return nil
	}
	return datadir.SaveSecrets(dir, secrets)
}

// awaitMember waits until the service has a cluster and is ready.
func awaitMember(cmd *cobra.Command, c node.Config) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), joinTimeout)
	defer cancel()
	shown, shownAt := "", time.Now()
	for {
		waits := checkReady(ctx, c.AdminListen)
		if waits == nil && !datadir.HasCluster(c.DataDir) {
			waits = errors.New("another node responds at " + c.AdminListen)
		}
		if s := findService(ctx); s != nil && s.properties["ActiveState"] != "active" {
			why := cmp.Or(systemd.WhyStopped(ctx), "the service has stopped. To see why, run: "+systemd.ReadJournal)
			return fmt.Errorf("%s\nFix that, and run the join command again", why)
		}
		if waits == nil {
			return nil
		}
		if e, ok := errors.AsType[*admin.Error](waits); ok && e.Code == admin.CodeNameTaken {
			return fmt.Errorf("%w. Run this, and then the join command again:\n  partd config set name NAME && systemctl restart %s", waits, systemd.Unit)
		}
		if ctx.Err() == nil && waits.Error() != shown && time.Since(shownAt) > joinProgress {
			shown, shownAt = waits.Error(), time.Now()
			fmt.Fprintln(cmd.ErrOrStderr(), "waiting:", terminal.Line(shown))
		}
		if tick.Sleep(ctx, joinPoll) != nil {
			return errors.New("stopped waiting before the node was ready. The service keeps trying; " +
				"run the join command again to wait for it, or read its log: " + systemd.ReadJournal)
		}
	}
}
