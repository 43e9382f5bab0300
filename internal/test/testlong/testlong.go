// Package testlong keeps long tests out of a plain "go test ./...".
package testlong

import (
	"flag"
	"testing"
)

// SkipUnlessSelected skips a test unless the flag -run has selected it. Call it first in a test that takes several seconds.
// The gate runs all such tests, with "-run .".
func SkipUnlessSelected(t testing.TB) {
	t.Helper()
	if flag.Lookup("test.run").Value.String() == "" {
		t.Skip(`opt-in: a long test; select it with -run, or all tests with "-run ."`)
	}
}
