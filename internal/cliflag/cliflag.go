// Package cliflag makes the flags of all programs accept values as people type them.
package cliflag

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Extend changes the flags of cmd and its subcommands. Numbers, durations and booleans are read by package units.
// Flags whose help names their value as a path expand a leading ~, which the shell leaves alone in --flag=~/x.
// They refuse a URL or host:path, and so do the arguments that the usage line names as paths.
func Extend(cmd *cobra.Command, home string) {
	extend := func(f *pflag.Flag) {
		switch placeholder, _ := pflag.UnquoteUsage(f); {
		case canonical[f.Value.Type()] != nil:
			f.Value = converted{f.Value, canonical[f.Value.Type()]}
		case slices.Contains(pathValues, placeholder):
			f.Value = converted{f.Value, func(text string) (string, error) {
				paths := []string{text}
				if placeholder == "directories" {
					paths = strings.Split(text, ",")
				}
				if slices.ContainsFunc(paths, func(path string) bool { return CheckLocal(path) != nil }) {
					return "", ErrNotLocal
				}
				path, warning, err := ExpandHome(text, home)
				if warning != "" {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: --%s: %s\n", f.Name, warning)
				}
				return path, err
			}}
		default:
			return
		}
		if f.DefValue == "0s" || f.DefValue == "[]" { // pflag hides these only for its own types
			f.DefValue = ""
		}
	}
	checkPathArguments(cmd)
	cmd.Flags().VisitAll(extend)
	cmd.PersistentFlags().VisitAll(extend)
	for _, sub := range cmd.Commands() {
		Extend(sub, home)
	}
}

// converted rewrites a value before the flag parses it.
type converted struct {
	pflag.Value
	convert func(string) (string, error)
}

func (c converted) Set(text string) error {
	text, err := c.convert(text)
	if err != nil {
		return err
	}
	return c.Value.Set(text)
}

// ExpandHome replaces a leading ~ with the home directory. Earlier releases took ~ literally,
// so a path that exists under that name is kept, with a warning.
func ExpandHome(path, home string) (expanded, warning string, err error) {
	if !strings.HasPrefix(path, "~") {
		return path, "", nil
	}
	if _, err := os.Lstat(path); err == nil {
		abs, err := filepath.Abs(path)
		return path, fmt.Sprintf("%q exists in the working directory, so ~ is not expanded; write %q to keep using it", path, abs), err
	}
	if path != "~" && !strings.HasPrefix(path, "~/") {
		return "", "", fmt.Errorf("cannot expand %q: only ~/ is supported; write the absolute path", path)
	}
	if home == "" {
		return "", "", fmt.Errorf("cannot expand %q because HOME is not set; write the absolute path", path)
	}
	return filepath.Join(home, path[1:]), "", nil
}
