package main

import (
	"slices"
	"strings"
	"testing"
)

// Every user of a machine can see the arguments of a process, but only its owner can see its environment.
func TestTheTokenLeavesTheProcessList(t *testing.T) {
	for _, tc := range []struct{ args, want, env string }{
		{"partd join a --token secret --data-dir d", "partd join a --data-dir d", "PARTSTORE_JOIN_TOKEN=secret"},
		{"partd join --token=secret a", "partd join a", "PARTSTORE_JOIN_TOKEN=secret"},
		{"partd join a --token", "partd join a --token", ""},
		{"partd join a --token=", "partd join a --token=", ""},
		{"partd join a", "partd join a", ""},
		{"partd serve --token secret", "partd serve --token secret", ""},
		{"partd", "partd", ""},
	} {
		args, environ, hidden := hideToken(strings.Fields(tc.args), []string{"HOME=/"})
		if got := strings.Join(args, " "); got != tc.want || hidden != (tc.env != "") || hidden && !slices.Equal(environ, []string{"HOME=/", tc.env}) {
			t.Errorf("%s: %s with %q, %t", tc.args, got, environ, hidden)
		}
	}
}
