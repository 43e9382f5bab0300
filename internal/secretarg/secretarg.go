// Package secretarg keeps misplaced secrets out of errors about a command line, which often end up in logs.
// Nothing marks an argument as a secret, so an error repeats it only if it looks like a name.
package secretarg

import (
	"regexp"
	"strconv"
	"strings"
)

// Hidden replaces an argument that may be a secret.
const Hidden = "(hidden)"

// Advice explains an unknown flag that is hidden.
const Advice = `it may be a secret; long flags begin with two dashes, and other arguments that begin with a dash must follow "--"`

const (
	maxName = 32
	// minSecret is the length of the shortest secret access key.
	minSecret = 8
)

var (
	name     = regexp.MustCompile(`^([A-Z]?[a-z]{0,14}\d?)([-_./ ][a-z]{0,14}\d?)*$`)
	negative = regexp.MustCompile(`^-[\d.]+[A-Za-z/%]{0,5}$`)
)

// IsName reports whether an argument looks like the name of a command or flag.
func IsName(arg string) bool {
	if strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--") {
		return len(arg) <= len("-x")
	}
	return len(arg) <= maxName && name.MatchString(arg)
}

// Quote returns an unexpected argument in quotes, or Hidden.
func Quote(arg string) string {
	if IsName(arg) {
		return strconv.Quote(arg)
	}
	return Hidden
}

// Flag returns an unknown flag, which includes its dashes, or says why it is hidden.
func Flag(spelled string) string {
	if IsName(spelled) {
		return spelled
	}
	return Hidden + ": " + Advice
}

// Hide returns err without the arguments that begin with a dash and may be secrets. A parser can take such an argument
// for the value of the preceding flag, or for a short flag with its value.
func Hide(err error, args []string) error {
	message := err.Error()
	for _, arg := range args {
		if flag, value, ok := strings.Cut(arg, "="); ok && IsName(flag) {
			arg = value
		}
		if !strings.HasPrefix(arg, "-") || len(arg) < minSecret || IsName(arg) || negative.MatchString(arg) {
			continue
		}
		for _, form := range []string{strconv.Quote(arg), strconv.Quote(arg[len("-x"):]), arg} {
			message = strings.ReplaceAll(message, " "+form, " "+Hidden)
		}
	}
	return hiddenError{err, message}
}

type hiddenError struct {
	cause   error
	message string
}

func (e hiddenError) Error() string { return e.message }
func (e hiddenError) Unwrap() error { return e.cause }
