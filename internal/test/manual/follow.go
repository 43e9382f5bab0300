package manual

import (
	"fmt"
	"regexp"
)

var placeholder = regexp.MustCompile(`\b[A-Z][A-Z0-9_]+\b`)

// Follow runs the commands of the section, and returns their output. words has the values of placeholders such as DRIVE.
// A command must print what the page shows below it; if the page shows nothing, it must exit with status 0.
func (s Section) Follow(words map[string]string, run func(script string) (string, error)) (all string, _ error) {
	commands := s.Commands()
	if len(commands) == 0 {
		return "", fmt.Errorf("docs/%s has no commands", s.Ref)
	}
	for _, c := range commands {
		script := placeholder.ReplaceAllStringFunc(c.Script, func(word string) string {
			if value, ok := words[word]; ok {
				return value
			}
			return word
		})
		out, err := run(script)
		all += out
		switch {
		case c.Output != "" && !c.Matches(out):
			return all, fmt.Errorf("docs/%s, step %d:\n%sprinted:\n%sthe page shows:\n%s", s.Ref, c.Step, script, out, c.Output)
		case c.Output == "" && err != nil:
			return all, fmt.Errorf("docs/%s, step %d:\n%s%w:\n%s", s.Ref, c.Step, script, err, out)
		}
	}
	return all, nil
}
