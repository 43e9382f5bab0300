package health

import (
	"fmt"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func unexpiredVersionsMessage(u admin.UnexpiredVersions) string {
	var named []string
	for _, b := range u.First {
		named = append(named, fmt.Sprintf("%q (%s, %s)", b.Bucket, words.Count(int(b.NoncurrentObjects), "noncurrent version"), words.Count(int(b.DeleteMarkers), "delete marker")))
	}
	return when(u.Count > 0, "no lifecycle rule removes the old versions or delete markers of: "+words.Some(named, u.Count, ", "))
}
