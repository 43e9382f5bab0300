package apitest

import (
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

func TestS3RouteAllowsOnlyItsOperations(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root, stranger := f.root(), f.newUser("stranger")
	f.put(root, "files", "", "")
	f.put(root, "empty", "", "")
	f.put(root, "files", "a", "object data")
	const object = "bucket=files&key=a"
	link, err := url.Parse(f.link(root, "files", "a"))
	f.Must(err)
	for _, tc := range []struct {
		method, query string
		headers       []string
	}{
		{"GET", object, nil},
		{"GET", object + "&partNumber=1", nil},
		{"GET", object + "&versionId=null&prefix=", nil},
		{"GET", object + "&tagging=&tagging=", nil},
		{"GET", object + ";tagging", nil},
		{"GET", object, []string{"X-HTTP-Method-Override", "HEAD"}},
		{"GET", "bucket=files%2Fa", nil},
		{"GET", "key=files%2Fa", nil},
		{"HEAD", object + "&response-content-type=text/html", nil},
		{"HEAD", object + "&" + link.RawQuery, nil},
		{"HEAD", object + "&AWSAccessKeyId=test-key", nil},
		{"HEAD", object, []string{"X-Amz-Security-Token", link.Query().Get("X-Amz-Security-Token")}},
		{"PUT", "bucket=files&key=b&x-amz-copy-source=files/a", nil},
		{"PUT", "bucket=files&acl=", []string{"X-Amz-Acl", "public-read"}},
		{"DELETE", "bucket=empty&key=", nil},
		{"GET", "Action=GetCallerIdentity", nil},
		{"POST", "", []string{"Content-Type", "application/x-www-form-urlencoded"}},
		{"POST", "bucket=files", []string{"Content-Type", "multipart/form-data; boundary=x"}},
		{"OPTIONS", object, []string{"Origin", "https://example.com", "Access-Control-Request-Method", "GET"}},
	} {
		if r := f.api(root, tc.method, "s3?"+tc.query, "", tc.headers...); r.status != 400 {
			t.Errorf("%+v: %d %s", tc, r.status, r.body)
		}
	}
	f.want(200, f.viaConsole(root, call{method: "HEAD", bucket: "empty"}))

	// A client that is refused in the middle of a large upload gets the reason.
	large := call{method: "PUT", bucket: "files", key: "large", body: strings.Repeat("x", 16<<20)}
	f.want(403, f.viaConsole(stranger, large))
	f.want(401, f.viaConsole(user{}, large))
}

func TestKeysArriveUnchanged(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1, func(cfg *node.Config) { cfg.BaseDomains = []string{"s3.example.com"} })
	root := f.root()
	f.put(root, "files", "", "")
	f.put(root, "other", "", "")
	host := []string{"Host", "other.s3.example.com"}
	for _, key := range []string{
		"a/../b", "b", "./c", "a//b", "/lead", "dir/", "/", "100%", "%2F", "a+b c", "q?x=1&y#z", "*", "${aws:username}", "$", `a\b"<&>`,
		"line\r\nbreak\x01", "日本語/é", strings.Repeat("*", 1024),
	} {
		f.want(200, f.viaConsole(root, call{"PUT", "files", key, "", key, host}))
		for way, r := range map[string]response{
			"signed": f.signed(root, call{method: "GET", bucket: "files", key: key}),
			"ticket": f.get(f.ticket(root, "files", key), host...),
			"link":   f.get(f.link(root, "files", key)),
		} {
			if r.status != 200 || r.body != key {
				t.Errorf("%q, %s: %d %q", key, way, r.status, r.body)
			}
		}
	}
	if link := f.link(root, "files", "a/../b"); strings.Contains(link, "/../") {
		t.Errorf("a browser would normalize %s", link)
	}
	_, port, _ := strings.Cut(f.Addrs(1).S3, ":")
	for host, want := range map[string]string{"console.s3.example.com": "s3.example.com", "nas:9001": "nas", "[::1]:9001": "[::1]"} {
		if got := f.api(root, "GET", "session", "", "Host", host).field("s3_url"); got != "http://"+want+":"+port {
			t.Errorf("the console at %s has the S3 URL %s", host, got)
		}
	}
}
