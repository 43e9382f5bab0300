package apitest

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

func tagSet(tags ...string) string {
	var b strings.Builder
	for _, t := range tags {
		key, value, _ := strings.Cut(t, "=")
		fmt.Fprintf(&b, "<Tag><Key>%s</Key><Value>%s</Value></Tag>", key, value)
	}
	return "<TagSet>" + b.String() + "</TagSet>"
}

// Tags come with an object or later, and change nothing else of it.
func TestObjectTags(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	const sum = "X-Amz-Checksum-Crc32: NhCmhg=="
	put := func(key string, header ...string) {
		t.Helper()
		s.must(request{method: "PUT", target: "/bucket/" + key, body: "hello", header: append(header, sum)}, 200)
	}
	copied := func(key string, header ...string) {
		t.Helper()
		s.must(request{method: "PUT", target: "/bucket/" + key, header: append(header, "X-Amz-Copy-Source: bucket/object")}, 200)
	}
	has := func(key string, tags ...string) {
		t.Helper()
		if got := s.must(request{target: "/bucket/" + key + "?tagging"}, 200).body; !strings.Contains(got, tagSet(tags...)) {
			t.Errorf("%s has %s, want %q", key, got, tags)
		}
		count := ""
		if len(tags) > 0 {
			count = fmt.Sprint(len(tags))
		}
		if got := s.must(request{method: "HEAD", target: "/bucket/" + key}, 200).header.Get("X-Amz-Tagging-Count"); got != count {
			t.Errorf("%s: %q tags are counted, want %q", key, got, count)
		}
	}
	put("plain", "X-Amz-Tagging: ") // as Velero says that there are none
	has("plain")
	put("object", "X-Amz-Tagging: team=a%20b&stage=")
	has("object", "stage=", "team=a b")
	copied("copy")
	has("copy", "stage=", "team=a b")
	copied("other", "X-Amz-Tagging-Directive: REPLACE", "X-Amz-Tagging: new=1")
	has("other", "new=1")
	copied("none", "X-Amz-Tagging-Directive: REPLACE")
	has("none")

	const mode = "X-Amz-Checksum-Mode: ENABLED"
	modified := func() string {
		return decode[struct {
			At string `xml:"Contents>LastModified"`
		}](t, s.must(request{target: "/bucket?prefix=object"}, 200)).At
	}
	before, at := s.must(request{target: "/bucket/object", header: []string{mode}}, 200), modified()
	s.must(request{method: "PUT", target: "/bucket/object?tagging", body: "<Tagging>" + tagSet("ü=1") + "</Tagging>"}, 200)
	has("object", "ü=1")
	has("copy", "stage=", "team=a b")
	s.must(request{method: "DELETE", target: "/bucket/object?tagging"}, 204)
	has("object")
	after := s.must(request{target: "/bucket/object", header: []string{mode}}, 200)
	if now := modified(); now != at || at == "" {
		t.Errorf("the object was modified at %q, and now at %q", at, now)
	}
	for _, name := range []string{"ETag", "X-Amz-Checksum-Crc32"} {
		if a, b := before.header.Get(name), after.header.Get(name); a != b || a == "" {
			t.Errorf("%s was %q and is %q", name, a, b)
		}
	}
	if after.body != "hello" {
		t.Errorf("the object is %q", after.body)
	}

	upload := "/bucket/large?uploadId=" + decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/large?uploads", header: []string{"X-Amz-Tagging: of=upload"}}, 200)).ID
	etag := s.must(request{method: "PUT", target: upload + "&partNumber=1", body: "part"}, 200).header.Get("ETag")
	s.must(request{method: "POST", target: upload, body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"}, 200)
	has("large", "of=upload")

	for _, method := range []string{"GET", "PUT", "DELETE"} {
		s.refuses(request{method: method, target: "/bucket/missing?tagging", body: map[string]string{"PUT": emptyTags}[method]}, 404, "NoSuchKey")
	}
}

func TestTagsHaveLimits(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/object"}, 200)
	var many []string
	for i := range 11 {
		many = append(many, fmt.Sprint("k", i, "=", strings.Repeat("ü", 256)))
	}
	for name, tc := range map[string]struct {
		tags   []string
		status int
	}{
		"ten long ones": {many[:10], 200},
		"eleven":        {many, 400},
		"a long key":    {[]string{strings.Repeat("k", 129) + "=1"}, 400},
		"a long value":  {[]string{"k=" + strings.Repeat("v", 257)}, 400},
		"no key":        {[]string{"=1"}, 400},
		"one twice":     {[]string{"k=1", "k=2"}, 400},
		"Amazon's":      {[]string{"aws:k=1"}, 400},
		"a star":        {[]string{"k=*"}, 400},
		"all signs":     {[]string{"k=+-=._:/@ "}, 200},
	} {
		var form []string
		for _, tag := range tc.tags {
			key, value, _ := strings.Cut(tag, "=")
			form = append(form, url.QueryEscape(key)+"="+url.QueryEscape(value))
		}
		for _, r := range []request{
			{method: "PUT", target: "/bucket/object?tagging", body: "<Tagging>" + tagSet(tc.tags...) + "</Tagging>"},
			{method: "PUT", target: "/bucket/object", header: []string{"X-Amz-Tagging: " + strings.Join(form, "&")}},
		} {
			if a := s.do(r); a.status != tc.status || tc.status == 400 && a.code() != "InvalidTag" {
				t.Errorf("%s: %s = %d %s, want %d", name, r.target, a.status, a.body, tc.status)
			}
		}
	}
	s.refuses(request{method: "PUT", target: "/bucket/object", header: []string{"X-Amz-Tagging: a=%zz"}}, 400, "InvalidArgument")
	s.refuses(request{method: "PUT", target: "/bucket/object?tagging", body: "<Tagging>"}, 400, "MalformedXML")
}
