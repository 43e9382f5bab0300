package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/secretarg"
	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

const editHelp = `

The command checks the resulting settings, and changes nothing if the change would
make them invalid, or a new value is out of range. Unless you add --force, it also
refuses a file or port that the service may not use, and the loss of all current
sealing_keys, and on a terminal it asks before an extreme value.

As root, it gives the service each empty file system that is mounted at a directory
that you set. Before the node's first start, it does so for all its directories.

Comments, owner and mode are kept. The change takes effect when you restart the
node. If the file has other errors, the change is saved, the errors are listed,
and the exit status is 1.`

func newConfigSet(environ []string) *cobra.Command {
	return editCommand(environ, parseAssignments, &cobra.Command{
		Use:   "set KEY VALUE | KEY=VALUE...",
		Short: "Change settings in the settings file",
		Long: `Set one or more settings in the settings file. "partd serve --help" lists them.
Give settings that are only valid together in one command, as KEY=VALUE.

Separate the items of a list with commas; they replace the whole list. For a
secret, set KEY_file to the path of a file, or give - as the value to read it from
standard input. Relative paths are made absolute.` + editHelp,
		Example: `  partd config set backup_dir /mnt/backup/registry
  partd config set store_dirs /mnt/drive2,/mnt/drive3
  partd config set client_tls_cert=/etc/partstore/tls.crt client_tls_key=/etc/partstore/tls.key
  openssl rand -hex 24 | partd config set admin_token -`,
	})
}

func newConfigUnset(environ []string) *cobra.Command {
	return editCommand(environ, parseRemovals, &cobra.Command{
		Use:     "unset KEY...",
		Short:   "Remove settings from the settings file",
		Long:    "Remove one or more settings from the settings file, so that their defaults apply." + editHelp,
		Example: "  partd config unset client_tls_cert client_tls_key",
	})
}

func editCommand(environ []string, parse func(args []string, stdin io.Reader, home string) ([]edit, error), cmd *cobra.Command) *cobra.Command {
	cmd.Flags().String(configFlag, "", "YAML `file` to change (env: "+configEnv+") (default "+systemd.SettingsFile+")")
	force := cmd.Flags().Bool("force", false, "save a valid change even if it is extreme, or the node could not work with it yet")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		edits, err := parse(args, cmd.InOrStdin(), homeOf(environ))
		if err != nil {
			return fmt.Errorf("%w: %w; see %q", errUsage, err, cmd.CommandPath()+" --help")
		}
		if _, err := defaultToFile(cmd.Flags(), environ, systemd.SettingsFile); err != nil {
			return err
		}
		path, _, err := cliflag.ExpandHome(settingsPath(cmd.Flags(), environ), homeOf(environ))
		if err != nil {
			return err
		}
		if path == "" {
			return fmt.Errorf("%w: name the settings file with --config; the default, %s, applies only if it exists and %s is not set", errUsage, systemd.SettingsFile, envName("data_dir"))
		}
		if err := checkRanges(cmd, edits, *force); err != nil {
			return err
		}
		return changeSettings(cmd, path, edits, environ, *force)
	}
	return cmd
}

// settingNamed finds a setting by any of its keys.
func settingNamed(name string) (setting, bool) {
	i := slices.IndexFunc(settings, func(s setting) bool { return slices.Contains(s.names(), name) })
	if i < 0 {
		return setting{}, false
	}
	return settings[i], true
}

func settingNames() (all secretarg.Names) {
	for _, s := range settings {
		all = append(all, s.names()...)
	}
	return all
}

// meantKey turns the name of a flag or an environment variable into the key of its setting.
func meantKey(name string) string {
	return strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(name, "-", "_")), strings.ToLower(envPrefix))
}

// parseRemovals also accepts unknown keys, so that a misspelled one can be removed.
func parseRemovals(args []string, _ io.Reader, _ string) (edits []edit, _ error) {
	if len(args) == 0 {
		return nil, errors.New("expected the name of a setting")
	}
	for _, name := range args {
		e := edit{name: name, replaces: []string{name}}
		if s, ok := settingNamed(meantKey(name)); ok {
			e = edit{name: s.key, replaces: append(s.names(), name)}
		}
		edits = append(edits, e)
	}
	return edits, nil
}

