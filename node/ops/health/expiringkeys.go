package health

import (
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func expiringKeysMessage(e admin.ExpiringKeys) string {
	var named []string
	for _, k := range e.First {
		named = append(named, fmt.Sprintf("%q (%s)", k.ID, k.Expires.UTC().Format(time.RFC3339)))
	}
	return when(e.Count > 0, "access keys expire within a week: "+words.Some(named, e.Count, ", "))
}
