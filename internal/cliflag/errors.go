package cliflag

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/secretarg"
)

// WithoutSecret rewords an error of the flag parser, which takes a secret that begins with a dash for an unknown flag.
func WithoutSecret(cmd *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && errors.Is(err, strconv.ErrSyntax) { // cobra's own flags
		return fmt.Errorf("--%s takes no value", invalid.GetFlag().Name)
	}
	if _, ok := errors.AsType[*pflag.InvalidSyntaxError](err); ok {
		return errors.New("bad flag syntax: " + secretarg.Hidden + ": " + secretarg.Advice)
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && errors.Is(err, ErrNotLocal) {
		return fmt.Errorf("--%s: %w", invalid.GetFlag().Name, ErrNotLocal)
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	spelled := "--" + unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" {
		spelled = "-" + letters
	}
	known := Names(cmd.Root())
	if known.IsName(spelled) {
		return err
	}
	return errors.New("unknown flag " + known.Flag(spelled))
}

// Names returns the names and flags of cmd and of all commands below it, and the commands of the other programs.
func Names(cmd *cobra.Command) secretarg.Names { return append(ownNames(cmd), commandNames()...) }

func ownNames(cmd *cobra.Command) []string {
	known := append([]string{cmd.Name()}, cmd.Aliases...)
	add := func(f *pflag.Flag) { known = append(known, f.Name) }
	cmd.Flags().VisitAll(add)
	cmd.PersistentFlags().VisitAll(add)
	for _, sub := range cmd.Commands() {
		known = append(known, ownNames(sub)...)
	}
	return known
}
