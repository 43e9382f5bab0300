package apitest

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

type listing struct {
	IsTruncated bool
	KeyCount    int
	Next        string `xml:"NextMarker"`
	NextToken   string `xml:"NextContinuationToken"`
	Contents    []struct{ Key string }
	Prefixes    []struct{ Prefix string } `xml:"CommonPrefixes"`
}

// names is the keys and prefixes of a page whose names are encoded.
func (l listing) names() (all []string) {
	add := func(name string) {
		name, _ = url.PathUnescape(name)
		all = append(all, name)
	}
	for _, o := range l.Contents {
		add(o.Key)
	}
	for _, p := range l.Prefixes {
		add(p.Prefix)
	}
	slices.Sort(all)
	return all
}

// Both versions of the list go through all keys, whatever the size of a page.
func TestListsByPages(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	keys := []string{"a", "a/b", "a/c d", "a/é+%", "b\x01", "c/", "c/d/e"}
	for _, key := range keys {
		s.must(request{method: "PUT", target: "/bucket/" + strings.ReplaceAll(url.PathEscape(key), "%2F", "/")}, 200)
	}
	for delimiter, want := range map[string][]string{"": keys, "/": {"a", "a/", "b\x01", "c/"}, "/c": {"a", "a/b", "a/c", "a/é+%", "b\x01", "c/", "c/d/e"}} {
		for size := 1; size <= len(keys)+1; size++ {
			query := fmt.Sprint("/bucket?encoding-type=url&max-keys=", size, "&delimiter=", url.QueryEscape(delimiter))
			var v1, v2 []string
			for next, more := "", true; more; {
				page := decode[listing](t, s.must(request{target: query + "&marker=" + next}, 200))
				v1 = append(v1, page.names()...)
				if more = page.IsTruncated; more && delimiter == "" {
					next = page.Contents[len(page.Contents)-1].Key
				} else if more {
					next = page.Next
				}
			}
			for next, more := "", true; more; {
				page := decode[listing](t, s.must(request{target: query + "&list-type=2&continuation-token=" + next}, 200))
				v2 = append(v2, page.names()...)
				if more, next = page.IsTruncated, page.NextToken; more != (next != "") || page.KeyCount != len(page.names()) {
					t.Errorf("page %+v", page)
				}
			}
			for version, got := range map[string][]string{"1": v1, "2": v2} {
				if !slices.Equal(got, want) {
					t.Errorf("version %s, delimiter %q, pages of %d: %q, want %q", version, delimiter, size, got, want)
				}
			}
		}
	}
	if page := decode[listing](t, s.must(request{target: "/bucket?max-keys=0"}, 200)); page.IsTruncated || len(page.names()) != 0 {
		t.Errorf("a page of nothing is %+v", page)
	}
	for _, bad := range []string{"max-keys=-1", "max-keys=x", "list-type=2&continuation-token=x", "list-type=1", "encoding-type=base64"} {
		s.refuses(request{target: "/bucket?" + bad}, 400, "InvalidArgument")
	}
}

func TestDeleteMany(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/a&b"}, 200)
	body := "<Delete><Object><Key>a&amp;b</Key><VersionId>null</VersionId></Object><Object><Key>gone</Key></Object><Object><Key>x</Key><VersionId>7</VersionId></Object></Delete>"
	post := request{method: "POST", target: "/bucket?delete", body: body, header: withMD5(body)}
	a := s.must(post, 200)
	if !strings.Contains(a.body, "<Deleted><Key>a&amp;b</Key><VersionId>null</VersionId></Deleted><Deleted><Key>gone</Key></Deleted><Error><Key>x</Key><VersionId>7</VersionId><Code>InvalidArgument</Code>") {
		t.Error(a.body)
	}
	s.refuses(request{target: "/bucket/a&b"}, 404, "NoSuchKey")
	post.header = nil
	s.refuses(post, 400, "InvalidRequest")
	post.header = withMD5("other")
	s.refuses(post, 400, "BadDigest")
	body = "<Delete>" + strings.Repeat("<Object><Key>k</Key></Object>", 1001) + "</Delete>"
	s.refuses(request{method: "POST", target: "/bucket?delete", body: body, header: withMD5(body)}, 400, "MalformedXML")
}

// A plain page keeps no metadata, so it is full. A page with details ends when those have used its memory.
func TestListsOfObjectsWithMuchMetadata(t *testing.T) {
	testtier.Gate(t)
	const objects = 300
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	long := strings.Repeat("v", 3500)
	header := []string{"X-Amz-Storage-Class: REDUCED_REDUNDANCY", "Content-Disposition: " + long, "Cache-Control: " + long}
	for i := range objects {
		s.must(request{method: "PUT", target: fmt.Sprintf("/bucket/%03d", i), header: header}, 200)
	}
	plain := s.must(request{target: "/bucket?list-type=2"}, 200)
	if page := decode[listing](t, plain); page.KeyCount != objects || strings.Count(plain.body, "REDUCED_REDUNDANCY") != objects {
		t.Errorf("a plain page has %d keys, or lacks their storage class", page.KeyCount)
	}
	var keys []string
	for next, more := "", true; more; {
		page := decode[listing](t, s.must(request{target: "/bucket?list-type=2&metadata=true&continuation-token=" + next}, 200))
		keys, next, more = append(keys, page.names()...), page.NextToken, page.IsTruncated
	}
	if len(slices.Compact(keys)) != objects {
		t.Errorf("the pages with details have %d keys", len(keys))
	}
}
