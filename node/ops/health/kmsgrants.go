package health

import (
	"slices"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func missingGrantsMessage(m admin.MissingGrants) string {
	var named []string
	for _, g := range m.First {
		named = append(named, g.Message)
	}
	return words.Some(named, m.Count, "; ")
}

func missingGrantsCommands(m admin.MissingGrants) (all [][]string) {
	for _, g := range m.First {
		all = append(all, g.Command)
	}
	slices.SortFunc(all, slices.Compare)
	return slices.CompactFunc(all, slices.Equal)
}
