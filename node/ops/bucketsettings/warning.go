package bucketsettings

import (
	"slices"
	"strings"
)

// Warning says how a converted setting differs from the source's.
type Warning struct {
	Text        string
	LosesAccess bool // a policy allows less than it does at the source
}

func plainWarnings(texts ...string) (warnings []Warning) {
	for _, text := range texts {
		warnings = append(warnings, Warning{Text: text})
	}
	return warnings
}

func losesAccess(warnings []Warning) bool {
	return slices.ContainsFunc(warnings, func(w Warning) bool { return w.LosesAccess })
}

// Plan.Digests has one of these too. They are stored, and releases that do not know them skip them like any other name.
const (
	accessKept = "access=kept"
	accessLost = "access=lost"
)

// LostAccess reports whether the policy that a migration copied at its start allowed less than the source's. The arguments
// are what the migration has stored of its Plan.
func LostAccess(digests, warnings []string) bool {
	if lost := slices.Contains(digests, accessLost); lost || slices.Contains(digests, accessKept) {
		return lost
	}
	return slices.ContainsFunc(warnings, func(text string) bool { // release 0.7 stored only these words
		leftOut := strings.Contains(text, "statement ") && strings.Contains(text, " is left out: ")
		return strings.Contains(text, "the bucket is private here: ") || leftOut && !strings.HasSuffix(text, "it names users of the source")
	})
}
