package apitest

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

var detailedListings = []string{"?metadata=true", "?metadata=true&list-type=2", "?metadata=true&versions"}

type detailedEntry struct {
	Key, UserTags string
	UserMetadata  struct {
		Who string `xml:"X-Amz-Meta-Who"`
	}
}

type detailedPage struct {
	Contents, Version []detailedEntry
	Prefixes          []string `xml:"CommonPrefixes>Prefix"`
	IsTruncated       bool

	NextMarker, NextContinuationToken, NextKeyMarker string
	NextVersion                                      string `xml:"NextVersionIdMarker"`
}

// entries returns KEY:WHO:TAGS for each object, and then the prefixes.
func (p detailedPage) entries() (all []string) {
	for _, e := range slices.Concat(p.Contents, p.Version) {
		all = append(all, e.Key+":"+e.UserMetadata.Who+":"+e.UserTags)
	}
	return append(all, p.Prefixes...)
}

func TestListingsWithMetadata(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	l.index()
	l.must(call("PUT", "/a", "x", "Content-Type: text/plain", "X-Amz-Meta-Who: <me>", "X-Amz-Meta-A&b: 1", "X-Amz-Tagging: keep=yes&a%20b=c%2Bd"), 200)
	l.must(call("PUT", "/b", "x", "X-Amz-Meta-Who: me", "X-Amz-Server-Side-Encryption: AES256"), 200)
	l.must(call("PUT", "/c", "x", "X-Amz-Meta-Who: me", "X-Amz-Tagging: k=v", ownKey+"Algorithm: AES256", ownKey+"Key: "+keyX, ownKey+"Key-Md5: "+keyXMD5), 200)
	for _, query := range detailedListings {
		l.expect(overS3(call("GET", query, ""), 200,
			"<UserMetadata><X-Amz-Meta-A_x0026_b>1</X-Amz-Meta-A_x0026_b><X-Amz-Meta-Who>&lt;me&gt;</X-Amz-Meta-Who><content-type>text/plain</content-type></UserMetadata>",
			"<UserTags>a%20b=c%2Bd&amp;keep=yes</UserTags>",
			"<X-Amz-Meta-Who>me</X-Amz-Meta-Who><X-Amz-Server-Side-Encryption>AES256<",
			"<UserMetadata><"+ownKey+"Algorithm>AES256</"+ownKey+"Algorithm></UserMetadata><UserTags>k=v<"))
		l.Must(xml.Unmarshal([]byte(l.must(call("GET", query, ""), 200).body), new(detailedPage)))
		l.refuses(call("GET", strings.Replace(query, "true", "yes", 1), ""), 400, "InvalidArgument")
		if body := l.must(call("GET", strings.Replace(query, "true", "false", 1), ""), 200).body; strings.Contains(body, "<User") {
			t.Errorf("metadata=false returns %s", body)
		}
	}
}

func TestMetadataCannotBeAddedToAVersion2URL(t *testing.T) {
	s := newBucket(t)
	mac := hmac.New(sha1.New, []byte(testSecret))
	mac.Write([]byte("GET\n\n\n4000000000\n/mybucket/"))
	signed := url.Values{"AWSAccessKeyId": {testKey}, "Expires": {"4000000000"}, "Signature": {base64.StdEncoding.EncodeToString(mac.Sum(nil))}}
	for added, status := range map[string]int{"&metadata=false": 200, "&metadata=true": 403} {
		s.must(request{target: "/mybucket/", spoil: func(r *http.Request) { r.Header, r.URL.RawQuery = http.Header{}, signed.Encode()+added }}, status)
	}
}