func parseAssignments(args []string, stdin io.Reader, home string) (edits []edit, _ error) {
	if len(args) == 2 && !strings.Contains(args[0], "=") {
		args = []string{args[0] + "=" + args[1]}
	}
	if len(args) == 0 || slices.ContainsFunc(args, func(arg string) bool { return !strings.Contains(arg, "=") }) {
		return nil, errors.New("expected KEY VALUE, or KEY=VALUE for each setting; separate the items of a list with commas")
	}
	for _, arg := range args {
		name, text, _ := strings.Cut(arg, "=")
		s, known := settingNamed(meantKey(name))
		if !known {
			return nil, fmt.Errorf(`unknown setting %s ("partd serve --help" lists the settings)`, settingNames().Quote(name))
		}
		if slices.ContainsFunc(edits, func(e edit) bool { return slices.Contains(e.replaces, s.key) }) {
			return nil, fmt.Errorf("%s is given twice", s.key)
		}
		e := edit{name: s.key, replaces: append(s.names(), name), list: strings.HasPrefix(s.kind, "list")}
		var err error
		switch {
		case meantKey(name) == s.key+fileSuffix:
			e.name += fileSuffix
		case s.secret && text != "-":
			err = fmt.Errorf("a secret does not belong on the command line; give - to read it from standard input, or set %s%s", s.key, fileSuffix)
		case s.secret:
			text, err = readValue(stdin)
		}
		if err == nil {
			e.values, err = e.parseValue(text, e.name != s.key || strings.Contains(s.kind, "path"), home)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.name, err)
		}
		if !s.secret {
			e.values = s.canonical(e.values)
		}
		edits = append(edits, e)
	}
	return edits, nil
}

// canonical returns values in the spelling that partd prints, which earlier releases read too. It leaves invalid ones as they are.
func (s setting) canonical(values []string) []string {
	text := value{setting: s, text: strings.Join(values, ",")}.canonicalWord()
	if on, err := pathAsBool(text); s.key == "backup_dir" && err == nil && !on {
		text = "off"
	}
	var c serveConfig
	if s.Set(&c, text) != nil {
		return values
	}
	text = s.Get(&c)
	if declared, err := clustersettings.Lookup(s.key); err == nil {
		text = declared.Show(c.node.ClusterValues()) // it has a word for an empty value, such as never
	}
	switch {
	case text == "":
		return values
	case strings.HasPrefix(s.kind, "list"):
		return settingtype.Items(text)
	}
	return []string{text}
}

func readValue(stdin io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(stdin, maxSettingsFile/4+1))
	if err != nil {
		return "", err
	}
	if len(b) > maxSettingsFile/4 {
		return "", fmt.Errorf("standard input is longer than %d MiB", maxSettingsFile>>22)
	}
	text, err := textfile.Decode(b)
	return strings.TrimSpace(text), err
}

// parseValue accepts a list as a,b or, as in the file, [a, b].
func (e edit) parseValue(text string, isPath bool, home string) (values []string, err error) {
	if values = []string{text}; e.list {
		if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
			parsed, err := parseFile([]byte(e.name + ": " + text))
			if err != nil {
				return nil, errors.New("invalid list; separate the items with commas, without brackets")
			}
			text = parsed[e.name]
		}
		values = settingtype.Items(text)
	}
	if len(values) == 0 || strings.TrimSpace(text) == "" {
		return nil, fmt.Errorf(`the value is empty; to use the default, run "partd config unset %s"`, e.name)
	}
	if !utf8.ValidString(text) {
		return nil, errors.New("the value is not UTF-8 text")
	}
	for i := 0; isPath && i < len(values) && err == nil; i++ {
		values[i], err = absolute(values[i], home)
	}
	return values, err
}

// absolute resolves a path, because the node has another working directory. It leaves words such
// as "off" for interpret to accept or refuse.
func absolute(path, home string) (string, error) {
	if _, err := pathAsBool(path); err == nil || slices.Contains([]string{"-", "stdout", "stderr"}, path) || filepath.IsAbs(path) {
		return path, nil
	}
	path, _, err := cliflag.ExpandHome(path, home)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}
