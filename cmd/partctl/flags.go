package main

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// refuseEmpty fails if one of the named flags was given with an empty value. That is usually an
// unset shell variable, and ignoring the flag would drop a restriction.
func refuseEmpty(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		f := cmd.Flags().Lookup(name)
		empty := f.Value.String() == ""
		if list, ok := f.Value.(pflag.SliceValue); ok {
			empty = len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")
		}
		if f.Changed && empty {
			return fmt.Errorf("%w: --%s is empty", errUsage, name)
		}
	}
	return nil
}

// refuseInvalidText fails for text that a JSON request would silently change.
func refuseInvalidText(texts ...string) error {
	for _, text := range texts {
		if !utf8.ValidString(text) {
			return fmt.Errorf("%w: %q is not valid UTF-8", errUsage, text)
		}
	}
	return nil
}

// allowsDataLoss reads the value of --override.
func allowsDataLoss(override string) (bool, error) {
	switch override {
	case "":
		return false, nil
	case "allow-data-loss":
		return true, nil
	}
	return false, fmt.Errorf("%w: unknown override %q; the only one is allow-data-loss", errUsage, override)
}

// single is the value of a string flag that must not be repeated. By default the last value would
// win, although the user meant all of them.
type single struct {
	pflag.Value
	set bool
}

func (s *single) Set(text string) error {
	if s.set {
		return errRepeated
	}
	s.set = true
	return s.Value.Set(text)
}

var errRepeated = errors.New("this flag can be given only once")

// refuseRepeats makes it an error to give one of the named flags twice.
func refuseRepeats(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		f := cmd.Flags().Lookup(name)
		f.Value = &single{Value: f.Value}
	}
}
