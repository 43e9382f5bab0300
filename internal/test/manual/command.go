package manual

import (
	"regexp"
	"strings"
)

// Command is something that a reader runs: a whole sh block, or one "$" line of a console block.
type Command struct {
	Step   int
	Script string
	Output string // what the page shows below it
}

var hereDocument = regexp.MustCompile(`<<-? ?['"]?(\w+)`)

// Commands returns the commands of the section, in order.
func (s Section) Commands() (all []Command) {
	for _, b := range s.Blocks {
		switch b.Language {
		case "sh":
			all = append(all, Command{Step: b.Step, Script: b.Text})
		case "console":
			all = append(all, session(b)...)
		}
	}
	return all
}

// session splits a console block. A command continues after a backslash and through a here-document.
func session(b Block) (all []Command) {
	var continued bool
	var delimiter string
	for line := range strings.Lines(b.Text) {
		if script, ok := strings.CutPrefix(line, "$ "); ok && !continued && delimiter == "" {
			all, line, continued = append(all, Command{Step: b.Step}), script, true
		}
		if len(all) == 0 {
			continue
		}
		switch c := &all[len(all)-1]; {
		case continued:
			c.Script, continued = c.Script+line, strings.HasSuffix(line, "\\\n")
			if m := hereDocument.FindStringSubmatch(line); m != nil {
				delimiter = m[1]
			}
		case delimiter != "":
			if c.Script += line; strings.TrimSpace(line) == delimiter {
				delimiter = ""
			}
		default:
			c.Output += line
		}
	}
	return all
}

// Matches reports whether output is what the page shows. Spacing is ignored, and "..." stands for any text.
func (c Command) Matches(output string) bool {
	parts := strings.Split(c.Output, "...")
	for i, part := range parts {
		parts[i] = regexp.QuoteMeta(strings.Join(strings.Fields(part), " "))
	}
	return regexp.MustCompile("^" + strings.Join(parts, ".*") + "$").MatchString(strings.Join(strings.Fields(output), " "))
}
