package s3_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/node/api/s3"
)

var update = flag.Bool("update", false, "update docs/reference/s3.md and the lists of routes in testdata")

// TestDocumentedOperations checks that the reference lists every route. The support level and the
// difference are edited in the document, but a route without a handler is always unsupported.
// tests/released reads routes.txt to check that no route of a release is gone, and internal/apitest reads
// routes.jsonl to check that it tests every route.
func TestDocumentedOperations(t *testing.T) {
	var (
		operations   []manual.Operation
		built, table strings.Builder
	)
	routes := s3.Routes()
	for _, r := range routes {
		op := manual.Operation{Name: r.Op, Missing: !r.Built}
		for _, a := range r.Actions {
			op.Actions = append(op.Actions, a.String())
		}
		operations = append(operations, op)
		if err := json.NewEncoder(&table).Encode(r); err != nil {
			t.Fatal(err)
		}
		if r.Built {
			fmt.Fprintf(&built, "%s: %s\n", r.Op, requestOf(r))
		}
	}
	manual.CheckGenerated(t, "testdata/routes.txt", built.String(), *update)
	manual.CheckGenerated(t, "testdata/routes.jsonl", table.String(), *update)
	for i, op := range manual.CheckOperations(t, "../../../docs/reference/s3.md", operations, *update) {
		if r := routes[i]; r.Fixed && (op.Support == "supported" || r.Method == "PUT" && op.Support != "unsupported") {
			t.Errorf("%s is documented as %s, but its feature cannot be enabled", r.Op, op.Support)
		}
	}
}

func requestOf(r s3.Route) string {
	request := cmp.Or(r.Method, "any") + " /"
	if r.Bucket {
		request += "<bucket>"
	}
	if r.Object {
		request += "/<key>"
	}
	if r.Params != "" {
		request += "?" + strings.ReplaceAll(r.Params, " ", "&")
	}
	return request
}
