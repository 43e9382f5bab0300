package admin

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
