package health

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

func missingGrantsMessage(m admin.MissingGrants) string {
	var named []string
	for _, g := range m.First {
		named = append(named, g.Message)
	}
	more := m.Count - len(named)
	return strings.Join(named, "; ") + when(more > 0, "; and "+count(more, "other missing grant"))
}

func missingGrantsCommands(m admin.MissingGrants) (all [][]string) {
	for _, g := range m.First {
		all = append(all, g.Command)
	}
	slices.SortFunc(all, slices.Compare)
	return slices.CompactFunc(all, slices.Equal)
}