func TestListedMetadataNeedsPermissionOnEachVersion(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	l.enableLock()
	put := func(key, who string) string {
		return l.prepare(viaS3, call("PUT", "/k"+key, "x", "X-Amz-Meta-Who: "+who, "X-Amz-Tagging: t="+who)).header.Get("X-Amz-Version-Id")
	}
	old := put("a", "old")
	put("a", "new")
	put("b", "b")
	l.prepare(viaS3, call("PUT", "/kb?legal-hold", holdOf("ON")))
	l.prepare(viaS3, call("PUT", "/kb?retention", retentionOf(governance, date)))
	allow := func(action, condition string) string { return rule("Allow", l.user.id, action, condition) }
	for _, tc := range []struct {
		rules     []string
		a, old, b string
		lock      int // headers
	}{
		{nil, ":", ":", ":", 0},
		{[]string{allow("GetObject:*", "")}, "new:", ":", "b:", 0},
		{[]string{allow("GetObjectTagging:kb", "")}, ":", ":", ":t=b", 0},
		{[]string{allow("*", ""), rule("Deny", l.user.id, "*:ka", "")}, ":", ":", "b:t=b", 3},
		{[]string{allow("GetObject:*", `"StringEquals":{"s3:ExistingObjectTag/t":"new"}`)}, "new:", ":", ":", 0},
		{[]string{allow("GetObjectVersionTagging:*", `"StringEquals":{"s3:ExistingObjectTag/t":"old"}`)}, ":", ":t=old", ":", 0},
		{[]string{allow("GetObjectVersion:*", `"StringEquals":{"s3:VersionId":"`+old+`"}`)}, ":", "old:", ":", 0},
	} {
		l.setPolicy(l.bucket, append(tc.rules, allow("ListBucket", ""), allow("ListBucketVersions", ""))...)
		for _, query := range detailedListings {
			want := []string{"ka:" + tc.a, "kb:" + tc.b}
			if strings.Contains(query, "versions") {
				want = slices.Insert(want, 1, "ka:"+tc.old)
			}
			a := l.send(l.user, viaS3, call("GET", query+"&prefix=k", ""))
			if got := decode[detailedPage](t, a).entries(); !slices.Equal(got, want) || strings.Count(a.body, "<x-amz-object-lock-") != tc.lock {
				t.Errorf("%s with %s: got %q, want %q and %d lock headers in %s", query, tc.rules, got, want, tc.lock, a.body)
			}
		}
	}
}

// The first pass is limited by the stubs that a page may describe, and the second by its size.
func TestShortPagesWithMetadataSkipNothing(t *testing.T) {
	for _, query := range detailedListings {
		t.Run(query, func(t *testing.T) {
			l := newStubLab(t, metadata.MigrationRequest{})
			var versions []foreignVersion
			var want []string
			for i := range 170 {
				v := describedAs(fmt.Sprintf("%03d", i), "", "x")
				object.Attributes(v.Headers).SetUser("large", strings.Repeat("&", 1400))
				versions = append(versions, v, describedAs(v.key+"/below", "", "x"))
				want = append(want, v.key+"/", v.key+":me:public=yes")
			}
			l.index(versions...)
			for pass := range 2 {
				first := decode[detailedPage](t, l.must(call("GET", query+"&delimiter=/", ""), 200))
				if n := l.called("Describe"); n != []int{128, 170}[pass] {
					t.Errorf("pass %d: %d stubs were described", pass, n)
				}
				next := url.Values{
					"marker": {first.NextMarker}, "continuation-token": {first.NextContinuationToken},
					"key-marker": {first.NextKeyMarker}, "version-id-marker": {first.NextVersion},
				}
				second := decode[detailedPage](t, l.must(call("GET", query+"&delimiter=/&"+next.Encode(), ""), 200))
				got := append(first.entries(), second.entries()...)
				if slices.Sort(got); !first.IsTruncated || second.IsTruncated || !slices.Equal(got, want) {
					t.Errorf("pass %d: truncated %t and %t, with %q", pass, first.IsTruncated, second.IsTruncated, got)
				}
			}
		})
	}
}

func TestStubsAreNeverListedWithoutTheirTags(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	l.index(describedAs("a", "", "x"), describedAs("b", "", "x"))
	l.must(call("PUT", "?policy", bucketPolicy("mybucket", rule("Allow", "*", "ListBucket", ""),
		rule("Allow", "*", "GetObject:b", `"StringEquals":{"s3:ExistingObjectTag/public":"yes"}`))), 204)
	listA, listB := call("GET", "?metadata=true&prefix=a", ""), call("GET", "?metadata=true&prefix=b", "")

	l.inject(sourceFault{err: errors.New("source.internal is switched off")})
	l.expect(overS3(listA, 503), overS3(anonymous(listB), 503), overS3(anonymous(listA), 200, "</Owner></Contents>"))

	l.inject(sourceFault{before: func() { l.do(call("PUT", "/a", "new", "X-Amz-Tagging: k=new")) }})
	l.expect(overS3(listA, 200, "<Size>3<", "<UserTags>k=new<"), overS3(anonymous(listB), 200, "<X-Amz-Meta-Who>me<"))
}
