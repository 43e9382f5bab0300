// Package apitest tests the S3 API of whole nodes.
//
// These tests are not beside package s3, because the go command would then compile every package between s3 and the test
// cluster a second time.
package apitest

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

// route is a row of the S3 API's route table.
type route struct {
	Op, Method, Params string
	Bucket, Object     bool // what the route is about
	Built              bool // it has a handler
	Signed             bool // anonymous requests are refused
	Fixed              bool // it is about a setting that cannot be changed
}

// s3Routes returns the route table. A test of package s3 keeps the file current.
func s3Routes(t *testing.T) (routes []route) {
	t.Helper()
	text, err := os.ReadFile("../../testdata/routes.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var r route
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		routes = append(routes, r)
	}
	return routes
}

// qingStorOperations returns the names of the QingStor routes. A test of that package keeps the file current.
func qingStorOperations(t *testing.T) (names []string) {
	t.Helper()
	text, err := os.ReadFile("../../../qingstor/testdata/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		name, _, _ := strings.Cut(line, ":")
		names = append(names, name)
	}
	return names
}
