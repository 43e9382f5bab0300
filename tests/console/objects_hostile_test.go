package console

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	attacks "github.com/partstore/partstore/internal/test/hostile"
	"github.com/partstore/partstore/internal/test/testtier"
)

// objectsPayload leaves a mark in the storage of the origin that it runs in.
const objectsPayload = "localStorage.setItem('ran', 'yes');"

var objectsActive = map[string]string{
	"html": "<!doctype html><script>" + objectsPayload + `</script><img src=x onerror="` + objectsPayload + `">`,
	"svg":  `<svg xmlns="http://www.w3.org/2000/svg" onload="` + objectsPayload + `"><script>` + objectsPayload + "</script></svg>",
	"js":   objectsPayload,
	"pdf": "%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R/OpenAction<</S/JavaScript/JS(app.alert(1))>>>>endobj\n" +
		"2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]>>endobj\ntrailer<</Root 1 0 R>>",
}

var objectsTypes = []string{
	"", "text/html", "image/svg+xml", "application/xhtml+xml", "text/javascript", "application/pdf", "image/png", "video/mp4",
	"image/png, text/javascript", "image/png;x=,text/html",
}

// payloadRan reports whether objectsPayload has run in the page's origin since the last call.
func (b *browser) payloadRan() bool {
	b.t.Helper()
	mark := b.eval("{ const mark = String(localStorage.ran); localStorage.removeItem('ran'); mark }")
	if mark != "yes" && mark != "undefined" {
		b.t.Fatalf("cannot read the mark: %s", mark)
	}
	return mark == "yes"
}

// runsAsScript loads a URL as a classic script or a module.
func (b *browser) runsAsScript(address, kind string) bool {
	b.t.Helper()
	result := b.eval(js(`new Promise(done => document.documentElement.append(Object.assign(document.createElement('script'),
		{src: %s, type: %s, onload: () => done('tried'), onerror: () => done('tried')})))`, address, kind))
	if result != "tried" {
		b.t.Fatalf("cannot add a script: %s", result)
	}
	b.complaints = slices.DeleteFunc(b.complaints, func(text string) bool { return strings.Contains(text, "MIME type") })
	return b.payloadRan()
}

func TestUploadedContentNeverRuns(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1)
	s.s3("PUT", "/active", "")
	s.s3("PUT", "/active?policy", `{"Version": "2012-10-17",
		"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::active/*"}]}`)
	keyOf := func(extension, contentType string) string {
		return fmt.Sprintf("%d.%s", slices.Index(objectsTypes, contentType), extension)
	}
	for extension, content := range objectsActive {
		for _, contentType := range objectsTypes {
			s.s3("PUT", "/active/"+keyOf(extension, contentType), content, "Content-Type", contentType, "Content-Disposition", "inline")
		}
	}

	// The S3 port serves objects as they were stored, so there the same checks must find that they run.
	b.run("control", func(b *browser) {
		public := "http://" + s.Addrs(1).S3 + "/active/"
		for _, key := range []string{keyOf("svg", "image/svg+xml"), keyOf("html", "text/html")} {
			b.call("Page.navigate", object{"url": public + key}, nil)
			b.await(js("location.href === %s && document.readyState === 'complete'", public+key))
			if !b.payloadRan() {
				b.t.Errorf("%s did not run", key)
			}
		}
		for _, kind := range []string{"", "module"} {
			if !b.runsAsScript(public+keyOf("js", "text/javascript"), kind) {
				b.t.Errorf("a script of type %q did not run", kind)
			}
		}
	})

	b.signIn(s.console(1), rootKey)
	ticket := func(key string) string {
		return s.console(1) + b.eval(js("import('./views/objects/object.js').then(m => m.contentURL({bucket: 'active', key: %s}))", key))
	}
	b.run("previewed and opened", func(b *browser) {
		for extension, content := range objectsActive {
			for _, contentType := range objectsTypes {
				key := keyOf(extension, contentType)
				b.goTo(objectsRoute("active", "key", key))
				b.await(js("document.querySelector('.drawer h2')?.innerText === %s", key))
				b.await(js("!!document.querySelector('.preview.none') || document.querySelector('pre.preview')?.textContent === %s", content))
				b.await("!document.querySelector('iframe, object, embed, body script, pre.preview *')")
				address := ticket(key) + "&response-content-type=text/html&response-content-disposition=inline"
				_, saved := b.download(func() { b.call("Page.navigate", object{"url": address}, nil) })
				if ran := b.payloadRan(); ran || string(saved) != content {
					b.t.Errorf("%s as %q: ran: %t; saved %q", extension, contentType, ran, saved)
				}
			}
		}
	})
	b.run("names", func(b *browser) { objectsHostileNames(b, s) })

	// Trusted Types would refuse the script element. The response must be safe without that.
	b.run("loaded as a script", func(b *browser) {
		b.call("Page.setBypassCSP", object{"enabled": true}, nil)
		b.reload()
		for _, contentType := range objectsTypes {
			for _, kind := range []string{"", "module"} {
				if b.runsAsScript(ticket(keyOf("js", contentType)), kind) {
					b.t.Errorf("an object of type %q ran as a script of type %q", contentType, kind)
				}
			}
		}
	})
}

// objectsHostileNames uses each hostile text as a folder, a name, a tag and a metadata value, as far as S3 accepts it.
func objectsHostileNames(b *browser, s *site) {
	s.s3("PUT", "/names", "")
	for purpose, text := range attacks.Texts {
		if !utf8.ValidString(text) {
			continue
		}
		key := text + "/" + text
		value := strings.Map(func(r rune) rune {
			if r < ' ' {
				return -1
			}
			return r
		}, text)
		const tag = "javascript:forged\u2028onclick=forged"
		s.s3("PUT", objectPath("names", key), "content", "X-Amz-Meta-'&lt`", value, "Content-Type", value,
			"X-Amz-Tagging", url.Values{tag: {tag}}.Encode())
		b.goTo(objectsRoute("names", "prefix", key[:strings.LastIndex(key, "/")+1], "key", key))
		var shown strings.Builder
		for _, r := range key {
			if unicode.In(r, unicode.Cc, unicode.Zl, unicode.Bidi_Control) {
				fmt.Fprintf(&shown, `\u%04x`, r)
			} else {
				shown.WriteRune(r)
			}
		}
		b.awaitDetails(shown.String(), "'&lt`", `javascript:forged\u2028onclick=forged`)
		b.awaitRows(1)
		b.click("Delete")
		b.awaitText("Delete 1 object (")
		if b.eval(`!document.querySelector('body script, bdi *') && !/[\x1b\x9b\r\u202e\u2028]/.test(document.title + document.body.innerText)`) != "true" {
			b.t.Errorf("%s: the page shows %q", purpose, b.text())
		}
		b.click("Delete")
		b.awaitDialogs(0)
	}
	s.s3("DELETE", "/names", "")
}
