package alerts

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const root = "../.."

type rules struct {
	Groups []struct {
		Name  string
		Rules []*rule
	}
}

type rule struct {
	Alert, Expr, For string
	Labels           map[string]string
}

func alertName(alert, severity string) string {
	if severity == "critical" {
		alert += "!"
	}
	return strings.TrimPrefix(alert, "Partstore")
}

func readRules(t *testing.T) (all rules) {
	t.Helper()
	files, err := filepath.Glob(root + "/deploy/prometheus/*.yml")
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		var one rules // files of test cases have no groups
		must(t, yaml.Unmarshal(text, &one))
		all.Groups = append(all.Groups, one.Groups...)
	}
	return all
}

func (r rules) all(yield func(*rule) bool) {
	for _, g := range r.Groups {
		for _, one := range g.Rules {
			if !yield(one) {
				return
			}
		}
	}
}

func (r rules) file(t *testing.T) []byte {
	t.Helper()
	text, err := yaml.Marshal(r)
	must(t, err)
	return text
}

var window = regexp.MustCompile(`\[\d+[mhd]\]`)

// shorten makes every "for" 15 s, and every minute of a window 4 s, up to a minute. So a
// finding still has to last for longer than the window that bridges it. Thresholds stay.
func (r rules) shorten() rules {
	for one := range r.all {
		one.For = "15s"
		one.Expr = window.ReplaceAllStringFunc(one.Expr, func(w string) string {
			if minutes, err := strconv.Atoi(strings.Trim(w, "[m]")); err == nil && minutes < 15 {
				return fmt.Sprintf("[%ds]", 4*minutes)
			}
			return "[1m]"
		})
	}
	return r
}
