package admin

import "strings"

func when(is bool, text string) string {
	if !is {
		return ""
	}
	return text
}

func names(nodes []NodeRef) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return strings.Join(all, " ")
}

// list makes an absent list an empty one: [] in JSON, not null.
func list[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}
