package cliflag

import (
	"errors"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/secretarg"
)

// WithoutSecret rewords an error of the flag parser, which takes a secret that begins with a dash for an unknown flag.
func WithoutSecret(err error) error {
	if _, ok := errors.AsType[*pflag.InvalidSyntaxError](err); ok {
		return errors.New("bad flag syntax: " + secretarg.Hidden + ": " + secretarg.Advice)
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	spelled := "--" + unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" {
		spelled = "-" + letters
	}
	if secretarg.IsName(spelled) {
		return err
	}
	return errors.New("unknown flag " + secretarg.Flag(spelled))
}
