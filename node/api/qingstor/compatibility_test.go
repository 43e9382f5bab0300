package qingstor

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
)

var update = flag.Bool("update", false, "update docs/reference/qingstor.md and testdata/routes.txt")

const compatibilityFile = "../../../docs/reference/qingstor.md"

// findTable finds the table with that first line: what is before its rows, they
// themselves, and what follows.
func findTable(t *testing.T, text, head string) (before string, rows [][]string, after string) {
	t.Helper()
	before, rest, found := strings.Cut(text, head+"\n")
	rule, rest, _ := strings.Cut(rest, "\n")
	if !found || !strings.HasPrefix(rule, "|--") {
		t.Fatalf("docs/reference/qingstor.md has no table %q", head)
	}
	before += head + "\n" + rule + "\n"
	for strings.HasPrefix(rest, "|") {
		var line string
		line, rest, _ = strings.Cut(rest, "\n")
		cells := strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "|"), "|"), " | ")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		rows = append(rows, cells)
	}
	return before, rows, rest
}

// check compares the document with what the tables of the server say, or with
// -update writes it. What only people can say of a row stays with the row.
func check(t *testing.T, head string, generate func(old [][]string) [][]string) {
	t.Helper()
	text, err := os.ReadFile(compatibilityFile)
	if err != nil {
		t.Fatal(err)
	}
	before, old, after := findTable(t, string(text), head)
	var b strings.Builder
	b.WriteString(before)
	for _, row := range generate(old) {
		b.WriteString("| " + strings.Join(row, " | ") + " |\n")
	}
	b.WriteString(after)
	switch {
	case b.String() == string(text):
	case *update:
		if err := os.WriteFile(compatibilityFile, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		_, want, _ := findTable(t, b.String(), head)
		for _, row := range want {
			if !slices.ContainsFunc(old, func(o []string) bool { return slices.Equal(o, row) }) {
				t.Errorf("docs/reference/qingstor.md lacks the row %q", row)
			}
		}
		t.Errorf("the table %q is not as the server has it: make generate", head)
	}
}

// rowStarting is the row with these first cells, nil if there is none.
func rowStarting(rows [][]string, cells ...string) []string {
	for _, row := range rows {
		if len(row) > len(cells) && slices.Equal(row[:len(cells)], cells) {
			return row
		}
	}
	return nil
}

// The tests of the S3 API read routes.txt, and tests/released checks with it that no route of a
// release is gone. A request that is edited there, to show its parameters, is kept.
func TestDocumentedOperations(t *testing.T) {
	const file = "testdata/routes.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	edited := map[string]string{}
	for line := range strings.Lines(string(text)) {
		op, request, _ := strings.Cut(strings.TrimSpace(line), ": ")
		edited[op] = request
	}
	var (
		operations []manual.Operation
		list       strings.Builder
	)
	for _, r := range routes {
		path := map[level]string{serviceLevel: "/", bucketLevel: "/<bucket>", objectLevel: "/<key>"}[r.level]
		request := cmp.Or(edited[r.op], r.method+" "+path)
		fmt.Fprintf(&list, "%s: %s\n", r.op, request)
		operations = append(operations, manual.Operation{Name: r.op, Request: request, Actions: documentedAction(r)})
	}
	manual.CheckGenerated(t, file, list.String(), *update)
	manual.CheckOperations(t, compatibilityFile, operations, *update)
}

// documentedAction is the S3 action that a route needs on its own bucket or key, if any.
func documentedAction(r route) []string {
	switch r.op { // authorized once the body is read
	case "post_object":
		return []string{"s3:PutObject"}
	case "delete_multiple_objects":
		return []string{"s3:DeleteObject"}
	}
	if names := r.names.List(); len(names) > 0 {
		return []string{names[0].String()}
	}
	return nil
}

func TestDocumentedErrors(t *testing.T) {
	check(t, "| status | code | when |", func(old [][]string) (rows [][]string) {
		for _, e := range append(slices.Clone(errorTable), internalError) {
			status, code := strconv.Itoa(e.status), "`"+e.code+"`"
			if rowStarting(rows, status, code) != nil {
				continue
			}
			when := e.message + "."
			if row := rowStarting(old, status, code); row != nil {
				when = row[2]
			}
			rows = append(rows, []string{status, code, when})
		}
		slices.SortFunc(rows, slices.Compare)
		return rows
	})
}
