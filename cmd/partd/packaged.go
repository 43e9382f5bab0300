package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/host/systemd"
)

// packagedHelp ends the help of each command that defaults to systemd.SettingsFile.
const packagedHelp = "\n\nIf you name neither a settings file nor a data directory, the command reads\n" + systemd.SettingsFile + ", if it exists."

// settingsPath returns the settings file that the flags or the environment name, or "".
func settingsPath(flags *pflag.FlagSet, environ []string) string {
	if f := flags.Lookup(configFlag); f.Changed {
		return f.Value.String()
	}
	env, _ := fromEnviron(environ) // resolve reports the error
	return env.values[configEnv]
}

// defaultToFile sets --config to path if that file exists, and the command was given neither a
// settings file nor a data directory. It reports whether it did.
func defaultToFile(flags *pflag.FlagSet, environ []string, path string) (bool, error) {
	env, _ := fromEnviron(environ) // resolve reports the error
	if flags.Changed(configFlag) || flags.Changed("data-dir") || env.values[configEnv] != "" || env.values["data_dir"] != "" {
		return false, nil
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrPermission) {
		return false, fmt.Errorf("this account cannot read %s; run the command as root to use that file", path)
	}
	if err != nil {
		return false, nil
	}
	return true, errors.Join(f.Close(), flags.Set(configFlag, path))
}

// withPackagedFile makes a command default to systemd.SettingsFile. An account that cannot read the file
// goes on without it, because the command may not need it.
func withPackagedFile(cmd *cobra.Command, environ []string) *cobra.Command {
	cmd.Long += packagedHelp
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		_, unreadable := defaultToFile(cmd.Flags(), environ, systemd.SettingsFile)
		if err := run(cmd, args); err != nil {
			return errors.Join(err, unreadable)
		}
		return nil
	}
	return cmd
}

// withServiceSettings is withPackagedFile for a command that needs the node's settings. With the
// package's file, run gets the environment and the flags of the service.
func withServiceSettings(cmd *cobra.Command, environ []string, run func(cmd *cobra.Command, environ []string) error) *cobra.Command {
	seen := environ
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if used, _ := defaultToFile(cmd.Flags(), environ, systemd.SettingsFile); used { // RunE reports the error
			seen, err = adoptService(cmd, environ, systemd.Show(cmd.Context()))
		}
		return err
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return run(cmd, seen) }
	withPackagedFile(cmd, environ).Long += " It then uses the environment and\nthe flags of the systemd service, not the environment of your shell."
	return cmd
}

// adoptService gives cmd the flags of the service that "systemctl show" has described, and returns
// its environment. If no service reads cmd's settings file, it returns environ.
func adoptService(cmd *cobra.Command, environ []string, shown string) (_ []string, err error) {
	s, flags := parseService(shown), cmd.Flags()
	if !s.reads(settingsPath(flags, environ)) {
		if strings.Contains(shown, "LoadState=loaded") {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: the service may have other settings, because it does not run \"partd serve\" directly with this file; see \"systemctl cat %s\"\n", systemd.Unit)
		}
		return environ, nil
	}
	if s.unreadable != nil {
		return nil, s.unreadable
	}
	own, _ := fromEnviron(environ) // the service does not get this shell's mistakes
	its, _ := fromEnviron(s.environ)
	for _, key := range slices.Sorted(maps.Keys(own.values)) {
		if own.values[key] != its.values[key] {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s of this shell is ignored, because the service does not get it\n", envName(key))
		}
	}
	s.flags.Visit(func(f *pflag.Flag) {
		if !flags.Changed(f.Name) {
			err = errors.Join(err, flags.Set(f.Name, f.Value.String()))
		}
	})
	return s.environ, err
}

// asPackagedService is withServiceSettings for a command that writes to the node's directories. If
// root runs it with the package's settings, it continues as the account of the service. That account first gets
// the new disks of each setting whose directories this run fills.
func asPackagedService(
	cmd *cobra.Command, environ []string, fills func(key string) bool, run func(cmd *cobra.Command, environ []string) error,
) *cobra.Command {
	adopt := withServiceSettings(cmd, environ, run).PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		named := cmd.Flags().Changed(configFlag)
		if err := adopt(cmd, args); err != nil { // first, because only root may be able to read the unit's environment
			return err
		}
		if defaulted := !named && cmd.Flags().Changed(configFlag); !defaulted || os.Geteuid() != 0 {
			return nil
		}
		if s := findService(cmd.Context()); s.reads(systemd.SettingsFile) {
			values, _ := resolve(cmd.Flags(), s.environ) // run reports the error
			values = slices.DeleteFunc(values, func(v value) bool { return !fills(v.key) })
			if err := s.account.takeNewDisks(cmd.OutOrStdout(), values); err != nil {
				return err
			}
			return s.account.become()
		}
		cfg, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		return becomeOwner(cfg.node.DataDir)
	}
	cmd.Long += "\nRoot runs it as the service's user."
	return cmd
}
