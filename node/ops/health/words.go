package health

import (
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// list makes an absent list an empty one: [] in JSON, not null.
func list[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

func when(is bool, text string) string {
	if !is {
		return ""
	}
	return text
}

func names(nodes []admin.NodeRef) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return strings.Join(all, " ")
}
