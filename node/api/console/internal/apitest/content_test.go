package apitest

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestContentHeadersNeverComeFromTheObject(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1, func(cfg *node.Config) { cfg.CORSOrigins = []string{"*"} })
	root := f.root()
	f.put(root, "files", "", "")
	const page = "<script>alert(1)</script>"
	stored := []string{"Content-Disposition", "inline", "Content-Encoding", "gzip", "Cache-Control", "max-age=9999", "Content-Language", "en", "X-Amz-Meta-A", "b"}
	previews := []string{"image/png", "image/jpeg", "image/gif", "image/webp", "image/avif", "video/mp4", "video/webm", "audio/mpeg", "audio/ogg"}
	for _, kind := range append([]string{
		"", "text/html", "application/xhtml+xml", "image/svg+xml", "text/xml", "application/pdf", "text/css", "text/plain", "application/json",
		"text/javascript", "application/javascript", "application/wasm", "multipart/x-mixed-replace; boundary=x", "*/*",
		"image/png, text/javascript", "image/png;x=,text/html", "image/pngx", "IMAGE/SVG+XML",
	}, previews...) {
		f.put(root, "files", "a.html", page, append(stored, "Content-Type", kind)...)
		want := map[string]string{
			"Content-Type": "application/octet-stream", "Content-Disposition": "attachment; filename*=UTF-8''a.html",
			"Content-Security-Policy": "sandbox; default-src 'none'", "X-Content-Type-Options": "nosniff", "Cache-Control": "no-store",
			"Cross-Origin-Resource-Policy": "same-origin", "X-Frame-Options": "DENY", "Referrer-Policy": "no-referrer", "Accept-Ranges": "bytes",
		}
		if slices.Contains(previews, kind) {
			want["Content-Type"] = kind
		}
		address := f.ticket(root, "files", "a.html") + "&response-content-type=text/html&response-content-disposition=inline"
		whole, piece := f.want(200, f.get(address, "Origin", "https://example.com")), f.want(206, f.get(address, "Range", "bytes=1-6"))
		if whole.body != page || piece.body != "script" || piece.header.Get("Content-Range") != "bytes 1-6/25" {
			t.Errorf("%q: bodies %q and %q", kind, whole.body, piece.body)
		}
		for _, r := range []response{whole, piece} {
			got := map[string]string{}
			for name, values := range r.header {
				if !slices.Contains([]string{"Date", "Etag", "Last-Modified", "Content-Length", "Content-Range", "X-Amz-Request-Id"}, name) {
					got[name] = strings.Join(values, ",")
				}
			}
			if !maps.Equal(got, want) {
				t.Errorf("%q: headers %v, want %v", kind, got, want)
			}
		}

		h := f.want(200, f.viaConsole(root, call{method: "HEAD", bucket: "files", key: "a.html", headers: []string{"Origin", "https://example.com"}})).header
		if h.Get("Content-Type")+h.Get("Content-Encoding")+h.Get("Content-Disposition")+h.Get("Access-Control-Allow-Origin") != "" ||
			h.Get("Cache-Control") != "no-store" || h.Get("X-Object-Content-Length") != "25" || h.Get("X-Object-Content-Encoding") != "gzip" ||
			h.Get("X-Amz-Meta-A") != "b" || kind != "" && h.Get("X-Object-Content-Type") != kind {
			t.Errorf("%q: HeadObject has the headers %v", kind, h)
		}
	}
	for key, name := range map[string]string{
		"d/a\";\r\nX: y": "a%22%3B__X%3A%20y", "a\u202egnp.exe": "a_gnp.exe", "d/..": "download", `..\é`: ".._%C3%A9", "folder/": "folder",
	} {
		f.put(root, "files", key, "")
		got := f.want(200, f.get(f.ticket(root, "files", key))).header.Get("Content-Disposition")
		if got != "attachment; filename*=UTF-8''"+name {
			t.Errorf("%q: %s", key, got)
		}
	}
}

func TestTicketIsForOneObjectVersion(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root := f.root()
	f.put(root, "files", "", "")
	f.put(root, "files", "a", "first")
	f.put(root, "files", "b", "other")
	ticket := f.ticket(root, "files", "a")
	if r := f.want(200, f.get(ticket+"&key=b")); r.body != "first" {
		t.Errorf("read %q", r.body)
	}
	for route, object := range map[string]fields{"ticket": {}, "share": {"seconds": 600}} {
		maps.Copy(object, fields{"bucket": "files", "key": "a", "version_id": "null"}) // as a listing of versions names it
		f.want(200, f.get(f.want(200, f.post(root, route, object)).field("url")))
	}
	f.want(416, f.get(ticket, "Range", "bytes=9-"))
	f.put(root, "files", "a", "second")
	f.want(412, f.get(ticket))
	f.want(204, f.signed(root, call{method: "DELETE", bucket: "files", key: "a"}))
	if r := f.want(404, f.get(ticket)); r.field("code") != "NoSuchKey" {
		t.Errorf("deleted object: %s", r.body)
	}
	f.want(400, f.post(root, "ticket", fields{"bucket": "files"}))
}

func TestLinkReportsItsRealExpiry(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1, func(cfg *node.Config) { cfg.S3URL = "HTTP://S3.example.com:80/" })
	root, end := f.root(), time.Now().Add(time.Hour).Truncate(time.Second)
	expiring := f.newKey(admin.KeyRequest{User: "usr-root", Expires: end})
	f.put(root, "files", "", "")
	f.put(root, "files", "a", "data")
	share := func(u user, seconds int) response {
		return f.post(u, "share", fields{"bucket": "files", "key": "a", "seconds": seconds})
	}
	const week = 7 * 24 * 60 * 60
	for _, u := range []user{root, expiring} {
		r := f.want(200, share(u, week))
		target, ok := strings.CutPrefix(r.field("url"), "http://s3.example.com/")
		if !ok {
			t.Fatalf("the link does not use s3_url: %s", r.body)
		}
		f.want(200, f.get(f.s3+"/"+target, "Host", "s3.example.com"))
		link, err := url.Parse(r.field("url"))
		f.Must(err)
		signed, err := time.Parse("20060102T150405Z", link.Query().Get("X-Amz-Date"))
		f.Must(err)
		want := signed.Add(week * time.Second)
		if u == expiring {
			want = end
		}
		valid, err := time.ParseDuration(link.Query().Get("X-Amz-Expires") + "s")
		if err != nil || !signed.Add(valid).Equal(want) || r.field("expires") != want.UTC().Format(time.RFC3339) {
			t.Errorf("want the expiry %v: %s", want, r.body)
		}
	}
	f.want(400, share(root, 0))
	f.want(400, share(root, week+1))
}
