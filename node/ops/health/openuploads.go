package health

import (
	"fmt"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func openUploadsMessage(u admin.OpenUploads) string {
	var named []string
	for _, b := range u.First {
		named = append(named, fmt.Sprintf("%q (%s)", b.Bucket, words.Count(int(b.Uploads), "open upload")))
	}
	return when(u.Count > 0, fmt.Sprintf("new multipart uploads are refused, because max_open_uploads (%d) is reached in: %s",
		u.Limit, words.Some(named, u.Count, ", ")))
}

func openUploadsCommands(u admin.OpenUploads) (all [][]string) {
	for _, b := range u.First {
		all = append(all, []string{"partctl", "upload", "list", "--bucket", b.Bucket})
	}
	return all
}
