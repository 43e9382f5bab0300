package apitest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

const versioned = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

func TestHistoryNeedsPermissionToListVersions(t *testing.T) {
	testtier.Gate(t)
	onOneNodeAndThree(t, func(t *testing.T, f, other *fixture) {
		owner, stranger := f.newUser("owner"), f.newUser("stranger")
		scoped := f.newKey(admin.KeyRequest{User: "usr-owner", Scope: `{"Statement":[{"Effect":"Allow","Action":"s3:ListBucket","Resource":"*"},
			{"Effect":"Allow","Action":"s3:ListBucketVersions","Resource":"*","Condition":{"StringLike":{"s3:prefix":"in/*"}}}]}`})
		f.put(owner, "past", "", "")
		f.put(owner, "past", "in/old", "data")
		f.want(409, other.api(owner, "GET", "history?bucket=past", ""))
		f.want(200, f.signed(owner, call{method: "PUT", bucket: "past", query: "versioning=", body: versioned}))
		if got := f.want(200, other.api(scoped, "GET", "history?bucket=past&prefix=in/", "")).body; !strings.Contains(got, `"in/old"`) {
			t.Errorf("the listing is %s", got)
		}
		f.want(403, other.api(scoped, "GET", "history?bucket=past", ""))
		f.want(403, other.api(stranger, "GET", "history?bucket=past&prefix=in/", ""))
		f.want(403, other.post(owner, "admin/v1/bucket/restore", fields{"bucket": "past", "to": time.Now()}))
		f.want(404, other.api(owner, "GET", "history?bucket=missing", ""))
		for _, query := range []string{"at=yesterday", "at=2999-01-01T00:00:00Z", "at=0001-01-01T00:00:00Z", "bucket=past", "x=1", "after=" + strings.Repeat("a", 1025)} {
			f.want(400, other.api(owner, "GET", "history?bucket=past&"+query, ""))
		}
	})
}

func TestHistoryHasPages(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	u := f.root()
	f.put(u, "past", "", "")
	for i := range 201 {
		f.put(u, "past", fmt.Sprintf("%03d/a", i), "")
	}
	f.want(200, f.signed(u, call{method: "PUT", bucket: "past", query: "versioning=", body: versioned}))
	for _, want := range []struct {
		after, next string
		entries     int
	}{{"", "199/", 200}, {"199/", "", 1}, {"000/", "", 200}} {
		var page struct {
			Entries []struct{}
			Next    string
		}
		f.Must(json.Unmarshal([]byte(f.want(200, f.api(u, "GET", "history?bucket=past&after="+url.QueryEscape(want.after), "")).body), &page))
		if len(page.Entries) != want.entries || page.Next != want.next {
			t.Errorf("%+v: got %d entries and next %q", want, len(page.Entries), page.Next)
		}
	}
}
