// Package apitest tests the console's API on whole nodes.
//
// These tests are not beside package console, because the go command would then compile much of the node a second time.
package apitest

import (
	"os"
	"strings"
	"testing"
)

// listed returns the console's allowed operations or its routes. A test of package console keeps the files current.
func listed(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile("../../testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}
