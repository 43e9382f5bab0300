package objects

import (
	"maps"
	"strings"
	"testing"
)

func TestAPageKeepsOnlyWhatItsQueryAsksFor(t *testing.T) {
	headers, tags := Headers{"shown": "1", "long": strings.Repeat("x", 5000)}, Tags{"a": strings.Repeat("x", 200)}
	q := ListQuery{Limit: 1000, MaxBytes: 5000}
	if bytes := q.trim("key", &headers, &tags); !q.isFull(1, bytes) || len(headers) != 2 || len(tags) != 1 {
		t.Errorf("a whole entry takes %d bytes", bytes)
	}
	q.OnlyHeader = func(name string) bool { return name == "shown" }
	if bytes := q.trim("key", &headers, &tags); bytes > 100 || !maps.Equal(headers, Headers{"shown": "1"}) || tags != nil {
		t.Errorf("a trimmed entry takes %d bytes, with %.20q and %.20q", bytes, headers, tags)
	}
}
