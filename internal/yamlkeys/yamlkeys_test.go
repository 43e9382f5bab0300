package yamlkeys

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestOnlyTheFirstRepeatedKeyIsReported(t *testing.T) {
	for text, want := range map[string]string{
		"a: a\nb: {a: 1}\nc: [x, x]":   "<nil>",
		strings.Repeat("a: 1\n", 5000): `line 2: mapping key "a" already defined at line 1`,
		"mix:\n- do: put\n  do: get\n": `line 3: mapping key "do" already defined at line 2`,
	} {
		var doc yaml.Node
		if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(Check(&doc)); got != want {
			t.Errorf("%.30q: %s", text, got)
		}
	}
}
