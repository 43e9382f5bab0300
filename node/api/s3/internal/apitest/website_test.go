package apitest

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
)

const (
	siteIndex    = "<IndexDocument><Suffix>index.html</Suffix></IndexDocument>"
	siteError    = "<ErrorDocument><Key>404.html</Key></ErrorDocument>"
	siteRedirect = "X-Amz-Website-Redirect-Location"
	whenMissing  = "<Condition><HttpErrorCodeReturnedEquals>404</HttpErrorCodeReturnedEquals></Condition>"
	singlePage   = "<Redirect><HttpRedirectCode>200</HttpRedirectCode><ReplaceKeyWith>index.html</ReplaceKeyWith></Redirect>"
)

func siteOf(inner string) string { return "<WebsiteConfiguration>" + inner + "</WebsiteConfiguration>" }

func routed(rules ...string) string {
	return siteIndex + "<RoutingRules><RoutingRule>" + strings.Join(rules, "</RoutingRule><RoutingRule>") + "</RoutingRule></RoutingRules>"
}

// visit expects a status, and a text as the location or in the body. The request has the owner's
// signature, which must make no difference.
func (l *permissionLab) visit(r request, status int, text string) http.Header {
	l.T.Helper()
	r.host = cmp.Or(r.host, l.bucket+".web.test")
	resp, err := client.Do(r.build(l.T, "http://"+l.last.Website))
	l.Must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	l.Must(err)
	if location := resp.Header.Get("Location"); resp.StatusCode != status || location != l.fill(text) && !strings.Contains(string(body), text) {
		l.T.Errorf("%s %s%s = %d %q %q, want %d %q", r.method, r.host, r.target, resp.StatusCode, location, body, status, text)
	}
	return resp.Header
}

func page(target string, header ...string) request { return request{target: target, header: header} }

