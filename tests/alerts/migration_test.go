package alerts

import (
	"io"
	"net/http"
	"net/http/httptest"

	"github.com/partstore/partstore/node/admin"
)

// failingMigration has a source that fails after the first page of its listing.
func failingMigration(x *trial) func() {
	x.nodes(1)
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("start-after") {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		io.WriteString(w, "<ListBucketResult><IsTruncated>true</IsTruncated><Contents><Key>k</Key><LastModified>2020-01-01T00:00:00Z</LastModified></Contents></ListBucketResult>")
	}))
	x.Cleanup(source.Close)
	x.await("a target", func() error {
		_, err := x.admin().AddTarget(x.Context(), admin.TargetRequest{Name: "old", Type: "s3", URL: &source.URL, Bucket: new("old"), AccessKeyID: new("id"), Secret: new("secret")})
		return err
	})
	x.partctl("migrate", "start", "--from", "old", "--bucket", "photos")
	return func() { x.partctl("migrate", "cancel", "--bucket", "photos", "--yes") }
}
