package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// everyday is the section of the help that has one command for each routine task.
const everyday = "Everyday commands"

// shortenHelp makes the help of root describe the everyday commands, and only name the others.
func shortenHelp(root *cobra.Command) {
	standard := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd != root {
			standard(cmd, args)
			return
		}
		printRootHelp(cmd.OutOrStdout(), root)
	})
}

func printRootHelp(w io.Writer, root *cobra.Command) {
	summary, details, _ := strings.Cut(root.Long, "\n\n")
	fmt.Fprintf(w, "%s\n\nUsage:\n  partctl COMMAND [flags]\n\n%s:\n", summary, everyday)
	names := map[string][]string{}
	status := named(root, "status") // the command to start with
	others := slices.DeleteFunc(slices.Clone(root.Commands()), func(cmd *cobra.Command) bool { return cmd == status })
	for _, cmd := range slices.Insert(others, 0, status) {
		if cmd.GroupID == everyday {
			fmt.Fprintf(w, "  %-9s %s\n", cmd.Name(), cmd.Short)
		}
		names[cmd.GroupID] = append(names[cmd.GroupID], cmd.Name())
	}
	fmt.Fprintf(w, "\nExamples:\n%s\n\nAdvanced commands:\n", root.Example)
	for _, g := range root.Groups() {
		if g.ID != everyday {
			fmt.Fprintf(w, "  %-32s %s\n", g.Title, strings.Join(names[g.ID], ", "))
		}
	}
	fmt.Fprintf(w, "  %-32s %s\n", "Other:", strings.Join(names[""], ", "))
	fmt.Fprintf(w, "\nRun \"partctl COMMAND --help\" for the subcommands, flags and examples of a command.\n\nFlags:\n%s\n%s\n", root.LocalFlags().FlagUsages(), details)
}
