// Package testcli checks the help of the programs and generates their reference pages. Every
// command has a short summary, and examples that the program can parse.
package testcli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

const maxSummary = 72

// CheckHelp returns everything that is wrong with the help of a program's commands. newRoot
// must return a new command tree on each call, because parsing an example sets flags.
func CheckHelp(newRoot func() *cobra.Command) error {
	var errs []error
	for _, cmd := range commands(newRoot()) {
		fail := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("%s: %s", cmd.CommandPath(), fmt.Sprintf(format, args...)))
		}
		if cmd.Short == "" {
			fail("there is no summary")
		}
		if len(cmd.Short) > maxSummary || strings.HasSuffix(cmd.Short, ".") {
			fail("the summary %q is longer than %d characters or ends with a period", cmd.Short, maxSummary)
		}
		shown := false
		for line := range strings.Lines(cmd.Example) {
			if strings.HasPrefix(strings.TrimSpace(line), "#") {
				continue
			}
			if err := parse(newRoot(), line); err != nil {
				fail("example %q: %v", strings.TrimSpace(line), err)
			}
			shown = shown || strings.Contains(line, cmd.CommandPath())
		}
		if !shown {
			fail("no example shows the command")
		}
	}
	return errors.Join(errs...)
}

// commands returns cmd and all commands below it.
func commands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		all = append(all, commands(sub)...)
	}
	return all
}

var shellWord = regexp.MustCompile(`'[^']*'|"[^"]*"|[()|>]|[^\s()|>]+`)

// arguments returns the arguments that a shell would pass to program in an example.
func arguments(program, line string) ([]string, error) {
	line = strings.NewReplacer(`"$(`, "(", `)"`, ")").Replace(line) // a command inside quotes runs too
	words := shellWord.FindAllString(line, -1)
	start := slices.Index(words, program)
	if start < 0 {
		return nil, fmt.Errorf("does not run %s", program)
	}
	var args []string
	for _, word := range words[start+1:] {
		if slices.Contains([]string{"|", ">", ")", "#"}, word) {
			break
		}
		args = append(args, strings.Trim(word, `'"`))
	}
	return args, nil
}

// parse validates the command, flags and arguments of an example without running it.
func parse(root *cobra.Command, line string) error {
	args, err := arguments(root.Name(), line)
	if err != nil {
		return err
	}
	cmd, args, err := root.Find(args)
	if err != nil {
		return err
	}
	if err := cmd.ParseFlags(args); err != nil {
		return err
	}
	return errors.Join(cmd.ValidateArgs(cmd.Flags().Args()), cmd.ValidateFlagGroups())
}
