package admin

import (
	"fmt"
	"strings"
)

// UnexpiredVersions describes the buckets that consist mostly of noncurrent versions or delete
// markers, and have no lifecycle rule that removes them.
type UnexpiredVersions struct {
	Count int               `json:"count"`
	First []UnexpiredBucket `json:"first"` // the first NamedUnexpiredBuckets by name
}

// NamedUnexpiredBuckets is how many buckets a status names.
const NamedUnexpiredBuckets = 3

// UnexpiredBucket is one such bucket. Support bundles hash its name, which they recognize by its
// field name and by its quotes in a message.
type UnexpiredBucket struct {
	Bucket            string `json:"bucket"`
	NoncurrentObjects int64  `json:"noncurrent_objects"`
	DeleteMarkers     int64  `json:"delete_markers"`
}

func (u UnexpiredVersions) message() string {
	var named []string
	for _, b := range u.First {
		named = append(named, fmt.Sprintf("%q (%s, %s)", b.Bucket, count(int(b.NoncurrentObjects), "noncurrent version"), count(int(b.DeleteMarkers), "delete marker")))
	}
	more := u.Count - len(named)
	return when(u.Count > 0, "no lifecycle rule removes the old versions or delete markers of: "+strings.Join(named, ", ")+when(more > 0, " and "+count(more, "other bucket")))
}
