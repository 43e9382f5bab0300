package health

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// restoringBuckets describes the restores that are stalled, or the others.
func restoringBuckets(s *admin.Status, stalled bool) string {
	var all []string
	for _, r := range s.Restores {
		switch {
		case stalled && r.Problem != "":
			all = append(all, fmt.Sprintf("the restore of bucket %q is stalled: %s", r.Bucket, r.Problem))
		case !stalled && r.Problem == "":
			all = append(all, fmt.Sprintf("bucket %q is being restored (%s checked)", r.Bucket, words.Count(int(r.Checked), "key")))
		}
	}
	return strings.Join(all, "; ")
}
