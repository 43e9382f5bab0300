package console

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
)

var update = flag.Bool("update", false, "update the lists in testdata")

// internal/apitest reads these lists to check that it tests every allowed operation and every route.
func TestTheListsAreCurrent(t *testing.T) {
	for path, entries := range map[string][]string{
		"testdata/operations.txt": operations,
		"testdata/routes.txt":     NewHandler(Config{}).(*handler).patterns,
	} {
		manual.CheckGenerated(t, path, strings.Join(slices.Sorted(slices.Values(entries)), "\n")+"\n", *update)
	}
}
