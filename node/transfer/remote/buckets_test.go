package remote

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestListBucketsIsCompleteOrFails(t *testing.T) {
	const more = "<ContinuationToken>next</ContinuationToken>"
	for end, want := range map[string]string{"": "a b", "<IsTruncated>true</IsTruncated>": "", more: ""} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			name, rest := "b", more
			if r.URL.RequestURI() == "/?continuation-token=next" {
				name, rest = "a", end
			}
			fmt.Fprintf(w, "<ListAllMyBucketsResult><Buckets><Bucket><Name>%s</Name></Bucket></Buckets>%s</ListAllMyBucketsResult>", name, rest)
		}))
		t.Cleanup(server.Close)
		c, err := NewStore(Config{Endpoint: server.URL, AccessKeyID: "id", Secret: "secret"})
		if err != nil {
			t.Fatal(err)
		}
		if list, err := c.ListBuckets(t.Context()); strings.Join(list.Names, " ") != want || (err != nil) != (want == "") {
			t.Errorf("with %q: %v, %v", end, list, err)
		}
	}
}
