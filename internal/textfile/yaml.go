package textfile

import (
	"errors"
	"fmt"
	"strings"
)

// ExplainYAML adds the likely cause to an error about a YAML text. It quotes nothing of the text, which may be a secret.
func ExplainYAML(text string, err error) error {
	reason := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.HasPrefix(reason, "unknown anchor") { // the library quotes it
		return errors.New("invalid YAML: a value begins with *, but is not an alias; put it in quotes")
	}
	if strings.ContainsRune(text, 0) {
		return errors.New("invalid YAML: the text contains NUL bytes; save it as UTF-8")
	}
	isJSON := strings.HasPrefix(strings.TrimSpace(text), "{")
	for i, line := range strings.Split(text, "\n") {
		var cause string
		switch start := strings.TrimLeft(line, " \t"); {
		case strings.HasPrefix(start, "```"):
			cause = "is a Markdown code fence; remove it"
		case strings.HasPrefix(start, "//"), strings.HasPrefix(start, "/*"):
			cause = "has a comment that does not start with #"
		case strings.Contains(line, "\u00a0"):
			cause = "has a non-breaking space; use a plain space"
		case strings.HasPrefix(strings.TrimLeft(line, " "), "\t") && !isJSON:
			cause = "is indented with a tab; use spaces"
		default:
			continue
		}
		return fmt.Errorf("invalid YAML: %s (line %d %s)", reason, i+1, cause)
	}
	return fmt.Errorf("invalid YAML: %s (check the indentation, and quote values that contain special characters such as * : [ or {)", reason)
}
