package manifest

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
)

// Quota has the limits of a bucket or user. A nil limit was omitted, and 0 removes one.
type Quota struct{ Bytes, Objects *int64 }

func (v value) quota() (q Quota) {
	if v.node.Kind != yaml.MappingNode {
		if !strings.EqualFold(v.node.Value, "none") {
			v.fail("expected none, or limits such as {bytes: 100GiB, objects: 1000000}")
		}
		return Quota{new(int64), new(int64)}
	}
	if given := v.read(fields{
		"bytes":   optional(&q.Bytes, limit(units.ParseByteLimit, "a size above zero in B, KiB, MiB, GiB or TiB")),
		"objects": optional(&q.Objects, limit(units.ParseCountLimit, "a whole number above zero")),
	}); len(given) == 0 {
		v.fail("bytes or objects is required")
	}
	return q
}

func limit(parse func(string) (int64, error), expected string) func(value) int64 {
	return func(v value) int64 {
		text := v.text()
		n, err := parse(text)
		if err != nil && text != "" {
			v.fail("expected none, or %s", expected)
		}
		return n
	}
}
