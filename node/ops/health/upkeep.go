package health

import (
	"fmt"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// namedLapses is how many nodes a message names: all may have the same certificate.
const namedLapses = 3

// lapsesMessage describes the problem and the affected nodes. It returns "" if there are none.
func lapsesMessage(l admin.Lapses, what string) string {
	var named []string
	for _, one := range l[:min(len(l), namedLapses)] {
		named = append(named, fmt.Sprintf("%s (%s)", one.Name, one.Detail))
	}
	return when(len(l) > 0, what+": "+words.Some(named, len(l), ", "))
}

func lapsesNodes(l admin.Lapses) (all []admin.NodeRef) {
	for _, one := range l {
		all = append(all, one.NodeRef)
	}
	return all
}
