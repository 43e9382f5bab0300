package health

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

func unexpiredVersionsMessage(u admin.UnexpiredVersions) string {
	var named []string
	for _, b := range u.First {
		named = append(named, fmt.Sprintf("%q (%s, %s)", b.Bucket, count(int(b.NoncurrentObjects), "noncurrent version"), count(int(b.DeleteMarkers), "delete marker")))
	}
	more := u.Count - len(named)
	return when(u.Count > 0, "no lifecycle rule removes the old versions or delete markers of: "+strings.Join(named, ", ")+when(more > 0, " and "+count(more, "other bucket")))
}
