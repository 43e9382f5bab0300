package manual

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Operation is an operation of the S3 or QingStor API.
type Operation struct {
	Name    string
	Actions []string // the policy actions that it needs
	Request string   // shown if it is set
	Missing bool     // it has no handler
	// Support is "supported", "partial" or "unsupported". It and Difference are edited in the page.
	Support, Difference string
}

const (
	operationsHead = "| operation | support | difference |\n|---|---|---|\n"
	plainHead      = "\nThese operations are supported without differences:\n\n"
)

var operationRow = regexp.MustCompile("(?m)^\\| `(\\w+)`[^|]* \\| (\\w+) \\|(.*)\\|$")

// CheckOperations checks that a reference page lists exactly these operations, or with update
// rewrites its list. It returns them with the support level and difference that the page gives.
func CheckOperations(t testing.TB, path string, operations []Operation, update bool) []Operation {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page, operations, err := listOperations(string(text), operations)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	CheckGenerated(t, path, page, update)
	return operations
}

// listOperations replaces the table of operations that have a difference, and the list of the
// others that follows it.
func listOperations(page string, operations []Operation) (string, []Operation, error) {
	before, rest, hasTable := strings.Cut(page, operationsHead)
	oldTable, rest, hasList := strings.Cut(rest, plainHead)
	if !hasTable || !hasList {
		return "", nil, fmt.Errorf("want %q and then %q", operationsHead, plainHead)
	}
	_, after, _ := strings.Cut(rest, "\n\n")
	edited := map[string]Operation{}
	for _, row := range operationRow.FindAllStringSubmatch(oldTable, -1) {
		edited[row[1]] = Operation{Support: row[2], Difference: strings.TrimSpace(row[3])}
	}
	var table, list strings.Builder
	operations = slices.Clone(operations)
	for i := range operations {
		op := &operations[i]
		op.Support, op.Difference = cmp.Or(edited[op.Name].Support, "supported"), edited[op.Name].Difference
		if op.Missing {
			op.Support, op.Difference = "unsupported", cmp.Or(op.Difference, "Returns 501.")
		}
		switch {
		case op.Support == "supported" && op.Difference == "":
			fmt.Fprintf(&list, "- %s\n", op.title())
		case op.Difference == "" || !slices.Contains([]string{"supported", "partial", "unsupported"}, op.Support):
			return "", nil, fmt.Errorf("%s: want supported, or partial or unsupported with the difference", op.Name)
		default:
			fmt.Fprintf(&table, "| %s | %s | %s |\n", op.title(), op.Support, op.Difference)
		}
	}
	return before + operationsHead + table.String() + plainHead + list.String() + "\n" + after, operations, nil
}

// title is the name and request of the operation, and its policy actions unless it needs only the one of its own name.
func (op Operation) title() string {
	title := "`" + op.Name + "`"
	if op.Request != "" {
		title += ": `" + op.Request + "`"
	}
	switch {
	case len(op.Actions) == 0:
		return title + " (no action)"
	case len(op.Actions) == 1 && strings.EqualFold(op.Actions[0], "s3:"+op.Name):
		return title
	}
	return title + " (`" + strings.Join(op.Actions, "`, `") + "`)"
}

// CheckGenerated checks that a file has this text, or with update writes it.
func CheckGenerated(t testing.TB, path, want string, update bool) {
	t.Helper()
	text, err := os.ReadFile(path)
	switch {
	case err == nil && string(text) == want:
	case !update:
		t.Errorf("%s is not current: run make generate", path)
	default:
		if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
