// Package secretarg keeps misplaced secrets out of errors about a command line, which often end up in logs.
// Nothing marks an argument as a secret, so an error repeats it only if it is too short for one, is close to a known name,
// or is a flag of known words.
package secretarg

import (
	"flag"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Hidden replaces an argument that may be a secret.
const Hidden = "(hidden)"

// Advice explains an unknown flag that is hidden.
const Advice = `it may be a secret; long flags begin with two dashes, and other arguments that begin with a dash must follow "--"`

const (
	maxName  = 32
	maxTypos = 2
	// minSecret is the length of the shortest secret access key.
	minSecret = 8
)

var (
	name     = regexp.MustCompile(`^([A-Z]?[a-z]{0,14}\d?)([-_./ ][a-z]{0,14}\d?)*$`)
	negative = regexp.MustCompile(`^-[\d.]+[A-Za-z/%]{0,5}$`)
)

// Names are the commands, flags or settings that a program knows, without leading dashes.
type Names []string

// IsName reports whether an argument is probably meant as a name.
func (known Names) IsName(arg string) bool {
	if strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--") {
		return len(arg) <= len("-x")
	}
	if len(arg) > maxName || !name.MatchString(arg) {
		return false
	}
	typed := strings.ReplaceAll(strings.ToLower(strings.TrimLeft(arg, "-")), "_", "-")
	return len(typed) < minSecret || slices.ContainsFunc(known, func(meant string) bool { return resembles(typed, meant) }) ||
		strings.HasPrefix(arg, "--") && known.hasWords(typed)
}

// flagWords are common in the flags of other tools.
const flagWords = `access account address after all append archive auth before cert certificate check checksum color compress config
	continue count credentials data debug default delete destination dialect dir directory disable disk disks dry enable endpoint
	exclude file filter follow force format host human id ignore include insecure interactive interval json key level limit log max
	min mode name namespace new no number old only output overwrite page parallel password path port preserve profile progress
	protocol quiet readable recursive region run secret server set silent size skip source ssl storage store stores summarize
	threads tls type url user username verbose verify version versions with without workers`

// hasWords reports whether each word of a flag is in a known name, or is common in flags. A passphrase has other words.
func (known Names) hasWords(typed string) bool {
	vocabulary := strings.Fields(flagWords + " " + strings.NewReplacer("-", " ", "_", " ").Replace(strings.Join(known, " ")))
	return !slices.ContainsFunc(strings.Split(typed, "-"), func(word string) bool { return !slices.Contains(vocabulary, word) })
}

// resembles accepts an abbreviation or a misspelling. An added digit is neither: it turns a word into a password.
func resembles(typed, meant string) bool {
	const digits = "0123456789"
	if strings.ContainsAny(typed, digits) && !strings.ContainsAny(meant, digits) {
		return false
	}
	meant = strings.ReplaceAll(meant, "_", "-")
	return strings.HasPrefix(meant, typed) || withinEdits(typed, meant, maxTypos)
}

// withinEdits reports whether inserting, deleting or replacing at most n bytes turns a into b.
func withinEdits(a, b string, n int) bool {
	switch {
	case a == "" || b == "":
		return len(a)+len(b) <= n
	case a[0] == b[0]:
		return withinEdits(a[1:], b[1:], n)
	}
	return n > 0 && (withinEdits(a[1:], b, n-1) || withinEdits(a, b[1:], n-1) || withinEdits(a[1:], b[1:], n-1))
}

// FlagNames returns the names in a set, and others that are separated by white space.
func FlagNames(set *flag.FlagSet, others string) Names {
	known := strings.Fields(others)
	set.VisitAll(func(f *flag.Flag) { known = append(known, f.Name) })
	return known
}

// Quote returns an unexpected argument in quotes, or Hidden.
func (known Names) Quote(arg string) string {
	if known.IsName(arg) {
		return strconv.Quote(arg)
	}
	return Hidden
}

// Flag returns an unknown flag, which includes its dashes, or says why it is hidden.
func (known Names) Flag(spelled string) string {
	if known.IsName(spelled) {
		return spelled
	}
	return Hidden + ": " + Advice
}

// Hide returns err without the arguments that begin with a dash and may be secrets. A parser can take such an argument
// for the value of the preceding flag, or for a short flag with its value.
func (known Names) Hide(err error, args []string) error {
	message := err.Error()
	for _, arg := range args {
		if spelled, value, ok := strings.Cut(arg, "="); ok && known.IsName(spelled) {
			arg = value
		}
		if !strings.HasPrefix(arg, "-") || len(arg) < minSecret || known.IsName(arg) || negative.MatchString(arg) {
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
