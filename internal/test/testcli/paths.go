// Package testcli checks the rules that all commands of a program must follow.
package testcli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// pathWord guesses from a name that it stands for a path. It shares no list with the programs.
var pathWord = regexp.MustCompile(
	`(?i)(^|[-_|])(file|dir|dirs|directory|directories|path|archive|binary|cert|segment|mountpoint)($|[.|])|\.json$`)

// PathsAreLocal walks the commands below root, and gives each path a URL and a host:path. run executes a command line, and
// returns what it printed. skip names the flags and arguments that are no local paths.
func PathsAreLocal(t *testing.T, root *cobra.Command, run func(args []string) string, skip ...string) (checked int) {
	t.Helper()
	command := strings.Fields(root.CommandPath())[1:]
	check := func(name string, before []string, prefix string) {
		if slices.Contains(skip, name) {
			return
		}
		checked++
		for _, remote := range []string{"s3://me:hunter2@reports/", "nas:/hunter2"} {
			args := slices.Concat(command, before, []string{prefix + remote})
			if said := run(args); !strings.Contains(said, "looks like a host or a URL") || strings.Contains(said, "hunter2") {
				t.Errorf("%q: %s", args, said)
			}
		}
	}
	root.LocalFlags().VisitAll(func(f *pflag.Flag) {
		placeholder, _ := pflag.UnquoteUsage(f)
		if f.Value.Type() != "bool" && (pathWord.MatchString(f.Name) || pathWord.MatchString(placeholder)) {
			check("--"+f.Name, nil, "--"+f.Name+"=")
		}
	})
	positional, _, _ := strings.Cut(root.Use, " -")
	for i, name := range strings.Fields(positional)[1:] {
		if pathWord.MatchString(strings.Trim(name, "[]")) {
			check(root.Name()+" "+name, slices.Repeat([]string{"x"}, i), "")
		}
	}
	for _, sub := range root.Commands() {
		checked += PathsAreLocal(t, sub, run, skip...)
	}
	return checked
}
