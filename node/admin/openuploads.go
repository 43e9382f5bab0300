package admin

// OpenUploads describes the buckets that have reached max_open_uploads.
type OpenUploads struct {
	Limit int             `json:"limit"` // on the node that reports
	Count int             `json:"count"` // of buckets
	First []BucketUploads `json:"first"` // the first few by name
}

// BucketUploads is one such bucket. Support bundles hash its name, which they recognize by its field name and by its
// quotes in a message.
type BucketUploads struct {
	Bucket  string `json:"bucket"`
	Uploads int64  `json:"uploads"`
}
