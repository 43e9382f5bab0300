package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func expiringKeysMessage(e admin.ExpiringKeys) string {
	var named []string
	for _, k := range e.First {
		named = append(named, fmt.Sprintf("%q (%s)", k.ID, k.Expires.UTC().Format(time.RFC3339)))
	}
	more := e.Count - len(named)
	return when(e.Count > 0, "access keys expire within a week: "+strings.Join(named, ", ")+when(more > 0, " and "+count(more, "other key")))
}
