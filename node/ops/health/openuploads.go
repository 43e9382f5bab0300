package health

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

func openUploadsMessage(u admin.OpenUploads) string {
	var named []string
	for _, b := range u.First {
		named = append(named, fmt.Sprintf("%q (%s)", b.Bucket, count(int(b.Uploads), "open upload")))
	}
	more := u.Count - len(named)
	return when(u.Count > 0, fmt.Sprintf("new multipart uploads are refused, because max_open_uploads (%d) is reached in: %s%s",
		u.Limit, strings.Join(named, ", "), when(more > 0, " and "+count(more, "other bucket"))))
}

func openUploadsCommands(u admin.OpenUploads) (all [][]string) {
	for _, b := range u.First {
		all = append(all, []string{"partctl", "upload", "list", "--bucket", b.Bucket})
	}
	return all
}
