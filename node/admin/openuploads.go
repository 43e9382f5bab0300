package admin

import (
	"fmt"
	"strings"
)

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

func (u OpenUploads) message() string {
	var named []string
	for _, b := range u.First {
		named = append(named, fmt.Sprintf("%q (%s)", b.Bucket, count(int(b.Uploads), "open upload")))
	}
	more := u.Count - len(named)
	return when(u.Count > 0, fmt.Sprintf("new multipart uploads are refused, because max_open_uploads (%d) is reached in: %s%s",
		u.Limit, strings.Join(named, ", "), when(more > 0, " and "+count(more, "other bucket"))))
}

func (u OpenUploads) commands() (all [][]string) {
	for _, b := range u.First {
		all = append(all, []string{"partctl", "upload", "list", "--bucket", b.Bucket})
	}
	return all
}
