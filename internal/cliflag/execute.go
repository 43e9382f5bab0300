package cliflag

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"
)

// Execute runs a command line with extended flags, and returns the command that it named. Help for a command that does not exist
// fails as that command would, instead of describing its parent.
func Execute(ctx context.Context, root *cobra.Command, args []string, home string) (*cobra.Command, error) {
	Extend(root, home)
	declareHelpFlags(root)

	var unknown error
	show := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if unknown = checkSubcommand(cmd, cmd.Flags().Args()); unknown == nil {
			show(cmd, args)
		}
	})
	root.InitDefaultHelpCmd()
	if help, _, err := root.Find([]string{"help"}); err == nil && help != root {
		help.Args = func(_ *cobra.Command, words []string) error {
			cmd, rest, err := root.Find(words)
			return cmp.Or(err, checkSubcommand(cmd, rest))
		}
	}
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	return cmd, cmp.Or(err, unknown)
}

// declareHelpFlags does that before cobra looks for the command, which would otherwise take the word after --help for its value.
func declareHelpFlags(cmd *cobra.Command) {
	if cmd.HasSubCommands() {
		cmd.InitDefaultHelpFlag()
	}
	for _, sub := range cmd.Commands() {
		declareHelpFlags(sub)
	}
}

// checkSubcommand refuses the words after a group, which are none of its commands.
func checkSubcommand(cmd *cobra.Command, words []string) error {
	if !cmd.HasSubCommands() || len(words) == 0 {
		return nil
	}
	return cmd.ValidateArgs(words)
}
