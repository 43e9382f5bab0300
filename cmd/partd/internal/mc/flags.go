package mc

import (
	"flag"
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/secretarg"
	"github.com/partstore/partstore/internal/units"
)

// flagSet has flags with several names, which are given in one string. One dash is as good as two.
type flagSet struct{ set *flag.FlagSet }

// commonFlags are flags of MinIO's mc, which an error names even if the command does not support them.
const commonFlags = `attr bypass checksum continue disable-multipart dry-run enc-kms enc-s3 encrypt encrypt-key exclude ignore-existing
	incomplete legal-hold limit-download limit-upload newer-than non-current older-than overwrite preserve recursive region remove
	retention-duration retention-mode rewind storage-class summarize version-id versions`

func (f flagSet) names() secretarg.Names { return secretarg.FlagNames(f.set, commonFlags) }

func (f flagSet) boolVar(to *bool, names string) {
	for name := range strings.FieldsSeq(names) {
		f.set.BoolFunc(name, "", func(text string) (err error) {
			*to, err = units.ParseSwitch(text)
			return err
		})
	}
}

func (f flagSet) stringVar(to *string, names string) {
	for name := range strings.FieldsSeq(names) {
		f.set.StringVar(to, name, *to, "")
	}
}

func (f flagSet) bool(names string) *bool {
	to := new(bool)
	f.boolVar(to, names)
	return to
}

func (f flagSet) string(names, byDefault string) *string {
	f.stringVar(&byDefault, names)
	return &byDefault
}

// each calls use with every value of a flag.
func (f flagSet) each(names string, use func(string) error) {
	for name := range strings.FieldsSeq(names) {
		f.set.Func(name, "", use)
	}
}

func isFlag(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// takesNext reports whether arg is a known flag whose value is the next argument.
func (f flagSet) takesNext(arg string) bool {
	known := f.set.Lookup(strings.TrimLeft(arg, "-"))
	if known == nil {
		return false
	}
	_, isSwitch := known.Value.(interface{ IsBoolFlag() bool })
	return !isSwitch
}

// parse applies the flags at any position before "--", and returns the other arguments.
func (f flagSet) parse(args []string) (operands []string, err error) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return append(operands, args[i+1:]...), nil
		}
		if !isFlag(arg) {
			operands = append(operands, arg)
			continue
		}
		spelled, value, hasValue := strings.Cut(arg, "=")
		name := strings.TrimLeft(spelled, "-")
		switch {
		case f.set.Lookup(name) == nil:
			return nil, fmt.Errorf("unsupported flag %s", f.names().Flag(spelled))
		case hasValue:
		case !f.takesNext(arg):
			value = "true"
		case i+1 == len(args):
			return nil, fmt.Errorf("%s needs a value", spelled)
		default:
			i++
			value = args[i]
		}
		if err := f.set.Set(name, value); err != nil {
			return nil, f.names().Hide(fmt.Errorf("invalid %s %q: %w", spelled, value, err), args)
		}
	}
	return operands, nil
}
