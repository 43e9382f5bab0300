package admin

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/traffic"
)

func TestReferenceListsEveryRouteAndErrorCode(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/admin-api.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string][]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`]*)` \\| (metrics|read|admin) \\|([^|]*)").FindAllStringSubmatch(string(page), -1) {
		rows[row[1]] = row[2:]
	}
	for _, r := range routes {
		row, want := rows[r.Pattern], declaredNames(r)
		if delete(rows, r.Pattern); row == nil || row[0] != r.Needs.String() {
			t.Errorf("no row starts with | `%s` | %s |", r.Pattern, r.Needs)
		} else if got := documentedNames(row[1]); r.request != nil && r != UpdateTarget.route && !slices.Equal(got, want) {
			t.Errorf("%s: the page lists the parameters %q, want %q", r.Pattern, got, want)
		}
	}
	for pattern := range rows {
		t.Errorf("%s is not a route", pattern)
	}
	for _, e := range errorTable {
		if !regexp.MustCompile(fmt.Sprintf("(?m)^\\| %d \\|.*`%s`", e.status, e.code)).Match(page) {
			t.Errorf("no row has status %d and code %s", e.status, e.code)
		}
	}
}

func declaredNames(r *Route) (names []string) {
	for _, p := range r.parameters {
		names = append(names, p.name)
	}
	if r.request != nil && r.takesJSON() {
		for _, f := range reflect.VisibleFields(r.request) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// documentedNames skips what is in parentheses.
func documentedNames(cell string) (names []string) {
	for _, m := range regexp.MustCompile("\\([^)]*\\)|`(\\w+)`").FindAllStringSubmatch(cell, -1) {
		if m[1] != "" {
			names = append(names, m[1])
		}
	}
	if strings.Contains(cell, "[filters]") {
		for _, term := range traffic.Terms {
			names = append(names, term.Name)
		}
	}
	slices.Sort(names)
	return names
}
