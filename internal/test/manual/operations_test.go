package manual

import (
	"strings"
	"testing"
)

func TestOperationsKeepWhatWasEdited(t *testing.T) {
	page := func(table, list string) string {
		return "Before.\n\n" + operationsHead + table + plainHead + list + "\n\nAfter.\n"
	}
	operations := []Operation{
		{Name: "List", Request: "GET /", Actions: []string{"s3:ListBucket"}},
		{Name: "Put", Actions: []string{"s3:Put"}},
		{Name: "Get", Actions: []string{"s3:Get"}},
		{Name: "Select", Missing: true},
	}
	old := page("| `Gone` | partial | Old. |\n| `Put` (`s3:Old`) | partial | No KMS. |\n", "- Stale.")
	want := page("| `Put` | partial | No KMS. |\n| `Select` (no action) | unsupported | Returns 501. |\n",
		"- `List`: `GET /` (`s3:ListBucket`)\n- `Get`")
	for _, text := range []string{old, want} {
		got, documented, err := listOperations(text, operations)
		if err != nil || got != want || documented[1].Support != "partial" {
			t.Errorf("got %v, %v and:\n%s\nwant:\n%s", documented, err, got, want)
		}
	}
	for _, bad := range []string{"No table.", strings.Replace(old, "No KMS.", "", 1), strings.ReplaceAll(old, "partial", "yes")} {
		if _, _, err := listOperations(bad, operations); err == nil {
			t.Errorf("accepted:\n%s", bad)
		}
	}
}