func (l *permissionLab) publishSite() {
	for _, key := range []string{"index.html", "404.html", "a%20b/index.html", "private/index.html", "/other.test/index.html", "x%0D%0Ay/index.html"} {
		l.prepare(viaS3, call("PUT", "/"+key, "["+key+"]"))
	}
	l.setSite(siteIndex + siteError)
	l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", ""), rule("Deny", "*", "GetObject:private/*", ""))
}

func (l *permissionLab) setSite(inner string) {
	l.prepare(viaS3, call("PUT", "?website", siteOf(inner)))
}

func TestWebsite(t *testing.T) {
	log := filepath.Join(t.TempDir(), "access.log")
	l := newPermissionLabOf(t, 1, func(c *node.Config) {
		c.WebsiteListen, c.WebsiteDomains, c.ConsoleURL = "127.0.0.1:0", []string{"web.test"}, "https://console.web.test"
		c.AccessLog, c.AccessLogPath = "errors", log
	})
	for name, test := range map[string]func(*permissionLab){
		"configuration": siteConfiguration, "pages": sitePages, "permissions": sitePermissions,
		"rules": siteRules, "hosts": siteHosts, "object redirects": siteObjectRedirects,
		"access log": func(l *permissionLab) { siteAccessLog(l, log) },
	} {
		l.run(t, name, func(*testing.T) {
			l.newBucket()
			l.publishSite()
			test(l)
		})
	}
}

func siteAccessLog(l *permissionLab, path string) {
	id := l.visit(page("/missing"), 404, "[404.html]").Get("X-Amz-Request-Id")
	var line string
	testwait.Until(l.T, "the request is logged", func() (complete bool) {
		text, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) { // no request waits for the log
			return false
		}
		l.Must(err)
		_, rest, _ := strings.Cut(string(text), id)
		line, _, complete = strings.Cut(rest, "\n")
		return complete
	})
	if !strings.Contains(line, `"code":"NoSuchKey"`) || !strings.Contains(line, `"key":"missing"`) {
		l.T.Errorf("logged %s", line)
	}
}

func siteConfiguration(l *permissionLab) {
	valid := routed(whenMissing + "<Redirect><HostName>a.test</HostName><ReplaceKeyPrefixWith></ReplaceKeyPrefixWith></Redirect>")
	l.setSite(valid)
	for _, inner := range []string{
		"", siteError, siteIndex + "<ErrorDocument/>", siteIndex + "<RoutingRules/>", "<RedirectAllRequestsTo/>",
		"<IndexDocument><Suffix>a/b</Suffix></IndexDocument>",
		siteIndex + "<RedirectAllRequestsTo><HostName>a.test</HostName></RedirectAllRequestsTo>",
		routed(whenMissing), routed(singlePage),
		routed("<Redirect><HostName>a&#10;b</HostName></Redirect>"),
		routed("<Redirect><Protocol>ftp</Protocol></Redirect>"),
		routed("<Redirect><HttpRedirectCode>404</HttpRedirectCode></Redirect>"),
		routed("<Redirect><ReplaceKeyWith/><ReplaceKeyPrefixWith/></Redirect>"),
	} {
		l.refuses(l.fillRequest(call("PUT", "?website", siteOf(inner))), 400, "InvalidArgument")
	}
	l.refuses(l.fillRequest(call("PUT", "?website", siteOf(siteIndex+"<Other/>"))), 400, "MalformedXML")
	if got := l.prepare(viaS3, call("GET", "?website", "")).body; !strings.Contains(got, valid) {
		l.T.Errorf("GetBucketWebsite = %s", got)
	}
	l.prepare(viaS3, call("DELETE", "?website", ""))
	l.visit(page("/"), 404, "NoSuchWebsiteConfiguration")
}

func sitePages(l *permissionLab) {
	etag := l.visit(page("/"), 200, "[index.html]").Get("ETag")
	l.visit(page("/", "If-None-Match: "+etag), 304, "")
	l.visit(page("/", `If-Match: "other"`), 412, "PreconditionFailed")
	l.visit(page("/", "Range: bytes=1-5"), 206, "index")
	l.visit(page("/", "Range: bytes=99-"), 416, "InvalidRange")
	l.visit(page("/?acl&list-type=2&versionId=x&partNumber=9&response-content-type=a&%zz"), 200, "[index.html]")
	l.visit(page("/a%20b/"), 200, "[a%20b/index.html]")
	l.visit(page("/a%20b?q=1"), 302, "/a%20b/?q=1")
	l.visit(page("//other.test"), 302, "/%2Fother.test/")
	l.visit(page("/x%0D%0Ay"), 302, "/x%0D%0Ay/")
	l.visit(page("/missing", "Range: bytes=0-1", "If-None-Match: *"), 404, "[404.html]")
	l.visit(page("/missing").withMethod("HEAD"), 404, "")
	l.visit(page("/object").withMethod("DELETE"), 405, "MethodNotAllowed")
	l.prepare(viaS3, call("PUT", "/app.js", "code", "Cache-Control: max-age=9", "Content-Encoding: br", "X-Amz-Server-Side-Encryption: AES256"))
	for method, body := range map[string]string{"GET": "code", "HEAD": ""} {
		h := l.visit(page("/app.js").withMethod(method), 200, body)
		if h.Get("Cache-Control") != "max-age=9" || h.Get("Content-Encoding") != "br" || h.Get("Content-Length") != "4" {
			l.T.Errorf("%s: %v", method, h)
		}
	}
	preflight := page("/", "Origin: http://a", "Access-Control-Request-Method: GET").withMethod("OPTIONS")
	l.visit(preflight, 403, "AccessForbidden")
	l.prepare(viaQingStor, call("PUT", "?cors", qingStorSettings["cors"]))
	l.visit(preflight, 200, "")
	l.prepare(viaS3, call("PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
	l.prepare(viaS3, call("DELETE", "/404.html", ""))
	l.visit(page("/404.html"), 404, "NoSuchKey")
}

func sitePermissions(l *permissionLab) {
	l.prepare(viaS3, call("PUT", "/private/moved", "", siteRedirect+": /secret"))
	for _, target := range []string{"/private/", "/private/missing", "/private/moved"} {
		l.visit(page(target), 403, "[404.html]")
	}
	l.visit(page("/private"), 404, "[404.html]")
	l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", `"StringEquals":{"s3:ExistingObjectTag/k":"old"}`))
	l.visit(page("/tagged"), 200, "payload")
	l.visit(page("/object"), 403, "AccessDenied")
	l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", `"StringEquals":{"aws:Referer":"http://a/"}`))
	l.visit(page("/", "Referer: http://a/"), 200, "[index.html]")
	l.visit(page("/"), 403, "AccessDenied")
	l.setPolicy(l.bucket)
	l.visit(page("/"), 403, "AccessDenied")
	l.publishSite()
	l.prepare(viaS3, call("PUT", "?publicAccessBlock", "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"))
	l.visit(page("/"), 403, "AccessDenied")
}

func siteRules(l *permissionLab) {
	l.setSite(routed(
		"<Condition><KeyPrefixEquals>old/</KeyPrefixEquals></Condition><Redirect><ReplaceKeyPrefixWith>new/</ReplaceKeyPrefixWith></Redirect>",
		whenMissing+"<Redirect><HostName>a.test</HostName><HttpRedirectCode>307</HttpRedirectCode><ReplaceKeyPrefixWith>#!/</ReplaceKeyPrefixWith></Redirect>"))
	l.visit(page("/old/a%3Fb?q"), 301, "http://mybucket.web.test/new/a%3Fb?q")
	l.visit(page("/missing"), 307, "http://a.test/#!/missing")
	l.visit(page("/object"), 200, "payload")
	l.setSite("<RedirectAllRequestsTo><HostName>a.test</HostName><Protocol>https</Protocol></RedirectAllRequestsTo>")
	l.visit(page("/object"), 301, "https://a.test/object")
	l.setSite(routed(whenMissing + singlePage))
	l.visit(page("/users/7"), 200, "[index.html]")
	l.visit(page("/object"), 200, "payload")
	l.visit(page("/private/"), 403, "AccessDenied")
}

func siteHosts(l *permissionLab) {
	first := l.bucket
	l.prepare(viaQingStor, call("PUT", "?cname", `{"domain":"bound.sites.test"}`))
	for _, l.bucket = range []string{"www.example.test", "console", "nothing.web.test"} {
		l.prepare(viaS3, call("PUT", "", ""))
		l.publishSite()
	}
	for host, status := range map[string]int{
		first + ".WEB.test.:80": 200, first + ".localhost": 200, "bound.sites.test": 200, "www.example.test": 200,
		"console.web.test": 403, "nothing.web.test": 404, "web.test": 404, "127.0.0.1": 404,
	} {
		l.visit(request{target: "/", host: host}, status, "")
	}
}

func siteObjectRedirects(l *permissionLab) {
	const header = siteRedirect + ": /new"
	l.prepare(viaS3, call("PUT", "/put", "old", header))
	l.prepare(viaS3, formOf("key", "form", strings.ToLower(siteRedirect), "/new"))
	l.prepare(viaS3, call("PUT", "/object", "", "X-Amz-Copy-Source: mybucket/object", header))
	l.beginUpload(call("POST", "/upload?uploads", "", header))
	l.prepare(viaS3, call("POST", "/upload?uploadId=UPLOAD", completeOne))
	for _, key := range []string{"/put", "/form", "/object", "/upload"} {
		l.visit(page(key), 301, "/new")
		if h := l.prepare(viaS3, call("HEAD", key, "")).header; h.Get(siteRedirect) != "/new" {
			l.T.Errorf("HEAD %s: %v", key, h)
		}
	}
	l.prepare(viaS3, call("PUT", "/copy", "", "X-Amz-Copy-Source: mybucket/put"))
	l.visit(page("/copy"), 200, "old")
	for _, location := range []string{"new", "javascript:1", strings.Repeat("/", 2049)} {
		l.refuses(l.fillRequest(call("PUT", "/bad", "", siteRedirect+": "+location)), 400, "InvalidRedirectLocation")
	}
	l.setPolicy(l.bucket, rule("Deny", "*", "PutObject:*", `"Null":{"s3:x-amz-website-redirect-location":"false"}`))
	l.refuses(l.fillRequest(call("PUT", "/put", "", header)), 403, "AccessDenied")
	l.prepare(viaS3, call("PUT", "/put", ""))
}
